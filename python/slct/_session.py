"""A worker from its start to its stop: polls its queues for as many tasks as it has slots. It runs in `_background`.

A poll that does not wait reserves its slots, and the queues take turns at them. A poll that waits at an empty queue
reserves none, or it would keep them from a busy queue. If it brings a task when no slot is free, the task is released.
"""

import asyncio
import logging
import time
from collections import deque
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from ._activity import Activity
from ._errors import SlctError
from ._lease import CLEANUP_MAX, Lease
from ._metrics import Metrics
from ._progress import Progress
from ._queues import POLL_TASKS_MAX, Requests, write_serves
from ._request import drive
from ._runner import Runner
from ._transfers import Transfers
from ._transport import Transport

log = logging.getLogger("slct.worker")

# In seconds: the pause after a failed poll; at a stop, the time for responses that are on their way, and for releases.
POLL_PAUSE = 1.0
LAST_POLLS_MAX = 0.5
RELEASES_MAX = 2.0
WARNINGS_MAX = 1000
ABANDONED_MAX = 10_000
# A stall begins some time after the last renewal, so this share of the allowed silence can already end a lease.
STALL_SHARE = 0.7
STALL_CHECK_EVERY = 0.25

_MISCONFIGURED = (400, 401, 403, 404)
# The `result` in the metrics, by the status of a task that has ended or is paused.
_RESULTS = {"completed": "done", "failed": "failed", "cancelled": "cancelled", "paused": "paused"}


class Session:
    def __init__(
        self,
        queues: Mapping[str, Mapping[str, Activity]],
        requests: Requests,
        transport: Transport,
        transfers: Transfers,
        runner: Runner,
        progress: Progress,
        concurrency: int,
        definitions: Mapping[str, Sequence[dict[str, Any]]],
        metrics: Metrics | None,
    ) -> None:
        """`definitions` has those of the activities with limits, by queue."""
        self._definitions = definitions
        self._metrics = metrics
        self._slots = concurrency
        self._queues = queues
        self._requests = requests
        self._transport = transport
        self._transfers = transfers
        self._runner = runner
        self._progress = progress
        self._free = concurrency
        self._freed = asyncio.Event()
        self._turn = asyncio.Lock()
        # The service does not have the outcome of these tasks yet. The key is the lock.
        self._held: dict[str, tuple[Lease, asyncio.Task[None]]] = {}
        # The locks of tasks that have begun, and were given up without an outcome.
        self._abandoned: deque[str] = deque(maxlen=ABANDONED_MAX)
        self._warnings: set[str] = set()
        self._stopping = asyncio.Event()
        self._hurrying = asyncio.Event()

    def stop(self, *, at_once: bool) -> None:
        self._stopping.set()
        if at_once:
            self._hurrying.set()

    async def run(self, *, grace: float, silence_max: float) -> None:
        if self._metrics is not None:
            self._metrics.slots.inc(self._slots)
        watching = asyncio.create_task(self._warn_of_stalls(silence_max))
        polls = [asyncio.create_task(self._serve(queue)) for queue in self._queues]
        await _first(self._stopping.wait(), asyncio.wait(polls, return_when=asyncio.FIRST_COMPLETED))
        self._stopping.set()
        log.info("Worker %s stops. Its %d tasks have %g s to end", self._requests.worker, len(self._held), grace)
        await asyncio.gather(self._end_polls(polls), self._drain(grace))
        watching.cancel()
        if self._metrics is not None:
            self._metrics.slots.dec(self._slots)
        for poll in polls:
            if poll.done() and not poll.cancelled():
                poll.result()

    async def _warn_of_stalls(self, silence_max: float) -> None:
        while True:
            began, had_tasks = time.monotonic(), bool(self._held)
            await asyncio.sleep(STALL_CHECK_EVERY)
            stall = time.monotonic() - began
            if stall >= STALL_SHARE * silence_max and (had_tasks or self._held):
                log.warning(
                    "The worker could not run for %.1f s. After %g s of silence it loses its tasks, which run again. "
                    "If a function holds the interpreter lock, set `lease` of the Worker to a longer time than that "
                    "takes, or move the work to a child process. Otherwise the process was suspended or short of CPU",
                    stall,
                    silence_max,
                )

    async def _serve(self, queue: str) -> None:
        serves = write_serves(self._queues[queue])
        is_empty = has_worked = has_failed = is_in_doubt = False
        undeclared = list(self._definitions.get(queue, ()))
        restore = self._transport.restore
        while not self._stopping.is_set():
            try:
                # The backup of a restored cluster may lack the definitions.
                if restore != self._transport.restore:
                    restore = self._transport.restore
                    undeclared = list(self._definitions.get(queue, ()))
                # A task that is polled before its limits are stored would pass them.
                while undeclared:
                    await drive(self._requests.declare(queue, undeclared[0]), self._transport.send)
                    del undeclared[0]
                await self._progress.until_moving()
                if is_in_doubt:
                    await self._release_unknown(queue)
                is_empty, is_in_doubt = await self._poll(queue, serves, waits=is_empty)
            except SlctError as error:
                if self._metrics is not None:
                    self._metrics.polled("failed")
                is_refused = error.status in _MISCONFIGURED and error.code != "bad_answer"
                if (is_refused or error.code == "node_too_old") and not has_worked:
                    raise
                if not has_failed:
                    log.warning("Cannot poll %s, and keeps trying: %s", queue, error)
                has_failed = is_in_doubt = True
                await asyncio.sleep(POLL_PAUSE)
                continue
            if has_failed:
                log.info("Polls %s again", queue)
            has_worked, has_failed = True, False

    async def _poll(self, queue: str, serves: str, *, waits: bool) -> tuple[bool, bool]:
        """Returns whether the queue is empty now, and whether the response of an attempt may be lost."""
        async with self._turn:
            while self._free == 0:
                self._freed.clear()
                await self._freed.wait()
            if self._stopping.is_set():
                return False, False
            most = min(max(1, self._free // len(self._queues)) if waits else self._free, POLL_TASKS_MAX)
            reserved = 0 if waits else most
            self._free -= reserved
        try:
            response = await self._transport.send(self._requests.poll(queue, serves, most, waits=waits))
        finally:
            self._release_slots(reserved)
        self._warn(queue, response.warning)
        if self._metrics is not None:
            self._metrics.polled("work" if response.body else "none")
        surplus = [task for task in response.body if not self._begin(queue, task)]
        await asyncio.gather(*map(self._release, surplus))
        return len(response.body) < most, response.is_repeated

    def _begin(self, queue: str, task: dict[str, Any]) -> bool:
        if self._free == 0 or self._stopping.is_set() or self._progress.is_stalled:
            return False
        self._free -= 1
        lease = Lease(task, self._requests, self._transport, self._transfers, self._runner, self._progress)
        ended = lease.start(self._queues[queue][task["Activity"]])
        self._held[task["Lock"]] = lease, asyncio.create_task(self._hold(queue, task, lease, ended))
        return True

    async def _hold(self, queue: str, task: dict[str, Any], lease: Lease, ended: "asyncio.Future[Any]") -> None:
        lock = task["Lock"]
        if (metrics := self._metrics) is not None:
            metrics.running.inc()
            ended.add_done_callback(lambda _: metrics.running.dec())
        try:
            if not await lease.hold():
                self._abandoned.append(lock)
        finally:
            del self._held[lock]
            if metrics is not None:
                _count(metrics, queue, task["Activity"], lease)
            # A function that ignores its cancellation keeps its slot.
            ended.add_done_callback(lambda _: self._release_slots(1))

    def _release_slots(self, slots: int) -> None:
        self._free += slots
        self._freed.set()

    def _warn(self, queue: str, warning: str | None) -> None:
        if warning and warning not in self._warnings and len(self._warnings) < WARNINGS_MAX:
            self._warnings.add(warning)
            log.warning("Queue %s: %s", queue, warning)

    async def _release(self, task: dict[str, Any]) -> None:
        # If it fails, the lease ends by itself.
        with suppress(SlctError):
            await self._transport.send(
                self._requests.about(task, "release", {"Begun": task["Lock"] in self._abandoned})
            )

    async def _release_unknown(self, queue: str) -> None:
        """Releases the tasks that were in a lost response. No poll of this queue may be under way."""
        cursor = None
        while True:
            known = {lease.lock for lease, _ in self._held.values()}
            page = (await self._transport.send(self._requests.leases(queue, cursor))).body
            await asyncio.gather(*(self._release(task) for task in page["Leases"] if task["Lock"] not in known))
            if not (cursor := page["Cursor"]):
                return

    async def _end_polls(self, polls: list["asyncio.Task[None]"]) -> None:
        await asyncio.wait(polls, timeout=LAST_POLLS_MAX)
        for poll in polls:
            poll.cancel()
        await asyncio.wait(polls)
        releases = asyncio.gather(*map(self._release_unknown, self._queues), return_exceptions=True)
        await _first(releases, timeout=RELEASES_MAX)

    async def _drain(self, grace: float) -> None:
        await _first(self._all_reported(), self._hurrying.wait(), timeout=grace)
        for lease, _ in self._held.values():
            lease.evict()
        await _first(self._all_reported(), timeout=CLEANUP_MAX + RELEASES_MAX)
        for _, holding in self._held.values():
            holding.cancel()

    async def _all_reported(self) -> None:
        if self._held:
            await asyncio.wait([holding for _, holding in self._held.values()])


def _count(metrics: Metrics, queue: str, activity: str, lease: Lease) -> None:
    """Counts an attempt, and its task if that has ended or is given up. A task that waits for its retry is neither."""
    if lease.stored is None:
        metrics.left(queue, "lost")
        return
    action, status = lease.stored
    if action == "release":
        metrics.left(queue, "returned")
    elif (result := _RESULTS.get(status)) is None:
        metrics.attempted(queue, activity, "retried", lease.duration)
    else:
        metrics.attempted(queue, activity, "failed" if result == "paused" else result, lease.duration)
        metrics.left(queue, result)


async def _first(*awaitables: Any, timeout: float | None = None) -> None:
    """Waits for the first of them, and cancels the others."""
    futures = [asyncio.ensure_future(one) for one in awaitables]
    await asyncio.wait(futures, timeout=timeout, return_when=asyncio.FIRST_COMPLETED)
    for future in futures:
        future.cancel()
    await asyncio.gather(*futures, return_exceptions=True)
