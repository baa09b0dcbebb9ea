"""What the function of a step knows about its attempt, and can tell from there."""

import asyncio
import re
import threading
import uuid
from collections.abc import Awaitable, Generator, Mapping
from concurrent.futures import Future
from contextvars import ContextVar
from typing import Any, Protocol

from ..._http.request import Duration, milliseconds
from ..._values.encode import encode, encode_with_forms
from ..replay.execution import current
from ..session.wire import Wire

NAME_BYTES_MAX = 256
_NAME = re.compile(r"[^\x00-\x1f\x7f-\x9f\ud800-\udfff]+")

current_attempt: ContextVar["StepContext | None"] = ContextVar("slct.step", default=None)


class Outlet(Protocol):
    """Takes JSON from any thread. `publish` returns a future if the source has to wait."""

    def heartbeat(self, details: Any) -> None: ...
    def publish(self, stream: str, value: Any, *, with_result: bool = False) -> Future[None] | None: ...


class _Room:
    """Unlike a coroutine, it need not be awaited."""

    def __init__(self, stored: Future[None] | None) -> None:
        self._stored = stored

    def __await__(self) -> Generator[Any, None, None]:
        if self._stored is not None:
            yield from asyncio.wrap_future(self._stored).__await__()


class StepContext:
    """One attempt of a step."""

    def __init__(
        self,
        run_id: str,
        idempotency_key: str,
        attempt: int = 1,
        last_details: Any = None,
        outlet: Outlet | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> None:
        self.run_id = run_id
        """The ID of the run, such as `order/17`."""
        self.idempotency_key = idempotency_key
        """The same in all attempts. Pass it to the systems that the step changes."""
        self.attempt = attempt
        """Counts from 1."""
        self.last_details = last_details
        """The details of the last heartbeat of an earlier attempt."""
        self.headers: Mapping[str, str] = dict(headers or {})
        """The headers of the run."""
        self._outlet = outlet
        self._cancelled = threading.Event()
        self._retry_after: int | None = None
        # The attempt counts against the retry policy, although it has called `retry_after`.
        self._counts = False
        self._notes: Wire | None = None

    @property
    def cancelled(self) -> bool:
        """True if the step should end: its task is cancelled, a time limit has passed, or the worker has lost the run.

        A coroutine is also cancelled. Raise an exception then, because a returned value can be stored as the result.
        """
        return self._cancelled.is_set()

    def wait_cancelled(self, timeout: float | None = None) -> bool:
        """Blocks for `timeout` seconds, or until the attempt is cancelled. Returns `cancelled`."""
        return self._cancelled.wait(timeout)

    def heartbeat(self, details: object = None) -> None:
        """Reports that the work continues, and with `details` its progress. It does not block, so call it often."""
        written = encode_with_forms(details, "details")
        if self._outlet is not None:
            self._outlet.heartbeat(written)

    def publish(self, stream: str, value: object) -> Awaitable[None]:
        """Appends a value to a stream of the run.

        After each 128 KiB it blocks a thread until the values are stored, and a coroutine awaits its result instead. An
        attempt that has published more than 2 MiB fails if the worker loses its host, and the retry policy applies.
        """
        check_stream(stream)
        written = encode_with_forms(value, "value")
        stored = None if self._outlet is None else self._outlet.publish(stream, written)
        if stored is not None and asyncio._get_running_loop() is None:
            stored.result()
        return _Room(stored)

    def retry_after(self, pause: Duration) -> None:
        """Sets the pause before the next attempt. Call it before the step raises. That attempt then does not count.

        It also holds the limits of the step: see docs/sdk/limits.md#limit-a-step.
        """
        self._retry_after = milliseconds(pause)

    def _note(self, notes: Wire) -> None:
        """Adds notes for the timeline, such as `{"counts": {"inputTokens": 812, "outputTokens": 40}}`."""
        self._notes = (self._notes or {}) | encode(notes, "notes")


def check_stream(name: object) -> None:
    """The host would refuse a wrong name with a Failure, and so a bug would fail the run."""
    if not isinstance(name, str) or not _NAME.fullmatch(name) or len(name.encode()) > NAME_BYTES_MAX:
        rule = f"A name has 1 to {NAME_BYTES_MAX} bytes, and no control characters"
        raise TypeError(f"publish takes the name of a stream, and then the value. {rule}: {name!r:.80}")


def current_step() -> StepContext:
    """Returns the attempt that runs this code.

    Outside of a worker, it returns a first attempt with a new key, whose heartbeats and published values are dropped.
    """
    if current.get() is not None:
        raise RuntimeError("slct.current_step works in a step. Workflow code has slct.info()")
    return current_attempt.get() or StepContext("", uuid.uuid4().hex)
