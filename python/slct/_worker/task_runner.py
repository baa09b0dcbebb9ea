"""Gives the attempts of activities to the runner, each with its input and a slot. It runs in the I/O thread."""

import asyncio
import functools
import logging
from collections.abc import Callable, Mapping
from typing import Any

from .._errors import SlctError
from .._values.forms import forms_in, to_json
from .._workflows.session.wire import Wire
from .._workflows.steps.attempts import Attempt
from .activity import RELEASED, Activity
from .runner import Job, Runner
from .task import Task
from .transfers import Transfers

log = logging.getLogger("slct.worker")

# In seconds. An input whose attempt comes later is read again.
INPUT_KEPT_MAX = 30


class TaskRunner:
    def __init__(
        self, queues: Mapping[str, Mapping[str, Activity]], runner: Runner, transfers: Transfers, concurrency: int
    ) -> None:
        self._queues = queues
        self._runner = runner
        self._transfers = transfers
        # The host keeps to this number too. But a `def` can outlast its attempt, and even its session.
        self._slots = asyncio.Semaphore(concurrency)
        self._jobs: dict[Attempt, Job[Wire]] = {}
        self._preparing: dict[Attempt, asyncio.Task[None]] = {}
        # By the `N` of the question.
        self._reading: dict[int, asyncio.Task[None]] = {}
        # By the ID of the task: its input as the service has it and as it was read, and the timer that drops it.
        self._inputs: dict[str, tuple[Any, Any, asyncio.TimerHandle]] = {}

    @property
    def has_threads(self) -> bool:
        return any(not job.is_async for job in self._jobs.values())

    def read(self, question: Wire, send: Callable[[bytes], object]) -> None:
        """Answers the host's message `input`, which asks the worker to read the input of a task before its attempt."""
        n, id, timeout = question["N"], question["ID"], question.get("Timeout")

        async def read() -> None:
            value = await asyncio.wait_for(self._transfers.get(question["Value"]), timeout and timeout / 1000)
            self._take_input(id)
            timer = self._runner.io.loop.call_later(INPUT_KEPT_MAX, self._take_input, id)
            self._inputs[id] = question["Value"], value, timer

        def answer(reading: "asyncio.Task[None]") -> None:
            if self._reading.get(n) is reading:
                del self._reading[n]
            if reading.cancelled():
                problem: str | None = "the worker has stopped reading it"
            elif (error := reading.exception()) is None:
                problem = None
            else:
                is_late = isinstance(error, asyncio.TimeoutError)
                problem = "its input has not arrived within its timeout" if is_late else str(error)
                log.log(logging.WARNING if is_late else logging.ERROR, "Task %s is released: %s", id, problem)
            send(to_json({"Is": "input", "N": n, "Problem": problem}))

        self._reading[n] = asyncio.create_task(read())
        self._reading[n].add_done_callback(answer)

    def stop(self, n: int | None = None) -> None:
        """Stops reading the input of this question, or of all. Their tasks go to other workers."""
        for one in self._reading if n is None else self._reading.keys() & {n}:
            self._reading[one].cancel()

    def start(self, message: Wire, attempt: Attempt, on_end: Callable[[Wire], object]) -> None:
        def prepared(preparing: "asyncio.Task[None]") -> None:
            del self._preparing[attempt]
            if preparing.cancelled():
                on_end(RELEASED)
            elif (error := preparing.exception()) is not None:
                log.error("Task %s is released: %s", attempt.step.run_id, error)
                on_end(RELEASED)

        self._preparing[attempt] = asyncio.create_task(self._prepare(message, attempt, on_end))
        self._preparing[attempt].add_done_callback(prepared)

    def cancel(self, attempt: Attempt) -> None:
        if attempt.step.cancelled:
            return
        attempt.step._cancelled.set()
        if attempt in self._jobs:
            self._runner.cancel(self._jobs[attempt])
        elif attempt in self._preparing:
            self._preparing[attempt].cancel()

    def waits_for_loop(self, attempt: Attempt) -> bool:
        return (job := self._jobs.get(attempt)) is not None and job.is_async and not job.has_begun

    async def _prepare(self, message: Wire, attempt: Attempt, on_end: Callable[[Wire], object]) -> None:
        order, step = message["Task"], attempt.step
        task = Task(
            id=step.run_id,
            activity=order["Activity"],
            attempt=step.attempt,
            idempotency_key=step.idempotency_key,
            last_details=step.last_details,
            headers=self._transfers.codecs.decode(order["Headers"]),
            _never=order.get("Never", ()),
            _cancelled=step._cancelled,
            _on_heartbeat=functools.partial(_beat, attempt),
        )
        input, kept = order.get("Input"), self._take_input(task.id)
        if kept is not None and kept[0] == input:
            input = kept[1]
        elif any(forms_in(input)):
            attempt.on_queue(True)
            input = await self._transfers.get(input)
        if self._slots.locked():
            attempt.on_queue(True)
        await self._slots.acquire()
        attempt.on_queue(False)

        def end(outcome: Wire) -> None:
            del self._jobs[attempt]
            self._slots.release()
            on_end(outcome)

        job = self._jobs[attempt] = self._queues[order["Queue"]][task.activity].job(input, task, end)
        if message.get("AwaitsBegin"):
            job.on_begin = attempt.on_begin
        log.debug("Attempt %d of %s (%s) begins", task.attempt, task.activity, task.id)
        self._runner.start(job)

    def _take_input(self, id: str) -> tuple[Any, Any, asyncio.TimerHandle] | None:
        if (kept := self._inputs.pop(id, None)) is not None:
            kept[2].cancel()
        return kept


def _beat(attempt: Attempt, details: Any) -> None:
    try:
        attempt.heartbeat(details)
    except SlctError as error:
        log.error("A heartbeat of %s goes without its details: %s", attempt.step.run_id, error)
        attempt.heartbeat(None)
