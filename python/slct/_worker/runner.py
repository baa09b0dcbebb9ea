"""Calls the function of a step or an activity: a `def` in a thread, an `async def` in the event loop of the program.

`start`, `cancel` and the callbacks `on_…` of a job run in the I/O thread.
"""

import asyncio
import contextvars
import decimal
import inspect
import threading
from collections.abc import Callable
from concurrent.futures import Future
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from .. import _background
from .._workflows.session.mailbox import Mailbox
from .threads import Threads, submitted

T = TypeVar("T")


@dataclass(eq=False)
class Job(Generic[T]):
    """One attempt, whose outcome is a `T`."""

    code: Callable[[], Any]
    is_async: bool
    cancelled: threading.Event
    returned: Callable[[object], T]
    raised: Callable[[BaseException, bool], T]
    """The second argument is true if the program has cancelled all its tasks, as `asyncio.run` does at its end."""
    on_end: Callable[[T], object]
    on_begin: Callable[[], object] | None = None
    on_thread_end: Callable[[], object] | None = None
    variable: tuple[contextvars.ContextVar[Any], object] | None = None
    """The code sees this value, in addition to the context variables of the program."""
    has_begun: bool = False


class Runner:
    """Make it in the event loop of the program, whose context variables the functions then see.

    It starts a thread for each `def` at once, so its callers limit their number.
    """

    def __init__(self) -> None:
        self.program = Mailbox(asyncio.get_running_loop())
        self.io = Mailbox(_background.loop())
        self._context = contextvars.copy_context()
        self._threads = Threads("slct-step")
        self._tasks: dict[Job[Any], asyncio.Task[Any]] = {}
        # Only a program that cancels all its tasks reaches this one. That tells its cancellation from a CancelledError
        # of the function itself.
        self._witness: asyncio.Task[Any] | None = None

    def start(self, job: Job[Any]) -> None:
        context = self._context.copy()
        context.run(_prepare_context, job)
        if job.is_async:
            self.program.post_soon(context.run, self._in_loop, job, None)
        else:
            self._threads.start(lambda on_return: context.run(self._in_thread, job, on_return))

    def cancel(self, job: Job[Any]) -> None:
        """A thread cannot be interrupted, and only sees `cancelled`."""
        job.cancelled.set()
        self.program.post(lambda: job in self._tasks and self._tasks[job].cancel())

    def close(self) -> None:
        """Call it in the event loop of the program."""
        self._threads.close()
        if self._witness is not None:
            self._witness.cancel()

    def _in_thread(self, job: Job[T], on_return: Callable[[], object]) -> None:
        job.has_begun = True
        if job.on_begin is not None:
            self.io.post(job.on_begin)
        try:
            value = job.code()
            outcome = None if inspect.iscoroutine(value) else job.returned(value)
        except BaseException as error:
            outcome = job.raised(error, False)
        on_return()
        if job.on_thread_end is not None:
            self.io.post(job.on_thread_end)
        if outcome is None:
            # A plain decorator has hidden an `async def`.
            self.program.post(contextvars.copy_context().run, self._in_loop, job, value)
        else:
            self.io.post(job.on_end, outcome)

    def _in_loop(self, job: Job[T], hidden: Any) -> None:
        loop = self.program.loop
        if self._witness is None or self._witness.done():
            self._witness = self._context.copy().run(loop.create_task, asyncio.Event().wait())
        witness = self._witness

        def end(task: "asyncio.Task[T | BaseException]") -> None:
            del self._tasks[job]
            if hidden is not None:
                hidden.close()
            result = asyncio.CancelledError() if task.cancelled() else task.result()
            outcome = job.raised(result, witness.cancelled()) if isinstance(result, BaseException) else result
            self.io.post_soon(job.on_end, outcome)

        task = self._tasks[job] = loop.create_task(_await(job, hidden))
        task.add_done_callback(end)
        if job.is_async and job.on_begin is not None:
            # The loop calls this when the coroutine first waits.
            loop.call_soon(self.io.post, job.on_begin)


def _prepare_context(job: Job[Any]) -> None:
    # A decimal context can be changed in place, so each attempt gets its own.
    decimal.setcontext(decimal.getcontext().copy())
    if job.variable is not None:
        variable, value = job.variable
        variable.set(value)


async def _await(job: Job[T], hidden: Any) -> T | BaseException:
    """It returns the error, because a task that raises SystemExit ends the event loop."""
    job.has_begun = True
    if job.cancelled.is_set():
        return asyncio.CancelledError()
    calls: set[Future[Any]] = set()
    submitted.set(calls)
    result: T | BaseException
    try:
        result = job.returned(await (hidden or job.code()))
    except BaseException as error:
        result = error
    if job.cancelled.is_set() and calls:
        # A cancellation does not stop the thread of `asyncio.to_thread`, and a compensation must not overtake it.
        await asyncio.wait([asyncio.gather(*map(asyncio.wrap_future, calls.copy()), return_exceptions=True)])
    return result
