"""Calls the function of a step: a `def` in a thread, an `async def` in the event loop of the program."""

import asyncio
import contextvars
import functools
import inspect
import logging
from collections.abc import Callable, Coroutine, Mapping, Sequence
from concurrent.futures import Future
from typing import Any

from .._activity import is_async
from .._errors import Failure, describe, is_listed, main_error
from .._interceptors import AttemptCall, Hook, call_within
from .._large import pack_result
from .._request import given
from .._threads import Threads, context_for_attempt, submitted
from .failures import write_step_error
from .mailbox import Mailbox
from .step_context import StepContext, current_attempt
from .step_definitions import Definition, StepCall
from .steps import Step
from .wire import Wire

log = logging.getLogger("slct.worker")

CANCELLED: Wire = {"Error": {"Message": "The attempt was cancelled", "Code": "cancelled"}}


def read_fakes(steps: Mapping[Any, Callable[..., Any]]) -> dict[Definition, Callable[..., Any]]:
    for real in steps:
        if not isinstance(real, Step):
            raise TypeError(f"The keys of `steps` are the steps to replace: {real!r}")
    return {real._definition: fake for real, fake in steps.items()}


class StepRunner:
    """Make it in the event loop of the program, whose context variables the steps then see."""

    def __init__(
        self, program: Mailbox, io: Mailbox, fakes: Mapping[Definition, Callable[..., Any]], hooks: Sequence[Hook]
    ) -> None:
        self._hooks = hooks
        self._program = program
        self._io = io
        self._fakes = fakes
        self._context = contextvars.copy_context()
        self._threads = Threads("slct-step")
        self._tasks: dict[StepContext, asyncio.Task[Wire]] = {}
        # The coroutines that wait for their first turn in the event loop.
        self._queued: set[StepContext] = set()

    def start(self, call: StepCall, step: StepContext, on_end: Callable[[Wire], object]) -> None:
        """`on_end` gets the fields of `ended`, in the thread of the I/O. That thread also calls this method."""
        definition = call.definition
        fake = self._fakes.get(definition)
        args, kwargs = call.for_attempt()
        code = functools.partial(definition.function if fake is None else fake, *args, **kwargs)
        if self._hooks:
            attempt = AttemptCall(step.run_id, definition.name, None, step.headers, step.attempt)
            code = functools.partial(call_within, self._hooks, attempt, code)
        context = context_for_attempt(self._context)
        context.run(current_attempt.set, step)
        if definition.is_async if fake is None else is_async(fake):
            self._queued.add(step)
            self._program.post_soon(context.run, self._begin, code, definition, step, on_end)
        else:
            job = functools.partial(self._in_thread, code, definition, step, on_end)
            self._threads.start(lambda on_return: context.run(job, on_return))

    def cancel(self, step: StepContext) -> None:
        """A thread cannot be interrupted, and only sees `cancelled`."""
        if not step.cancelled:
            step._cancelled.set()
            self._program.post(lambda: step in self._tasks and self._tasks[step].cancel())

    def is_queued(self, step: StepContext) -> bool:
        return step in self._queued

    def close(self) -> None:
        self._threads.close()

    def _in_thread(
        self,
        code: Callable[[], Any],
        definition: Definition,
        step: StepContext,
        on_end: Callable[[Wire], object],
        on_return: Callable[[], object],
    ) -> None:
        try:
            value = code()
            outcome = None if inspect.iscoroutine(value) else _returned(value, definition, step)
        except BaseException as error:
            outcome = _raised(error, definition, step)
        on_return()
        if outcome is None:
            # A plain decorator has hidden an `async def`.
            self._program.post(contextvars.copy_context().run, self._begin, lambda: value, definition, step, on_end)
        else:
            self._io.post(on_end, outcome)

    def _begin(
        self,
        code: Callable[[], Coroutine[Any, Any, Any]],
        definition: Definition,
        step: StepContext,
        on_end: Callable[[Wire], object],
    ) -> None:
        async def run() -> Wire:
            self._queued.discard(step)
            if step.cancelled:
                return CANCELLED
            calls: set[Future[Any]] = set()
            submitted.set(calls)
            # A task that raises SystemExit would end the event loop.
            try:
                outcome = _returned(await code(), definition, step)
            except BaseException as error:
                outcome = _raised(error, definition, step)
            if step.cancelled and calls:
                await _wait_for_threads(calls.copy())
            return outcome

        def end(task: "asyncio.Task[Wire]") -> None:
            del self._tasks[step]
            self._queued.discard(step)
            self._io.post_soon(on_end, CANCELLED if task.cancelled() else task.result())

        task = self._tasks[step] = self._program.loop.create_task(run())
        task.add_done_callback(end)


async def _wait_for_threads(calls: "set[Future[Any]]") -> None:
    """A cancellation does not stop the thread of `asyncio.to_thread`, and a compensation must not overtake it."""
    ended = asyncio.gather(*map(asyncio.wrap_future, calls), return_exceptions=True)
    await asyncio.wait([ended])


def _returned(value: object, definition: Definition, step: StepContext) -> Wire:
    name = definition.name
    packed = pack_result(value, f"the result of {name}", f"The result of step {name}", definition.returns)
    return given(Value=packed, Notes=step._notes)


def _raised(error: BaseException, definition: Definition, step: StepContext) -> Wire:
    if step.cancelled and isinstance(error, asyncio.CancelledError):
        return CANCELLED
    main = main_error(error)
    if not step.cancelled and not isinstance(main, Failure):
        # The host sends a warning, which has only some frames.
        where = step.attempt, definition.name, step.run_id
        log.info("Attempt %d of %s (%s) failed: %s: %s", *where, *describe(error), exc_info=error)
    is_final = isinstance(main, Failure) or is_listed(main, definition.never)
    return given(Error=write_step_error(error), Final=is_final or None, RetryAfter=step._retry_after)
