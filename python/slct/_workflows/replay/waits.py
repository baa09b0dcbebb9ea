"""How code waits for an operation, and what the cancellation of its task does to that wait."""

import asyncio
from collections.abc import Callable, Coroutine, Generator
from typing import Any, Generic, Literal, TypeAlias, TypeVar

from ..failures import causes_of, read_failure
from ..session.wire import Wire
from .execution import Branch, Held, Operation, Unawaited, branch_for, current, must_be_awaited
from .held import hold, note_value_used, take_held

T = TypeVar("T")

Pending: TypeAlias = Coroutine[object, None, T]
"""A coroutine. With `Any` in its type, mypy would lose the result type in overloaded calls such as `gather`."""

Kind = Literal["step", "select", "quick"]
"""How an operation waits. A cancellation never interrupts a quick one, such as a signal to another run."""


def named(code: Coroutine[Any, Any, T], name: str, place: str | None) -> Coroutine[Any, Any, T]:
    """Names a coroutine for Python's own warning, and pauses the run if the calling line drops it."""
    coroutine: Any = code
    coroutine.__name__ = coroutine.__qualname__ = name
    if (branch := current.get()) is not None:
        branch.execution.calls.add(code)
    return must_be_awaited(code, name, place)


def begin(what: str) -> Branch:
    """Returns the branch for a new wait. Raises a held cancellation, unless its `asyncio.timeout` has ended."""
    branch = branch_for(what)
    branch.execution.watched = None
    # A value that returns has to do so before the next receive begins.
    branch.execution.settle_dropped_receipts()
    raise_held(branch)
    return branch


def raise_held(branch: Branch) -> None:
    if branch.execution.held and (error := take_held(branch.execution, asyncio.current_task())) is not None:
        raise error


def arrival(branch: Branch, operation: Operation) -> "asyncio.Future[None]":
    """Makes a new future for each wait, because the cancellation of a task cancels the future too."""
    future: asyncio.Future[None] = asyncio.Future(loop=branch.execution.loop)
    operation.waiters.append(future)
    return future


async def wait(branch: Branch, operation: Operation, kind: Kind) -> Wire:
    """Even a cancelled task waits for the event: a step may still run, and a value may have left its channel."""
    task: Any = asyncio.current_task()
    level, cancellation, was_ending = task.cancelling() + 1, None, branch.scope.is_ending
    while (event := operation.event) is None:
        try:
            await arrival(branch, operation)
        except asyncio.CancelledError as error:
            if branch.scope.is_over or operation.scope.is_over:
                raise
            if cancellation is None and kind != "quick" and operation.event is None:
                branch.execution.interrupt(operation, returns_value=_returns_value(task, branch, kind))
            level, cancellation = max(1, min(level, task.cancelling())), error
    if cancellation is not None:
        if kind == "step" and (own := event.get("Error", {}).get("Cause")):
            raise cancellation from read_failure(own, causes_of(cancellation))
        may_hide = kind == "step" and branch.scope.is_ending == was_ending
        if "Error" in event or (may_hide and branch.execution.has_quirk("hiddenResults")):
            raise cancellation
        hold(branch.execution, task, Held(cancellation, level, receive=None if kind == "step" else operation.op))
    if "Error" in event and "Case" not in event:
        raise read_failure(event["Error"], operation.causes)
    return event


def _returns_value(task: Any, branch: Branch, kind: Kind) -> bool:
    # Nothing reads the result of a task that other code has cancelled.
    has_no_reader = not task.is_timed_out and branch is not branch.execution.main
    return kind != "step" and has_no_reader


class Issued(Generic[T]):
    """A command that was sent at its call. If nothing awaits it, the end of the run does, and raises its error."""

    def __init__(self, what: str, members: Wire, read: Callable[[str, Any], T], *, numbers: int = 1) -> None:
        branch = branch_for(f"slct.{what}")
        self._kind: Kind = "select" if what == "ask" else "quick"
        self._read = read
        # The command takes effect in spite of a held cancellation.
        note_value_used(branch.execution)
        self._operation = branch.expect(branch.issue(what, branch.here(), members, numbers))
        branch.scope.unawaited[self._operation.op] = Unawaited(self, is_quick=self._kind == "quick")

    def __await__(self) -> Generator[Any, None, T]:
        operation = self._operation
        operation.scope.unawaited.pop(operation.op, None)
        event = yield from wait(branch_for("await"), operation, self._kind).__await__()
        return self._read(operation.op, event.get("Value"))
