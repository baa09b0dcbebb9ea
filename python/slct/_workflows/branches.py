"""Where workflow code is: the branch that numbers its operations, and the scope with which they end."""

import asyncio
import weakref
from collections.abc import Callable
from contextvars import ContextVar
from random import Random
from typing import TYPE_CHECKING, Any, TypeAlias, TypeVar

from . import places

if TYPE_CHECKING:
    from .execution import Execution
    from .waits import Issued

T = TypeVar("T")

Wire: TypeAlias = dict[str, Any]
"""A message, an event, a command or an error, as JSON."""

current: ContextVar["Branch | None"] = ContextVar("slct.branch", default=None)


def branch_for(what: str) -> "Branch":
    if (branch := current.get()) is None:
        raise RuntimeError(f"{what} works only in workflow code, and not in a step")
    return branch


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


class Operation:
    """A command that waits for its event."""

    __slots__ = ("causes", "event", "is_interrupted", "on_event", "op", "scope", "step", "waiters")

    def __init__(self, op: str, scope: "Scope") -> None:
        self.op = op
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
        # Nobody has looked at these yet: commands with an answer, the places of calls, and tasks that have raised.
        self.unawaited: dict[str, Issued[Any]] = {}
        self.unawaited_calls: dict[str, str] = {}
        self.failed_tasks: dict[asyncio.Task[Any], None] = {}
        if parent is not None:
            parent._children[self] = None

    def note_awaited(self, call: str) -> None:
        if self.unawaited_calls.pop(call, None) is None and self._parent is not None:
            self._parent.note_awaited(call)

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
    __slots__ = ("_random", "count", "execution", "futures", "path", "place", "scope")

    def __init__(self, execution: "Execution", path: str, scope: Scope, place: str | None = None) -> None:
        self.execution = execution
        self.path = path
        self.scope = scope
        # The last known line of the user's code, for commands that have none on their stack.
        self.place = place
        self.count = 0
        self.futures = 0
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
        if not self.scope.is_over:
            if place is not None:
                command["Place"] = place
            self.execution.commands.append(command)

    def issue(self, do: str, place: str | None, members: Wire, numbers: int = 1) -> str:
        """Sends a command as the next operation, and returns its name."""
        op = self.next_op
        self.execution.watched = None
        if not self.scope.is_over:
            self.count += numbers
            self.send({"Do": do, "Op": op, **members}, place)
        return op

    def expect(self, op: str) -> Operation:
        operation = Operation(op, self.scope)
        if not self.scope.is_over:
            self.execution.open[op] = self.scope.operations[op] = operation
        return operation
