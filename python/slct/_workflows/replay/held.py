"""Delays a cancellation that a result has overtaken, until the next wait of its task.

Asyncio forwards the cancellation of a task to the tasks that it awaits. If one of those returns with the cancellation
still held, asyncio would lose it. So it goes back to the awaiting task.
"""

import asyncio
from collections.abc import Iterator
from types import FrameType
from typing import Any, NamedTuple

from .cleanup import is_cleaning_up
from .execution import Execution, Held


class Forwarder(NamedTuple):
    """A task whose cancellation went to another one. It waits in `waiter`, and `gathers` lie between the two."""

    task: Any
    waiter: "asyncio.Future[Any]"
    gathers: tuple[Any, ...]
    level: int


class Relay(asyncio.Future[None]):
    """The future in which `wait_for` of Python 3.11 waits. Its own one would drop the result after a cancellation."""

    def __init__(self, wait_for: FrameType, execution: Execution) -> None:
        self._execution = execution
        self._wait_for = wait_for
        self._is_forwarded = False
        super().__init__(loop=execution.loop)

    @property
    def inner(self) -> Any:
        return self._wait_for.f_locals["fut"]

    def cancel(self, msg: Any = None) -> bool:
        if self.done() or self._execution.has_quirk("hiddenResults") or not self.inner.cancel(msg):
            return super().cancel(msg)
        self._is_forwarded = True
        return True

    def set_result(self, result: None, /) -> None:
        # The timer must not turn the cancellation into a TimeoutError.
        if self.inner.done() or not self._is_forwarded:
            super().set_result(result)


def hold(execution: Execution, task: Any, held: Held) -> None:
    """Delays a cancellation until the next wait. That wait raises it, or else the task is cancelled again."""

    def cancel_again(*_: object) -> None:
        if (error := take_held(execution, task)) is None:
            if task in execution.held:
                look_again(task._fut_waiter)
            return
        if task.done():
            _pass_to_forwarders(execution, task, error)
        else:
            task.uncancel()
            task.cancel(*error.args[:1])

    def look_again(waiter: "asyncio.Future[Any] | None") -> None:
        if waiter is None:
            execution.loop.call_soon(cancel_again)
        else:
            # A task of this package would count the callback as a sign that the code has seen its end.
            asyncio.Future.add_done_callback(waiter, cancel_again)

    execution.held[task] = held._replace(spares_cleanup=not is_cleaning_up(task))
    look_again(held.waiter)


def take_held(execution: Execution, task: Any) -> asyncio.CancelledError | None:
    """Returns nothing if the `asyncio.timeout` of the cancellation has ended, or if the task has got it already.

    While the task cleans up, the cancellation stays held.
    """
    held = execution.held.pop(task, None)
    if held is None or task.cancelling() < held.level or _has_raised_cancellation(held.waiter):
        return None
    if held.spares_cleanup and is_cleaning_up(task) and not execution.has_quirk("hiddenResults"):
        execution.held[task] = held
        return None
    # If the task has ended, its value is returned or shown as unread, like any other that no code has read.
    if held.receive is not None and not task.done() and not task.scope.is_over:
        execution.commands.append({"Do": "drop", "Op": held.receive, "Unread": True})
    return held.error


def note_value_used(execution: Execution) -> None:
    """The current task has finished with the value that has overtaken its cancellation."""
    task: Any = asyncio.current_task() if execution.held else None
    if task in execution.held:
        execution.held[task] = execution.held[task]._replace(receive=None)


def _has_raised_cancellation(waiter: Any) -> bool:
    if waiter is None:
        return False
    return asyncio.Future.cancelled(waiter) or isinstance(waiter._exception, asyncio.CancelledError)


def note_forwarding(task: Any) -> None:
    """Call it before `task` is cancelled."""
    waiter = task._fut_waiter
    for inner, gathers in _tasks_behind(waiter, ()):
        inner.forwarders.append(Forwarder(task, waiter, gathers, task.cancelling() + 1))


def _tasks_behind(future: Any, gathers: tuple[Any, ...]) -> Iterator[tuple[Any, tuple[Any, ...]]]:
    if hasattr(future, "forwarders"):
        yield future, gathers
    elif isinstance(future, Relay):
        yield from _tasks_behind(future.inner, gathers)
    else:
        for child in getattr(future, "_children", ()):
            yield from _tasks_behind(child, (*gathers, future))


def _pass_to_forwarders(execution: Execution, ended: Any, error: asyncio.CancelledError) -> None:
    # Of several cancellations of one task, the first one counts, because its level is the lowest.
    for task, waiter, gathers, level in reversed(getattr(ended, "forwarders", ())):
        if task._fut_waiter is not waiter or execution.has_quirk("hiddenResults"):
            continue
        for gather in gathers:
            # Otherwise `gather` raises the cancellation, even if it has all its results.
            gather._cancel_requested = False
        hold(execution, task, Held(error, level, waiter))
