"""The attempts of a worker. They outlast a session, so that no step runs twice when a host is lost.

It runs in the I/O thread. Only `heartbeat` and `publish` are called by the threads of steps.
"""

import asyncio
import functools
import threading
from collections import deque
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from contextlib import suppress
from typing import Any, NamedTuple, Protocol

from ..._errors import SlctError
from ..._values.codecs import Codecs
from ..._values.decode import shown
from ..._values.forms import stored_json, to_json
from ..._values.large import Large, size_text, without_store, write_lost
from ..._worker.transfers import Transfers, is_lasting
from ..replay.executions import ENVELOPE_BYTES
from ..session.coding import decode_if_possible, encode_outcome
from ..session.mailbox import Mailbox
from ..session.session import Session
from ..session.wire import Wire
from .context import StepContext

# In seconds. An attempt that no host asks for is stopped so long after the end of its session, and forgotten so long
# after the next one has opened.
UNCLAIMED_MAX = 30
KEPT_MAX = 600
HEARTBEAT_EVERY = 0.05
# An attempt keeps this many published bytes for the next host. With more, it fails if its host is lost.
REPUBLISH_BYTES_MAX = 2 * 1024 * 1024
# After this many bytes, a source waits until they are stored.
UNCONFIRMED_BYTES_MAX = 128 * 1024

CANCELLED: Wire = {"Error": {"Message": "The attempt was cancelled", "Code": "cancelled"}}
_STREAM_LOST = {
    "Error": {
        "Message": f"The host was lost after the attempt had published more than {REPUBLISH_BYTES_MAX} bytes",
        "Code": "attempt_lost",
    }
}


class Attempt:
    def __init__(self, message: Wire, work: "Work", session: Session, io: Mailbox, codecs: Codecs) -> None:
        self.id: str = message["ID"]
        self._codecs = codecs
        last_details = shown(decode_if_possible(codecs, message["LastDetails"])) if "LastDetails" in message else None
        self.step = StepContext(work.run_id, message["Key"], message["Attempt"], last_details, self, work.headers)
        self.outcome: Wire | None = None
        self.timers: list[asyncio.TimerHandle] = []
        self._io = io
        self._session: Session | None = session
        self._n: int = message["N"]
        self._bytes_max = session.bytes_max - ENVELOPE_BYTES
        # It becomes None when the values exceed `REPUBLISH_BYTES_MAX`.
        self._published: list[bytes] | None = []
        self._published_bytes = 0
        # For each `Confirm` that the host has not answered, it has the sources that wait.
        self._confirms: deque[list[Future[None]]] = deque()
        self._lock = threading.Lock()
        self._unconfirmed_bytes = 0
        self._details = b""
        self._has_beaten = False
        self.has_returned = False
        self.is_queued = False
        """It waits for a thread or a slot."""

    def heartbeat(self, details: Any) -> None:
        if details is not None:
            self._details = b"," + self._fields(
                {"Value": self._codecs.encode(details)}, "The details of a heartbeat have"
            )
        if not self._has_beaten:
            self._has_beaten = True
            self._io.post(self._io.loop.call_later, HEARTBEAT_EVERY, self._send_heartbeat)

    def publish(self, stream: str, value: Any, *, with_result: bool = False) -> Future[None] | None:
        fields = b"," + self._fields({"Stream": stream, "Value": self._codecs.encode(value)}, "A published value has")
        if with_result:
            fields += b',"WithResult":true'
        stored: Future[None] | None = None
        with self._lock:
            self._unconfirmed_bytes += len(fields)
            if self._unconfirmed_bytes >= UNCONFIRMED_BYTES_MAX:
                self._unconfirmed_bytes, stored = 0, Future()
                stored.set_running_or_notify_cancel()
            self._io.post(self._publish, fields, stored)
        return stored

    def on_queue(self, is_queued: bool) -> None:
        if is_queued != self.is_queued:
            self.is_queued = is_queued
            self._send(b"heartbeat", b',"Queued":true' if is_queued else b',"Queued":false')

    def on_begin(self) -> None:
        self._send(b"heartbeat", b',"Begun":true')

    async def upload(self, outcome: Wire, transfers: Transfers) -> Wire:
        """The outcome with JSON for its large value. The limits of the step do not count this time."""
        large: Large = outcome["Value"]
        self.has_returned = True
        self._send(b"returned", b"")
        try:
            written = {**outcome, "Value": await transfers.put(large, lambda: self.step.cancelled, is_result=True)}
        except SlctError as error:
            return self._lost(error) if is_lasting(error) and error.status != 403 else CANCELLED
        if len(to_json(written)) <= self._bytes_max:
            return written
        return self._lost(without_store(large, SlctError("too_large", f"the limit is {size_text(self._bytes_max)}")))

    def end(self, outcome: Wire) -> None:
        if self.outcome is None:
            self._send_heartbeat()
            self.outcome = outcome
            self._send_outcome(outcome)
        self.release_sources()

    def detach(self) -> None:
        self._session = None

    def attach(self, session: Session, n: int) -> bool:
        """Tells the next host all that has happened. Returns false if it cannot, and so has failed the attempt."""
        self._session, self._n = session, n
        waiting = [one for sources in self._confirms for one in sources]
        self._confirms = deque([waiting] if waiting else [])
        if self._published is None:
            self.outcome = _STREAM_LOST
        for number, fields in enumerate(published := self._published or [], 1):
            self._send(b"publish", fields + b',"Confirm":true' if waiting and number == len(published) else fields)
        if self._details:
            self._send(b"heartbeat", self._details)
        if self.outcome is not None:
            self._send_outcome(self.outcome)
        elif self.has_returned:
            self._send(b"returned", b"")
        elif self.is_queued:
            self._send(b"heartbeat", b',"Queued":true')
        return self._published is not None

    def on_stored(self) -> None:
        for source in self._confirms.popleft() if self._confirms else ():
            source.set_result(None)

    def release_sources(self) -> None:
        while self._confirms:
            self.on_stored()

    def _lost(self, error: SlctError) -> Wire:
        return {"Value": self._codecs.encode(write_lost(error.message))}

    def _fields(self, fields: Wire, subject: str) -> bytes:
        written = stored_json(fields)[1:-1]
        if len(written) > self._bytes_max:
            raise SlctError("too_large", f"{subject} {len(written)} bytes, and the limit is {self._bytes_max}")
        return written

    def _send(self, kind: bytes, fields: bytes) -> None:
        if self._session is not None:
            self._session.send(b'{"Is":"%b","N":%d%b}' % (kind, self._n, fields))

    def _send_heartbeat(self) -> None:
        if self._has_beaten and self.outcome is None:
            self._has_beaten = False
            self._send(b"heartbeat", self._details)

    def _publish(self, fields: bytes, stored: Future[None] | None) -> None:
        if self.outcome is None:
            self._published_bytes += len(fields)
            if self._published_bytes > REPUBLISH_BYTES_MAX:
                self._published = None
            if self._published is not None:
                self._published.append(fields)
            self._send(b"publish", fields if stored is None else fields + b',"Confirm":true')
        if stored is not None:
            self._confirms.append([stored])
            if self.outcome is not None or self.step.cancelled:
                self.release_sources()

    def _send_outcome(self, outcome: Wire) -> None:
        try:
            fields = self._fields(outcome, "The error of the step has" if "Error" in outcome else "The result has")
        except SlctError as error:
            problem = {"Message": f"{error.message}. Pass a reference to large data", "Code": error.code}
            fields = to_json(outcome | {"Error": problem} if "Error" in outcome else self._lost(error))[1:-1]
        self._send(b"ended", fields and b"," + fields)


class Work(NamedTuple):
    """The function that an attempt runs."""

    run_id: str
    headers: Mapping[str, str]
    start: Callable[[Attempt, Callable[[Wire], object]], None]
    """The second argument gets the fields of `ended`."""


class AttemptRunner(Protocol):
    def stop(self) -> None: ...
    def cancel(self, attempt: Attempt) -> None: ...
    def waits_for_loop(self, attempt: Attempt) -> bool: ...


class Attempts:
    def __init__(self, runner: AttemptRunner, io: Mailbox, transfers: Transfers) -> None:
        self.unclaimed_max: float = UNCLAIMED_MAX
        self._transfers = transfers
        self._uploads: set[asyncio.Task[None]] = set()
        self.runner = runner
        self._io = io
        # The attempts of this session have `N` as their key, and those of earlier sessions have `ID`.
        self._asked: dict[int, Attempt] = {}
        self._unclaimed: dict[str, Attempt] = {}
        self._running = 0
        self._is_idle = asyncio.Event()

    @property
    def is_empty(self) -> bool:
        return not (self._asked or self._unclaimed)

    @property
    def has_outcomes(self) -> bool:
        """Whether a function has ended, and the host has not stored that yet."""
        return any(one.outcome is not None or one.has_returned for one in self._asked.values())

    @property
    def ids(self) -> list[str]:
        return list(self._unclaimed)

    def begin(self, message: Wire, session: Session, find: Callable[[Wire], Work | None]) -> None:
        n = message["N"]
        if (attempt := self._unclaimed.pop(message["ID"], None)) is not None:
            self._asked[n] = attempt
            while attempt.timers:
                attempt.timers.pop().cancel()
            if not attempt.attach(session, n):
                self._cancel(attempt)
        elif (work := find(message)) is not None:
            attempt = self._asked[n] = Attempt(message, work, session, self._io, self._transfers.codecs)
            self._running += 1
            work.start(attempt, functools.partial(self._on_end, attempt))
        else:
            # Its iteration or its execution has ended in the meantime.
            session.send(to_json({"Is": "ended", "N": n, **CANCELLED}))

    def drop_unbegun(self) -> None:
        """Forgets the attempts that wait for a blocked event loop. Another worker may have run them when it moves."""
        for n, attempt in list(self._asked.items()):
            if self.runner.waits_for_loop(attempt):
                self._cancel(attempt)
                del self._asked[n]

    def take(self, message: Wire) -> None:
        """Takes `abort`, `stored` or `saved`."""
        if (attempt := self._asked.get(message["N"])) is None:
            return
        if message["Is"] == "stored":
            attempt.on_stored()
        elif message["Is"] == "abort":
            self._cancel(attempt)
        else:
            del self._asked[message["N"]]
            if attempt.outcome is None:
                self._cancel(attempt)

    def detach_all(self) -> None:
        """The session has ended."""
        for attempt in self._asked.values():
            attempt.detach()
            if (earlier := self._unclaimed.get(attempt.id)) is not None:
                self._cancel(earlier)
            self._unclaimed[attempt.id] = attempt
            attempt.timers = [self._io.loop.call_later(self.unclaimed_max, self._cancel_function, attempt)]
        self._asked.clear()

    def on_open(self) -> None:
        """A host can ask for the attempts from now on."""
        for attempt in self._unclaimed.values():
            if len(attempt.timers) == 1:
                attempt.timers.append(self._io.loop.call_later(KEPT_MAX, self._forget, attempt))

    def cancel_all(self) -> None:
        for attempt in self._unclaimed.values():
            self._cancel(attempt)
            while attempt.timers:
                attempt.timers.pop().cancel()

    async def until_ended(self, timeout: float) -> None:
        self._is_idle.clear()
        if self._running:
            with suppress(asyncio.TimeoutError):
                await asyncio.wait_for(self._is_idle.wait(), timeout)

    def _on_end(self, attempt: Attempt, outcome: Wire) -> None:
        outcome = encode_outcome(self._transfers.codecs, outcome)
        if isinstance(outcome.get("Value"), Large):
            upload = asyncio.create_task(self._upload(attempt, outcome))
            self._uploads.add(upload)
            upload.add_done_callback(self._uploads.discard)
        else:
            self._end(attempt, outcome)

    async def _upload(self, attempt: Attempt, outcome: Wire) -> None:
        self._end(attempt, await attempt.upload(outcome, self._transfers))

    def _end(self, attempt: Attempt, outcome: Wire) -> None:
        attempt.end(outcome)
        self._running -= 1
        if not self._running:
            self._is_idle.set()

    def _cancel(self, attempt: Attempt) -> None:
        self.runner.cancel(attempt)
        attempt.release_sources()

    def _cancel_function(self, attempt: Attempt) -> None:
        """The upload of a result continues."""
        if not attempt.has_returned:
            self._cancel(attempt)

    def _forget(self, attempt: Attempt) -> None:
        self._cancel(attempt)
        if self._unclaimed.get(attempt.id) is attempt:
            del self._unclaimed[attempt.id]
