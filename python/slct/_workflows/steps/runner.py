"""Gives the attempts of steps to the runner, and writes their outcomes. It runs in the I/O thread."""

import asyncio
import functools
import logging
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ..._errors import Failure, describe, is_listed, main_error
from ..._http.request import given
from ..._interceptors import AttemptCall, Hook, call_within
from ..._values.large import pack_result
from ..._worker.activity import is_async
from ..._worker.runner import Job, Runner
from ..failures import write_step_error
from ..session.wire import Wire
from .attempts import CANCELLED, Attempt
from .context import StepContext, current_attempt
from .definitions import Definition, StepCall
from .steps import Step
from .thread_queue import ThreadQueue

log = logging.getLogger("slct.worker")


def read_fakes(steps: Mapping[Any, Callable[..., Any]]) -> dict[Definition, Callable[..., Any]]:
    for real in steps:
        if not isinstance(real, Step):
            raise TypeError(f"The keys of `steps` are the steps to replace: {real!r}")
    return {real._definition: fake for real, fake in steps.items()}


class StepRunner:
    def __init__(
        self,
        runner: Runner,
        threads: ThreadQueue,
        fakes: Mapping[Definition, Callable[..., Any]],
        hooks: Sequence[Hook],
        is_encoded: bool,
    ) -> None:
        self._is_encoded = is_encoded
        self._runner = runner
        self._threads = threads
        self._fakes = fakes
        self._hooks = hooks
        self._jobs: dict[StepContext, Job[Wire]] = {}
        # The waiting attempts of steps that have no second one.
        self._last_chances: set[StepContext] = set()
        self._is_stopping = False

    def start(self, call: StepCall, attempt: Attempt, on_end: Callable[[Wire], object]) -> None:
        """`on_end` gets the fields of `ended`."""
        definition, step = call.definition, attempt.step
        fake = self._fakes.get(definition)
        args, kwargs, context = call.for_attempt()
        code = functools.partial(definition.function if fake is None else fake, *args, **kwargs)
        if self._hooks:
            hooked = AttemptCall(step.run_id, definition.name, None, step.headers, step.attempt)
            code = functools.partial(call_within, self._hooks, hooked, code)

        def end(outcome: Wire) -> None:
            del self._jobs[step]
            self._last_chances.discard(step)
            if self._is_encoded and "Error" in outcome and not outcome.get("Final") and not step.cancelled:
                # The warning of the host lacks the message.
                log.warning("Step %s (%s) failed: %s", definition.name, step.run_id, outcome["Error"]["Message"])
            on_end(call.ended(outcome, context))

        def begin() -> None:
            attempt.on_queue(False)
            self._runner.start(job)

        returned, raised = functools.partial(_returned, definition, step), functools.partial(_raised, definition, step)
        in_loop = definition.is_async if fake is None else is_async(fake)
        job = Job(code, in_loop, step._cancelled, returned, raised, end, variable=(current_attempt, step))
        self._jobs[step] = job
        if in_loop:
            self._runner.start(job)
            return
        job.on_thread_end = functools.partial(self._threads.end, step)
        self._threads.add(step, begin)
        if self._threads.is_waiting(step):
            attempt.on_queue(True)
            if definition.command.get("Options", {}).get("retry", {}).get("attempts") == 1:
                self._last_chances.add(step)
            if self._is_stopping:
                self.stop()

    def cancel(self, attempt: Attempt) -> None:
        step = attempt.step
        if step.cancelled:
            return
        step._cancelled.set()
        if (job := self._jobs.get(step)) is None:
            return
        if self._threads.is_waiting(step):
            self._runner.io.post(job.on_end, CANCELLED)
        else:
            self._runner.cancel(job)
        if not job.is_async:
            self._threads.cancel(step)

    def stop(self) -> None:
        """No other worker may repeat a step with one attempt. So it waits no longer, and gets the whole grace."""
        self._is_stopping = True
        while self._last_chances:
            if self._threads.is_waiting(step := self._last_chances.pop()):
                self._threads.begin(step)

    def waits_for_loop(self, attempt: Attempt) -> bool:
        return (job := self._jobs.get(attempt.step)) is not None and job.is_async and not job.has_begun


def _returned(definition: Definition, step: StepContext, value: object) -> Wire:
    name = definition.name
    packed = pack_result(value, f"the result of {name}", f"The result of step {name}", definition.returns)
    return given(Value=packed, Notes=step._notes)


def _raised(definition: Definition, step: StepContext, error: BaseException, is_interrupted: bool) -> Wire:
    if (step.cancelled or is_interrupted) and isinstance(error, asyncio.CancelledError):
        return CANCELLED
    main = main_error(error)
    if not step.cancelled and not isinstance(main, Failure):
        # The host sends a warning, which has only some frames.
        where = step.attempt, definition.name, step.run_id
        log.info("Attempt %d of %s (%s) failed: %s: %s", *where, *describe(error), exc_info=error)
    is_final = isinstance(main, Failure) or is_listed(main, definition.never)
    retry = given(RetryAfter=step._retry_after, Counts=step._counts or None)
    return given(Error=write_step_error(error), Final=is_final or None) | retry
