"""Holds one task while its function runs: renews the lease, applies the time limits, and reports the outcome.

A large input and a large result are transferred under the same lease.
"""

import asyncio
import logging
import math
import threading
import time
from collections.abc import Coroutine
from contextlib import suppress
from typing import Any

from ._activity import RELEASED, Activity, Outcome, failed
from ._decode import shown
from ._errors import SlctError
from ._forms import forms_in
from ._large import Large, without_store, write_lost
from ._progress import Progress
from ._queues import Requests
from ._runner import Job, Runner
from ._task import Task
from ._transfers import Transfers
from ._transport import Transport
from ._workflows.coding import decode_if_possible

log = logging.getLogger("slct.worker")

# In seconds. The response to a renewal tells of a cancellation, so renewals are far more frequent than the lease needs.
RENEW_EVERY = 1.0
# A function that ends within this time needs no heartbeat to tell its rate that it has begun.
BEGIN_PAUSE = 0.02
# One try to send an outcome lasts until the lease ends, and at least for this time. These pauses lie between the tries.
REPORT_MIN = 5.0
PAUSE_FIRST = 0.1
PAUSE_MAX = 5.0
# At the end of the grace, a function has this time to notice its cancellation. Then another worker gets the task.
CLEANUP_MAX = 1.0
# A worker keeps a task with an unreadable input for this time, or the next poll would bring it again at once.
UNREADABLE_PAUSE = 2.0
# A download gets this share of the time of an attempt. A release after that time would count as a timeout.
DOWNLOAD_SHARE = 0.8

_NOT_BEGUN = Outcome("release", {"Begun": False})
# These statuses refuse the outcome itself, or say that the task is no longer with this worker.
_FINAL = frozenset({400, 404, 409, 413, 422})
_LOST = frozenset({"lock_error", "not_found", "ended"})


class Lease:
    """Only `_beat` is called from other threads than that of `_background`."""

    def __init__(
        self,
        wire: dict[str, Any],
        requests: Requests,
        transport: Transport,
        transfers: Transfers,
        runner: Runner,
        progress: Progress,
    ) -> None:
        self._runner = runner
        self._progress = progress
        self._needs_loop = False
        self._wire = wire
        self.lock: str = wire["Lock"]
        self._requests = requests
        self._transport = transport
        self._transfers = transfers
        self._codecs = transfers.codecs
        self._cancelled = threading.Event()
        self._task = Task(
            id=requests.namespace.local(wire["ID"]),
            activity=wire["Activity"],
            attempt=wire["Attempt"],
            idempotency_key=wire["IdempotencyKey"],
            last_details=shown(decode_if_possible(self._codecs, wire.get("LastDetails"))),
            headers=self._codecs.decode(wire.get("Headers", {})),
            _never=wire.get("Never", ()),
            _cancelled=self._cancelled,
            _on_heartbeat=self._beat,
        )
        now = time.monotonic()
        self._lease_end = now + wire["LeaseMs"] / 1000
        self._timeout_end = now + wire.get("TimeoutMs", math.inf) / 1000
        self._silence_max = wire.get("HeartbeatMs", math.inf) / 1000
        # The time and the details of the function's last heartbeat, and of the last one that the service has.
        self._last_beat: tuple[float, Any] = now, None
        self._sent_beat = self._last_beat
        self._loop = asyncio.get_running_loop()
        self._has_beaten = asyncio.Event()
        self._has_begun = asyncio.Event()
        self._is_begin_told = not wire.get("AwaitsBegin")
        self._is_refused = False
        # If it is set, it replaces the outcome of the function.
        self._verdict: Outcome | None = None
        self._evicted: asyncio.Future[None] = self._loop.create_future()
        self._job: Job[Outcome] | None = None
        self._transfer: asyncio.Task[Any] | None = None
        # The result, if it is large.
        self._large: Large | None = None
        # What the service has stored: the action of the outcome, and the status that the task has since then.
        self.stored: tuple[str, str] | None = None
        # How long the attempt took, in seconds.
        self.duration = 0.0

    def start(self, activity: Activity) -> "asyncio.Future[Outcome]":
        """The future is done when the function has returned, which may be long after `hold`."""
        log.debug("Attempt %d of %s (%s) begins", self._task.attempt, self._task.activity, self._task.id)
        self._needs_loop = activity.is_async
        self._ended = asyncio.create_task(self._perform(activity))
        return self._ended

    async def hold(self) -> bool:
        """Returns whether the service has stored an outcome."""
        renewing, began = asyncio.create_task(self._renew()), time.monotonic()
        try:
            try:
                outcome = await self._outcome(renewing)
            finally:
                self.duration = time.monotonic() - began
                if not self._ended.done():
                    self._cancel()
            return outcome is not None and await self._report(outcome)
        finally:
            renewing.cancel()

    def evict(self) -> None:
        """Gives the task to another worker, unless its function has returned."""
        self._evicted.set_result(None)

    async def _perform(self, activity: Activity) -> Outcome:
        input = self._wire.get("Input")
        if any(forms_in(input)):
            try:
                input = await self._transferring(self._download(input))
            except (SlctError, asyncio.TimeoutError, asyncio.CancelledError):
                return _NOT_BEGUN
        if self._task.cancelled:
            return _NOT_BEGUN
        ended: asyncio.Future[Outcome] = self._loop.create_future()
        self._job = activity.job(input, self._task, ended.set_result)
        if self._wire.get("AwaitsBegin"):
            self._job.on_begin = self._has_begun.set
        self._runner.start(self._job)
        outcome = await ended
        output = outcome.body.get("Output")
        if isinstance(output, Large):
            return await self._upload(output)
        return Outcome("complete", {"Output": self._codecs.encode(output)}) if outcome.action == "complete" else outcome

    async def _download(self, input: Any) -> Any:
        left = (self._timeout_end - time.monotonic()) * DOWNLOAD_SHARE
        try:
            return await asyncio.wait_for(self._transfers.get(input), None if left == math.inf else left)
        except asyncio.TimeoutError:
            log.warning("Task %s is released: its input has not arrived within its timeout", self._task.id)
            raise
        except SlctError as error:
            log.error("Task %s is released: %s", self._task.id, error)
            await asyncio.sleep(min(UNREADABLE_PAUSE, (self._timeout_end - time.monotonic()) * DOWNLOAD_SHARE))
            raise

    async def _upload(self, large: Large) -> Outcome:
        if self._task.cancelled:
            return RELEASED
        self._large = large
        try:
            return Outcome("complete", {"Output": await self._transferring(self._transfers.put(large, is_result=True))})
        except SlctError as error:
            log.error("The store refuses the result of %s: %s", self._task.id, error)
            return self._lost(error)
        except asyncio.CancelledError:
            return RELEASED

    def _lost(self, refusal: SlctError) -> Outcome:
        return Outcome("complete", {"Output": self._codecs.encode(write_lost(refusal.message))})

    async def _transferring(self, transfer: Coroutine[Any, Any, Any]) -> Any:
        """The time of a transfer does not count as silence of the function. `_cancel` cancels the transfer."""
        self._transfer = asyncio.create_task(transfer)
        self._beat(None)
        try:
            return await self._transfer
        finally:
            self._transfer = None
            self._beat(None)

    def _beat(self, details: Any) -> None:
        is_first_unsent = self._last_beat is self._sent_beat
        self._last_beat = time.monotonic(), self._last_beat[1] if details is None else details
        if is_first_unsent:
            self._loop.call_soon_threadsafe(self._has_beaten.set)

    def _cancel(self) -> None:
        if not self._cancelled.is_set():
            self._cancelled.set()
            if self._transfer is not None:
                self._transfer.cancel()
            elif self._job is not None:
                self._runner.cancel(self._job)

    async def _outcome(self, renewing: "asyncio.Task[str]") -> Outcome | None:
        events: list[asyncio.Future[Any]] = [self._ended, self._evicted, renewing]
        while not self._ended.done():
            now, (beat_at, details) = time.monotonic(), self._last_beat
            silence_end = beat_at + self._silence_max
            if now >= min(self._timeout_end, silence_end):
                return self._verdict or self._too_late("step" if now >= self._timeout_end else "heartbeat", details)
            if renewing.done() and self._large is None:
                log.warning("The lease of %s is lost: %s", self._task.id, renewing.result())
                return None
            if self._evicted.done():
                self._cancel()
                await asyncio.wait([self._ended], timeout=CLEANUP_MAX)
                return self._verdict or (_NOT_BEGUN if self._job is None else RELEASED)
            left = min(self._timeout_end, silence_end, now + self._requests.lease) - now
            # The upload of a result outlasts the lease, because `_send` can get a new one.
            events = [one for one in events if one is not renewing or not renewing.done()]
            await asyncio.wait(events, timeout=left, return_when=asyncio.FIRST_COMPLETED)
        return self._verdict or self._ended.result()

    def _too_late(self, kind: str, details: Any) -> Outcome:
        what, ms = (
            ("took", self._wire["TimeoutMs"]) if kind == "step" else ("was silent for", self._wire["HeartbeatMs"])
        )
        message = f"{self._task.activity} {what} longer than {ms} ms"
        log.warning("Attempt %d of %s failed: %s", self._task.attempt, self._task.id, message)
        return failed("timeout", message, {"Kind": kind, "Details": details})

    async def _renew(self) -> str:
        """Returns why the lease is lost."""
        every = min(RENEW_EVERY, self._requests.lease / 4, self._silence_max / 4)
        while True:
            if await self._until_begin_is_due(every / 2):
                await asyncio.sleep(BEGIN_PAUSE)
                with suppress(SlctError):
                    await self._send_heartbeat(self._lease_end - time.monotonic())
                continue
            if self._needs_loop and self._progress.is_stalled:
                if self._progress.is_over_limit or time.monotonic() >= self._lease_end:
                    return "the event loop is blocked"
                continue
            if self._transfer is not None:
                self._beat(None)
            if self._last_beat is self._sent_beat:
                # The lease ends with the limit for heartbeats, so one that comes late must not wait for the next turn.
                self._has_beaten.clear()
                with suppress(asyncio.TimeoutError):
                    await asyncio.wait_for(self._has_beaten.wait(), every / 2)
            try:
                await self._send_heartbeat(self._lease_end - time.monotonic())
            except SlctError as error:
                if error.code in _LOST or time.monotonic() >= self._lease_end:
                    return error.message

    async def _until_begin_is_due(self, timeout: float) -> bool:
        """Waits for `timeout`. Returns True earlier, and once, if a rate must learn that the function has begun."""
        if self._is_begin_told:
            await asyncio.sleep(timeout)
            return False
        with suppress(asyncio.TimeoutError):
            await asyncio.wait_for(self._has_begun.wait(), timeout)
        self._is_begin_told = self._has_begun.is_set()
        return self._is_begin_told

    async def _send_heartbeat(self, retry_for: float) -> None:
        beat = self._last_beat
        body: dict[str, Any] = {"For": self._requests.lease, "KeepAlive": beat is self._sent_beat}
        if self._wire.get("AwaitsBegin") and not self._has_begun.is_set():
            body["Begun"] = False
        if beat is not self._sent_beat and beat[1] is not None and not self._is_refused:
            body["Details"] = self._codecs.encode(beat[1])
        try:
            response = await self._transport.send(
                self._requests.about(self._wire | {"Lock": self.lock}, "heartbeat", body, max(1, retry_for))
            )
        except SlctError as error:
            if error.status in (400, 413) and "Details" in body:
                self._is_refused = True
                log.error("The heartbeats of %s go on without details: %s", self._task.id, error)
            raise
        self._sent_beat = beat
        self._lease_end = time.monotonic() + response.body["LeaseMs"] / 1000
        if response.body["Cancelled"] and self._verdict is None:
            log.info("Task %s is cancelled", self._task.id)
            self._verdict = failed("cancelled", f"{self._task.activity} was cancelled", is_final=True)
            self._cancel()

    async def _report(self, outcome: Outcome) -> bool:
        if outcome.action != "complete" and self._last_beat is not self._sent_beat:
            # The next attempt continues from the last heartbeat.
            with suppress(SlctError):
                await self._send_heartbeat(REPORT_MIN)
        try:
            try:
                await self._send(outcome)
            except SlctError as error:
                if error.status not in (400, 413) or outcome.action == "release":
                    raise
                refusal = without_store(self._large, error) if self._large and error.status == 413 else error
                log.error("The service refuses the outcome of %s: %s", self._task.id, refusal)
                await self._send(
                    self._lost(refusal) if "Output" in outcome.body else _without_details(outcome, refusal)
                )
        except SlctError as error:
            log.warning("The outcome of %s is not stored: %s", self._task.id, error)
            return False
        return True

    async def _send(self, outcome: Outcome) -> None:
        """Keeps trying after each error that may pass, because another attempt would repeat the effect."""
        pause = PAUSE_FIRST
        while True:
            try:
                return await self._send_with_lock(outcome)
            except SlctError as error:
                if outcome.action == "release" or error.status in _FINAL:
                    raise
                level = logging.WARNING if pause == PAUSE_FIRST else logging.DEBUG
                log.log(level, "The worker keeps the outcome of %s, and tries again: %s", self._task.id, error)
            await asyncio.sleep(pause)
            pause = min(2 * pause, PAUSE_MAX)

    async def _send_with_lock(self, outcome: Outcome) -> None:
        """A result can end its task under a new lease, unless another worker has the task, or its time is over."""
        try:
            await self._send_once(outcome)
            return
        except SlctError as error:
            is_over = error.details.get("reason") in ("stale", "expired")
            if not is_over or outcome.action != "complete" or time.monotonic() >= self._timeout_end:
                raise
        state = (await self._transport.send(self._requests.lock(self._wire))).body
        # A restart or a repair asks for new work under the same ID.
        data, polled_at = state["Data"], self._wire["LockUntil"] - self._wire["LeaseMs"]
        if state["CreatedAt"] > polled_at or "result" in data or "retried" in data:
            await self._transport.send(self._requests.unlock(state))
            raise SlctError("lock_error", "The task has changed since the lease has ended", 409)
        self.lock = state["Lock"]
        await self._send_once(outcome)

    async def _send_once(self, outcome: Outcome) -> None:
        retry_for = max(REPORT_MIN, self._lease_end - time.monotonic())
        body = outcome.body
        if "Error" in body:
            body = {**body, "Error": self._codecs.encode_error(body["Error"])}
        response = await self._transport.send(
            self._requests.about(self._wire | {"Lock": self.lock}, outcome.action, body, retry_for)
        )
        self.stored = outcome.action, response.body["Status"]


def _without_details(refused: Outcome, refusal: SlctError) -> Outcome:
    error = refused.body["Error"]
    message = f"{error['Message']} (its details are left out: {refusal.message})"
    trace = {field: error[field] for field in ("Class", "Frames") if field in error}
    return failed(error["Code"], message, is_final=refused.body["Final"], trace=trace)
