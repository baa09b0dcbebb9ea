"""One execution of a workflow: its operations, the branches that number them, and the scopes that end them."""

import asyncio
import contextvars
import functools
import logging
import sys
import weakref
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Set
from contextvars import ContextVar
from dataclasses import dataclass, field
from random import Random
from types import FrameType
from typing import Any, Literal, NamedTuple, NoReturn, TypeAlias, TypeVar

from ..._errors import frames_of
from ..agent.tool_context import Restored
from ..failures import Interruption, bug_in, causes_of, write_bug, write_uncaught
from ..guard import places
from ..guard.call_registry import Calls
from ..session.wire import Wire
from ..steps.definitions import StepCall
from ..steps.large_arguments import LargeArguments

T = TypeVar("T")

Profile: TypeAlias = Callable[[FrameType, str, Any], object]
"""A function for `sys.setprofile`."""

Quirk: TypeAlias = Literal["hiddenResults", "sentFields", "stoppedWork"]
"""A behaviour that a stored run has seen, and that its replay must repeat although new runs do not have it.

With `hiddenResults`, a cancellation hides the result of a completed step. With `sentFields`, plain JSON sets the fields
with `init=False`. With `stoppedWork`, the end of a function does not wait for its steps and calls.
"""

log = logging.getLogger("slct.worker")

# `slct.testing` adds listeners here. They get the ID of a run and the exception that pauses it, because the service
# keeps only the first line of that exception.
bug_listeners: list[Callable[[str, BaseException], object]] = []

# The warnings about the code that this process has logged, and the most of them.
_warned: set[tuple[str, str]] = set()
WARNED_MAX = 1000

# The longest name of an operation that a host takes, and of a branch that becomes an anchor.
OP_LENGTH_MAX = 240
ANCHOR_LENGTH_MAX = 32

current: ContextVar["Branch | None"] = ContextVar("slct.branch", default=None)


def branch_for(what: str) -> "Branch":
    if (branch := current.get()) is None:
        raise RuntimeError(f"{what} works only in workflow code, and not in a step")
    return branch


def warn_once(workflow: str, text: str) -> None:
    """Logs a text only once for each workflow, because all runs of the code have the same mistake."""
    if (workflow, text) not in _warned and len(_warned) < WARNED_MAX:
        _warned.add((workflow, text))
        log.warning("Workflow %s: %s", workflow, text)


def refuse_in_workflow(what: str) -> None:
    if (branch := current.get()) is not None:
        branch.execution.refuse(f"Workflow code cannot use {what}: move this into a step")


def must_be_awaited(awaitable: T, what: str, place: str | None = None) -> T:
    """Pauses the run if the calling line drops `awaitable`, before the code goes on as if it had taken effect."""
    if (branch := current.get()) is not None:
        place = place or branch.here()

        def on_drop(_: object) -> None:
            if current.get() is branch and not branch.scope.is_over and places.here() == place:
                advice = "Give it to slct.block" if branch.execution.has_thread else "Write `await` before it"
                branch.execution.pause_here(RuntimeError(f"{what} is never awaited, so it has no effect. {advice}"))

        branch.execution.watched = weakref.ref(awaitable, on_drop)
    return awaitable


@dataclass(frozen=True)
class Info:
    """The run `order/17` has the `workflow` `order` and the `key` `17`."""

    id: str
    workflow: str
    key: str
    version: str
    headers: Mapping[str, str] = field(default_factory=dict)


class Held(NamedTuple):
    """A cancellation that is delayed, because its task has got a value first.

    It no longer counts once `task.cancelling()` is below `level`.
    """

    error: asyncio.CancelledError
    level: int
    # The task still waits in this future. The cancellation is also void if this future raises one.
    waiter: "asyncio.Future[Any] | None" = None
    # It would have led the task into its `finally`, so it does not interrupt the waits there.
    spares_cleanup: bool = False
    # The value of this operation has overtaken it, and the task has not finished with that value.
    receive: str | None = None


class Unawaited(NamedTuple):
    """A command with an answer that the code has not looked at yet. A cancellation never interrupts a quick one."""

    answer: Awaitable[Any]
    is_quick: bool


class Loop(asyncio.AbstractEventLoop, ABC):
    """What the event loop of an execution offers besides the methods of asyncio. event_loop.py implements it."""

    @abstractmethod
    def run(self, begin: Callable[[], object]) -> None:
        """Calls `begin`, and then runs the code until all of it waits. No task of another loop may be running."""

    @abstractmethod
    def start(
        self,
        code: Coroutine[Any, Any, T],
        branch: "Branch",
        context: contextvars.Context | None = None,
        name: Any = None,
    ) -> "asyncio.Task[T]":
        """Makes a task whose operations belong to `branch`."""

    @abstractmethod
    def call_idle(self, callback: Callable[[], object]) -> None:
        """Calls it when all code waits, which is when an event can come."""

    @abstractmethod
    def unwind(self, task: "asyncio.Task[Any]") -> None:
        """Ends a task in this turn. The garbage collector would run its `finally` in the middle of another run."""


class Operation:
    """A command that waits for its event."""

    __slots__ = ("causes", "event", "is_interrupted", "on_event", "op", "place", "scope", "step", "waiters")

    def __init__(self, op: str, scope: "Scope", place: str | None) -> None:
        self.op = op
        self.place = place
        self.scope = scope
        self.event: Wire | None = None
        # This operation, and those that were interrupted because of its event.
        self.causes: list[str] = []
        self.is_interrupted = False
        self.waiters: list[asyncio.Future[None]] = []
        self.on_event: Callable[[], object] | None = None
        self.step: str | None = None

    def take(self, event: Wire, causes: list[str]) -> None:
        self.event, self.causes = event, causes
        if self.on_event is not None:
            self.on_event()
        for waiter in self.waiters:
            if not waiter.done():
                waiter.set_result(None)
        self.on_event, self.waiters = None, []


class Scope:
    """What ends together: the main function, an iteration, a map or a compensation."""

    def __init__(self, execution: "Execution", parent: "Scope | None") -> None:
        self._execution = execution
        self._parent = parent
        self._children: dict[Scope, None] = {}
        # Its function has ended, and the tasks that are left clean up.
        self.is_ending = False
        # From then on its code sends no commands, and gets no events.
        self.is_over: bool = parent is not None and parent.is_over
        self.tasks: dict[asyncio.Task[Any], None] = {}
        self.operations: dict[str, Operation] = {}
        # Nobody has looked at these yet: commands with an answer, calls, and tasks that have raised.
        self.unawaited: dict[str, Unawaited] = {}
        self.unawaited_calls: dict[str, None] = {}
        self.failed_tasks: dict[asyncio.Task[Any], None] = {}
        # The errors that its tasks have passed on to `gather` or `shield`, each with the future of that call.
        self.passed_errors: list[tuple[Any, BaseException]] = []
        # By operation, for each received value that no code has read: a function that returns it to its channel, or
        # shows it as unread.
        self.receipts: dict[str, Callable[[], None]] = {}
        if parent is not None:
            parent._children[self] = None

    def is_unawaited(self, call: str) -> bool:
        """Whether no code has waited yet for the result of this call."""
        return call in self.unawaited_calls or (self._parent is not None and self._parent.is_unawaited(call))

    def note_awaited(self, call: str) -> None:
        self.unawaited_calls.pop(call, None)
        if self._parent is not None:
            self._parent.note_awaited(call)

    def settle_receipts(self) -> None:
        """Call it before the command with which the scope ends."""
        for settle in list(self.receipts.values()):
            settle()

    def end(self) -> None:
        self.is_over = True
        for child in list(self._children):
            child.end()
        if self._parent is not None:
            self._parent._children.pop(self, None)
        for op in self.operations:
            self._execution.open.pop(op, None)
            # After the main function the host still waits for its steps, and may ask for one of the last turn.
            if self._parent is not self._execution.root:
                self._execution.steps.pop(op, None)
        for task in list(self.tasks):
            self._execution.loop.unwind(task)


class Branch:
    __slots__ = (
        "_issued_at",
        "_random",
        "anchor",
        "count",
        "execution",
        "futures",
        "handled",
        "path",
        "place",
        "scope",
    )

    def __init__(self, execution: "Execution", path: str, scope: Scope, place: str | None = None) -> None:
        self.execution = execution
        self.path = path
        self.scope = scope
        # The last known line of the user's code, for commands that have none on their stack.
        self.place = place
        self.count = 0
        self.futures = 0
        # An ancestor with a short name, below which this branch continues if its own name gets too long.
        self.anchor: Branch | None = None
        # The exception that the code handled when it made this task, or that a plain `def` handles while it blocks.
        self.handled: BaseException | None = None
        self._issued_at: str | None = None
        self._random: tuple[int, Random] | None = None

    @property
    def next_op(self) -> str:
        return f"{self.path}.{self.count + 1}" if self.path else str(self.count + 1)

    @property
    def random(self) -> Random:
        epoch = self.execution.epoch
        if self._random is None or self._random[0] != epoch:
            suffix = f" {epoch}" if epoch else ""
            self._random = epoch, Random(f"{self.execution.seed} {self.path}{suffix}")
        return self._random[1]

    def here(self) -> str | None:
        return places.here(self.place)

    def send(self, command: Wire, place: str | None = None) -> None:
        if self.execution.foreign_bug is not None:
            self.execution.pause(self.execution.foreign_bug, place)
        if not self.scope.is_over:
            if place is not None:
                command["Place"] = place
            self.execution.commands.append(command)

    def issue(self, do: str, place: str | None, members: Wire, numbers: int = 1) -> str:
        """Sends a command as the next operation, and returns its name."""
        op = self.next_op
        if len(op) > OP_LENGTH_MAX and self.anchor is not None and self.anchor.scope is self.scope:
            self.path, self.count = self.anchor.issue("branch", place, {}), 0
            op = self.next_op
        self._issued_at = place
        self.execution.watched = None
        if not self.scope.is_over:
            self.count += numbers
            self.send({"Do": do, "Op": op, **members}, place)
        return op

    @property
    def handled_error(self) -> BaseException | None:
        """Returns the exception whose `except` or `finally` the code of this branch is in."""
        return sys.exc_info()[1] or self.handled

    def fork(self, place: str | None) -> "Branch":
        """The branch of a new task. Its name is longer than this one, so a chain of tasks needs an anchor."""
        branch = Branch(self.execution, self.issue("branch", place, {}), self.scope, place)
        branch.handled = self.handled_error
        branch.anchor = self.anchor if len(branch.path) > ANCHOR_LENGTH_MAX and self.anchor else self
        return branch

    def expect(self, op: str) -> Operation:
        """Call it for the operation that this branch has issued last."""
        operation = Operation(op, self.scope, self._issued_at)
        if not self.scope.is_over:
            self.execution.open[op] = self.scope.operations[op] = operation
        return operation


def _is_unfinished(future: Any) -> bool:
    """Whether the future is open, or a bug has ended it. Its own methods would count as a look at its result."""
    if not asyncio.Future.done(future):
        return True
    return isinstance(error := future._exception, Exception) and bug_in(error) is not None


class Execution:
    """What the code of one call of a workflow's function shares. turns.py drives it."""

    def __init__(
        self,
        info: Info,
        start: Wire,
        *,
        package: str,
        is_check: bool,
        has_thread: bool,
        quirks: Set[str],
        new_loop: Callable[["Execution"], Loop],
        wait_for_case: Callable[[Any], Coroutine[Any, Any, Any]],
    ) -> None:
        self.info = info
        # The top-level package of the workflow's function.
        self.package = package
        self._is_check = is_check
        self.has_thread = has_thread
        # Each quirk of the run, and whether its replay has needed it.
        self._quirks = dict.fromkeys(sorted(quirks), False)
        # A case is awaitable, but a client uses cases too, so their module knows nothing of selects in workflows.
        self.wait_for_case = wait_for_case
        # It gets the name and the event of each signal and request that the code takes.
        self.on_message: Callable[[Execution, str, Wire], object] | None = None
        self.seed = start.get("Seed")
        self.scheduled_at: int | None = start.get("ScheduledAt")
        # This is the epoch of the current event. A reset, a fork and a retry from a step begin a new one.
        self.epoch = 0
        self.older: list[Wire] = list(start.get("Older") or ())
        self.moved: str | None = None
        self.is_replay = False
        # In unix milliseconds.
        self.now = 0
        # The code has asked the event loop for the time since the current event.
        self.has_read_clock = False
        # A validator has accepted a value since the last step. The run must store that before it has further effects.
        self.has_checked = False
        self.restored: Restored = {}
        self.loop = new_loop(self)
        self.root = Scope(self, None)
        self.main = Branch(self, "", Scope(self, self.root))
        # Compensations share a scope, because after a retry one of them can wait while the next ones run.
        self.compensating = Scope(self, self.root)
        self.commands: list[Wire] = []
        self.open: dict[str, Operation] = {}
        # The key is the operation. The thread of the session reads this dict.
        self.steps: dict[str, StepCall] = {}
        self.compensations: dict[str, tuple[Branch, Callable[[], Awaitable[Any]]]] = {}
        # By the operation of a map: a function with which a replay begins the first items, even if the map is at its
        # concurrency.
        self.wideners: dict[str, Callable[[int], None]] = {}
        self.held: dict[asyncio.Task[Any], Held] = {}
        # A weak reference to the last awaitable, until it is used. If the code drops it unawaited, the run is paused.
        self.watched: object = None
        self.calls = Calls()
        # The task that has to answer each request, by the operation that has taken it.
        self.unanswered: dict[str, asyncio.Task[Any] | None] = {}
        # The futures that the code has given to `asyncio.shield`. Some of them may have finished.
        self._shielded: list[asyncio.Future[Any]] = []
        # Each function returns or lists the unread value of a task that Python has collected. That can happen at any
        # moment, in any thread.
        self.dropped_receipts: deque[Callable[[], None]] = deque()
        # The profile function that watches the code of this event for clocks, random numbers and I/O.
        self.profile: Profile | None = None
        self.is_guarded = False
        # Another thread has found this bug. Only the thread of the code can pause the run.
        self.foreign_bug: Exception | None = None
        # The error of the event `Cancel`.
        self.cancellation: Wire | None = None
        # The operation of the current event, and those that the code has interrupted because of it.
        self.causes: list[str] = []
        self.interrupted: list[str] = []
        # The current event is that of a timer of the event loop.
        self.is_timer = False

    @functools.cached_property
    def large_arguments(self) -> LargeArguments:
        return LargeArguments()

    @property
    def branch(self) -> Branch:
        """Returns the branch of the code that runs now."""
        branch = current.get()
        return branch if branch is not None and branch.execution is self else self.main

    def has_quirk(self, quirk: Quirk) -> bool:
        """Whether the run keeps a behaviour that its journal depends on. Ask only if the answer makes a difference."""
        if quirk in self._quirks:
            self._quirks[quirk] = True
        return quirk in self._quirks

    def forgo_quirks(self) -> None:
        """Call it after the replay. The run loses each quirk that the replay has not needed."""
        if needless := [quirk for quirk, is_needed in self._quirks.items() if not is_needed]:
            self._quirks = {quirk: True for quirk in self._quirks if quirk not in needless}
            self.commands.append({"Do": "forgo", "Quirks": needless})

    def halt(self, command: Wire) -> None:
        """Sends the last command of this execution."""
        if not self.root.is_over:
            if command["Do"] == "bug" and any(map(_is_unfinished, self._shielded)):
                command["Shielded"] = True
            self.commands.append(command)
            self.root.end()

    def note_shield(self, future: "asyncio.Future[Any]") -> None:
        self._shielded = [*filter(_is_unfinished, self._shielded), future]

    def pause(self, bug: BaseException, place: str | None = None) -> None:
        for listen in () if self.root.is_over else tuple(bug_listeners):
            listen(self.info.id, bug)
        if not self.root.is_over:
            log.info("The code of run %s has raised an exception", self.info.id, exc_info=bug)
        self.halt(write_bug(bug, place))

    def pause_here(self, bug: Exception, place: str | None = None) -> None:
        """Pauses the run for an exception that has not been raised, and so has no frames."""
        self.halt(write_bug(bug, place or self.branch.here()) | {"Frames": frames_of(places.stack())})

    def refuse_if_new(self, message: str) -> None:
        """Refuses the code except in a replay, because a run that has passed such a line must be able to end."""
        if not self.is_replay:
            self.refuse(message)
        self.report(message, self.branch.here())

    def report(self, refusal: str, place: str | None) -> None:
        """Tells a check of a line that pauses the run when it gets there again."""
        if self._is_check and not self.root.is_over:
            self.commands.append({"Do": "report", "Message": refusal + (f" ({place})" if place else "")})

    @property
    def heeds_refusals(self) -> bool:
        return self._is_check or not self.is_replay

    def refuse(self, message: str) -> NoReturn:
        """Pauses the run first, because a library may catch the error."""
        bug = RuntimeError(message)
        self.pause_here(bug)
        raise bug

    def warn(self, text: str) -> None:
        if not self.is_replay:
            log.warning("Run %s: %s", self.info.id, text)

    def warn_once(self, text: str) -> None:
        warn_once(self.info.workflow, text)

    def settle_dropped_receipts(self) -> None:
        while self.dropped_receipts:
            self.dropped_receipts.popleft()()

    def drop(self, operation: Operation) -> None:
        if self.open.pop(operation.op, None) is not None:
            del operation.scope.operations[operation.op]
            self.commands.append({"Do": "drop", "Op": operation.op})

    def interrupt(self, operation: Operation, *, returns_value: bool = False) -> None:
        operation.is_interrupted = True
        self.causes.append(operation.op)
        self.interrupted.append(operation.op)
        self.commands.append({"Do": "interrupt", "Op": operation.op} | ({"Return": True} if returns_value else {}))

    def interruption(self) -> Interruption | None:
        """The message for a cancellation that a timer has caused. A retry must repeat that timer too."""
        if not self.is_timer:
            return None
        message = Interruption("its time is over")
        message.causes = self.causes
        return message

    def outcome_of(self, error: BaseException) -> Wire | None:
        """Returns the fields `Error` and `Causes`. For a bug it pauses the run, and returns None."""
        if isinstance(error, asyncio.CancelledError) and self.cancellation is not None:
            return {"Error": self.cancellation, "Causes": causes_of(error)}
        if (bug := bug_in(error)) is not None:
            self.pause(bug, places.of_error(error))
            return None
        return {"Error": write_uncaught(error), "Causes": causes_of(error)}
