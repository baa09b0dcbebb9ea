"""The executions of one session: answers `turns`, and keeps each answer within the size of a request."""

import decimal
import logging
from collections.abc import Callable
from dataclasses import dataclass

from ..._errors import SlctError
from ..._values.codecs import Codecs
from ..._values.forms import is_reference, to_json
from ..._values.large import Large, size_text, without_store
from ..definitions import Definitions
from ..failures import write_bug
from ..guard.guard import Guard, GuardMode
from ..guard.standard_library import extend_standard_library
from ..interception import Interception
from ..session.coding import encode_command
from ..session.wire import Wire
from ..steps.definitions import StepCall
from .execution import Info
from .turns import Turns

log = logging.getLogger("slct.worker")

# Each execution of a plain `def` holds a thread.
THREADS_KEPT_MAX = 100
# The bytes of a request that are left for what surrounds a value or the commands of a turn.
ENVELOPE_BYTES = 256
COMMAND_BYTES_MIN = 24

# The host cannot know the answers to these commands ahead, so the turns that it has guessed after them do not count.
_LAST = frozenset(
    {"spawn", "promise", "resolve", "tell", "ask", "cancel", "make", "close", "loop", "map", "next"}
    | {"interrupt", "refuse", "end", "bug"}
)


def write_turns(n: int, turns: list[bytes]) -> bytes:
    return b'{"Is":"turns","N":%d,"Turns":[%b]}' % (n, b",".join(turns))


@dataclass(frozen=True)
class Draft:
    """An answer whose last turn has a `Large` as the value of a command."""

    n: int
    run: int
    earlier: list[bytes]
    commands: list[Wire]
    # What the last turn may have.
    bytes_max: int

    def write(self, commands: list[Wire]) -> bytes:
        """Takes the commands of the last turn with JSON for their values."""
        written = _write(commands, self.bytes_max)
        if isinstance(written, dict):
            written = to_json([self._without_store(commands) or written])
        return write_turns(self.n, [*self.earlier, written])

    def _without_store(self, commands: list[Wire]) -> Wire | None:
        """The `bug` for large values that have not become references."""
        pairs = zip(self.commands, commands, strict=True)
        inline = [one for one, sent in pairs if _is_large(one) and not is_reference(sent["Value"])]
        if sum(len(one["Value"].content) for one in inline) < self.bytes_max // 2:
            return None
        largest = max(inline, key=lambda one: one["Value"].size)
        refusal = SlctError("too_large", f"the code can send {size_text(self.bytes_max)} at once")
        return write_bug(without_store(largest["Value"], refusal), largest.get("Place"))


def _is_large(command: Wire) -> bool:
    return isinstance(command.get("Value"), Large)


def _is_json(command: Wire) -> bool:
    try:
        to_json(command)
    except (TypeError, ValueError):
        return False
    return True


def _write(commands: list[Wire], bytes_max: int) -> bytes | Wire:
    """The JSON of a turn, or the `bug` that replaces it."""
    try:
        written = to_json(commands)
    except (TypeError, ValueError) as error:
        wrong = next(one for one in commands if not _is_json(one))
        return write_bug(TypeError(f"A name or an option is no JSON: {error}"), wrong.get("Place"))
    if len(written) <= bytes_max:
        return written
    largest = max(commands, key=lambda one: len(to_json(one)))
    what = "its result" if largest["Do"] == "end" else f"a `{largest['Do']}`"
    problem = (
        f"The code sends {len(written)} bytes at once, and the limit is {bytes_max}. The largest part is "
        f"{what}. Pass references to large values, and start many calls with slct.map"
    )
    return write_bug(ValueError(problem), largest.get("Place"))


class Executions:
    """One thread calls it, and no task may be running there. Any thread may read, as with `step`."""

    def __init__(
        self,
        definitions: Definitions,
        bytes_max: int,
        guard: GuardMode = None,
        interception: Interception | None = None,
        codecs: Codecs | None = None,
        decimal_context: decimal.Context | None = None,
        *,
        is_check: bool = False,
    ) -> None:
        self._is_check = is_check
        self._decimal_context = decimal_context or decimal.getcontext().copy()
        self._codecs = codecs or Codecs()
        extend_standard_library()
        self._guard = Guard(guard)
        self._interception = interception
        self._workflows = definitions.workflows
        self._bytes_max = bytes_max - ENVELOPE_BYTES
        self._all: dict[int, Turns] = {}
        # These executions have a thread, and the host may keep them. The one that has waited longest comes first.
        self._threaded: dict[int, None] = {}
        # The `N` of the message whose turns run now.
        self.running: int | None = None
        self._last: Turns | None = None

    def take(self, message: Wire, on_turn: Callable[[], object] = lambda: None) -> list[bytes | Draft]:
        """Takes `turns` or `forget`, and returns the messages for the host. It calls `on_turn` after each turn."""
        run = message["Run"]
        if message["Is"] == "forget":
            self._forget(run)
            return []
        self.running = message["N"]
        try:
            answer = self._run(message, on_turn)
        except Exception as error:
            log.exception("A turn has failed outside of the workflow's code")
            answer = write_turns(message["N"], [to_json([write_bug(error)])])
        finally:
            self.running = self._last = None
        return [answer, *self._evict()]

    def step(self, run: int, op: str) -> tuple[Info, StepCall] | None:
        """The run, and what the step calls."""
        driver = self._all.get(run)
        call = driver and driver.execution.steps.get(op)
        return (driver.execution.info, call) if driver and call else None

    def count_commands(self) -> int:
        """The commands that the running turn has sent so far, as far as a request can hold them."""
        driver = self._last
        return 0 if driver is None else min(len(driver.execution.commands), self._bytes_max // COMMAND_BYTES_MIN)

    def forget_all(self) -> None:
        for run in list(self._all):
            self._forget(run)

    def _forget(self, run: int) -> None:
        self._threaded.pop(run, None)
        if (driver := self._all.pop(run, None)) is not None:
            driver.forget()

    def _run(self, message: Wire, on_turn: Callable[[], object]) -> bytes | Draft:
        driver = self._last = self._driver(message)
        driver.execution.is_replay = bool(message.get("Replay"))
        driver.execution.moved = message.get("Moved")
        turns: list[bytes] = []
        size = 0
        for events in message["Turns"]:
            commands = [encode_command(self._codecs, one) for one in driver.turn(events)]
            on_turn()
            if any(map(_is_large, commands)):
                return Draft(message["N"], message["Run"], turns, commands, self._bytes_max - size)
            written = _write(commands, self._bytes_max - size)
            if isinstance(written, dict):
                driver.forget()
                return write_turns(message["N"], [*turns, to_json([written])])
            turns.append(written)
            size += len(written) + 1
            # An early stop leaves most of a request for the next turn, whose size is not known yet.
            if size > self._bytes_max // 8 or any(command["Do"] in _LAST for command in commands):
                break
        return write_turns(message["N"], turns)

    def _driver(self, message: Wire) -> Turns:
        run = message["Run"]
        if run not in self._all:
            start = message["Turns"][0][0]["Start"]
            workflow = self._workflows[start["Workflow"], start["Version"]]
            self._all[run] = Turns(
                workflow, start, self._guard, self._interception, self._decimal_context, self._is_check
            )
            if self._all[run].execution.has_thread:
                self._threaded[run] = None
        elif run in self._threaded:
            self._threaded[run] = self._threaded.pop(run)
        return self._all[run]

    def _evict(self) -> list[bytes]:
        if len(self._threaded) <= THREADS_KEPT_MAX:
            return []
        del self._threaded[oldest := next(iter(self._threaded))]
        return [to_json({"Is": "evict", "Run": oldest})]
