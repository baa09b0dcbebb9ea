"""What the function of an activity knows about its task."""

import threading
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from .._http.request import Duration, milliseconds
from .._values.encode import encode_with_forms


@dataclass(frozen=True)
class Task:
    """One attempt of an activity. `Task()` makes one for a test that calls the function itself."""

    id: str = "test/1"
    activity: str = "test"
    attempt: int = 1
    """Counts from 1."""
    idempotency_key: str = "test"
    """The same in all attempts. Pass it to the systems that the activity changes."""
    last_details: Any = None
    """The details of the last heartbeat of an earlier attempt."""
    headers: Mapping[str, str] = field(default_factory=dict, repr=False)
    _never: Sequence[str] = field(default=(), repr=False, compare=False)
    _cancelled: threading.Event = field(default_factory=threading.Event, repr=False, compare=False)
    _on_heartbeat: Callable[[Any], object] | None = field(default=None, repr=False, compare=False)
    _retry_after: int | None = field(default=None, init=False, repr=False, compare=False)

    @property
    def cancelled(self) -> bool:
        """True if the function should end. Its result is then ignored.

        The task was cancelled, a time limit has passed, the lease is lost, or the worker stops. A coroutine is
        cancelled too. A `def` keeps its slot until it returns.
        """
        return self._cancelled.is_set()

    def wait_cancelled(self, timeout: float | None = None) -> bool:
        """Sleeps for `timeout` seconds, or until the task is cancelled. Returns `cancelled`."""
        return self._cancelled.wait(timeout)

    def heartbeat(self, details: object = None) -> None:
        """Reports that the work continues, and with `details` its progress. It does not block, so call it often."""
        wire = encode_with_forms(details, "details")
        if self._on_heartbeat is not None:
            self._on_heartbeat(wire)

    def retry_after(self, pause: Duration) -> None:
        """Sets the pause before the next attempt. Call it before you raise. That attempt then does not count."""
        object.__setattr__(self, "_retry_after", milliseconds(pause))
