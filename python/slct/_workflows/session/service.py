"""The workflows or the activities of a worker, from its start to its stop: one session after another.

It runs in the I/O thread.
"""

import asyncio
import functools
import logging
import random
import time
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import dataclass

from ..._errors import SlctError
from ..._http.settings import Settings
from ..._http.token_file import TokenFile
from ..._interceptors import Hooks
from ..._worker.metrics import Metrics
from ..._worker.progress import Progress
from ..._worker.runner import Runner
from ..._worker.transfers import Transfers
from ..steps.attempts import AttemptRunner, Attempts, Work
from .coding import decode_if_possible
from .reports import KINDS, Reports
from .session import Session
from .wire import Wire

log = logging.getLogger("slct.worker")

# In seconds: the pause after all hosts have failed, and how long a session must last to count as a success.
PAUSE_FIRST = 0.05
PAUSE_MAX = 2.0
STEADY_AFTER = 2.0
# After the grace, the host has the first time to release the runs. Then steps have the second time to notice their
# cancellation.
RELEASES_MAX = 3.0
CLEANUP_MAX = 1.0
GRACE_MAX = 24 * 86400

_MISCONFIGURED = (400, 401, 403)


def is_refusal(error: SlctError) -> bool:
    return error.status in _MISCONFIGURED and error.code not in ("bad_answer", "unreachable")


@dataclass(frozen=True)
class Surroundings:
    """What the workflows and the activities of a worker share."""

    # Its endpoints are the hosts.
    settings: Settings
    # These fields are added to the first request.
    options: Wire
    grace: float
    hooks: Hooks
    metrics: Metrics | None
    transfers: Transfers
    runner: Runner
    progress: Progress


class Service(ABC):
    what: str
    """Names the work in the log."""

    def __init__(
        self, worker: str, surroundings: Surroundings, declaration: Wire, runner: AttemptRunner, workflows: set[str]
    ) -> None:
        self.worker = worker
        self._settings = surroundings.settings
        self._progress = surroundings.progress
        self._transfers = surroundings.transfers
        self._grace = min(surroundings.grace, GRACE_MAX)
        self._io = surroundings.runner.io
        self._reports = Reports(workflows, surroundings.hooks, surroundings.metrics, surroundings.runner.program)
        self._declaration = declaration | surroundings.options | self._reports.declare()
        self._attempts = Attempts(runner, self._io, self._transfers)
        self._session: Session | None = None
        self._has_opened = False
        self._has_warned = False
        self._grace_end: float | None = None
        self._is_over = asyncio.Event()
        self.has_tried: Future[None] = Future()
        """The future is done when the first session is open, or when each host has failed once."""
        self.has_tried.set_running_or_notify_cancel()

    @property
    def has_work(self) -> bool:
        return not self._attempts.is_empty

    def stop(self, *, at_once: bool) -> None:
        if self._grace_end is None or at_once:
            grace = 0 if at_once else self._grace
            self._grace_end = time.monotonic() + grace
            if grace > 0:
                self._attempts.runner.stop()
            self._io.loop.call_later(grace + RELEASES_MAX, self._is_over.set)
            if self._session is not None and self._session.has_opened:
                self._send_stop(self._session)
            elif at_once or self._attempts.is_empty:
                self._is_over.set()

    async def run(self) -> None:
        """Raises SlctError if a host refuses the first session."""
        serving, waiting = asyncio.create_task(self._serve()), asyncio.create_task(self._is_over.wait())
        await asyncio.wait([serving, waiting], return_when=asyncio.FIRST_COMPLETED)
        serving.cancel()
        waiting.cancel()
        try:
            with suppress(asyncio.CancelledError):
                await serving
        finally:
            self._attempts.detach_all()
            self._attempts.cancel_all()
            await self._attempts.until_ended(CLEANUP_MAX)

    async def _serve(self) -> None:
        hosts = self._settings.endpoints
        first, failures, pause = random.randrange(len(hosts)), 0, PAUSE_FIRST
        while True:
            session, began = Session(hosts[first % len(hosts)], self._settings, self.worker), time.monotonic()
            error = await self._hold(session)
            is_blocked = self._progress.is_stalled or error.code == "blocked"
            await self._detach()
            if error.code == "unauthorized" and isinstance(token := self._settings.token, TokenFile):
                token.read_again()
            if session.has_old_token and error.code != "stopped":
                continue
            if (is_refusal(error) or error.code == "node_too_old") and not self._has_opened:
                raise error
            # Only a host can store what the attempts have done, so a worker that stops looks for one until its end.
            if self._grace_end is not None and (error.code == "stopped" or not self._attempts.ids):
                return
            if session.has_opened and time.monotonic() - began >= STEADY_AFTER:
                failures, pause, self._has_warned = 0, PAUSE_FIRST, False
            elif session.is_cut:
                # The worker's runs wait for the next host, and no host has turned the worker away.
                pause = PAUSE_FIRST
            first, failures = first + 1, failures + 1
            # A node that has just started, such as an embedded one, needs a moment to become ready.
            is_starting = error.code == "no_leader" and not self._has_opened and pause < PAUSE_MAX
            if not (is_blocked or is_starting):
                self._log(error)
            if failures % len(hosts) == 0:
                self._note_tried()
                await asyncio.sleep(pause * random.uniform(0.5, 1))
                pause = min(2 * pause, PAUSE_MAX)

    @abstractmethod
    async def _hold(self, session: Session) -> SlctError:
        """Calls `_run`, and returns why the session has ended."""

    @abstractmethod
    def _find(self, message: Wire) -> Work | None:
        """Returns the function that the host asks for in its message `attempt`."""

    async def _run(
        self, session: Session, take: Callable[[Wire], object], leave: Callable[[], Awaitable[None]]
    ) -> SlctError:
        """`take` sees each message first. The worker leaves the session if `leave` raises an SlctError."""
        resumed = {"Resumed": True, "Attempts": self._attempts.ids} if self._has_opened else {}
        self._session = session
        try:
            return await session.run(self._declaration | resumed, functools.partial(self._take, session, take), leave)
        finally:
            self._reports.closed(has_failed=self._grace_end is None)
            self._session = None

    async def _detach(self) -> None:
        """A blocked worker opens no session, so the time in which a host must ask for its attempts begins later."""
        if self._progress.is_stalled:
            self._attempts.drop_unbegun()
            await self._progress.until_moving()
        self._attempts.detach_all()

    def _take(self, session: Session, take: Callable[[Wire], object], message: Wire) -> None:
        take(message)
        kind = message["Is"]
        if kind == "session":
            self._note_open(session)
        elif kind == "attempt":
            self._attempts.begin(message, session, self._find)
        elif kind in ("abort", "stored", "saved"):
            self._attempts.take(message)
        elif kind in KINDS:
            self._reports.take(decode_if_possible(self._transfers.codecs, message) or message)

    def _note_open(self, session: Session) -> None:
        self._has_opened = True
        self._attempts.on_open()
        level = logging.INFO if self._has_warned else logging.DEBUG
        log.log(level, "%s run with %s", self.what.capitalize(), session.endpoint)
        self._note_tried()
        if self._grace_end is not None:
            self._send_stop(session)

    def _note_tried(self) -> None:
        if not self.has_tried.done():
            self.has_tried.set_result(None)

    def _send_stop(self, session: Session) -> None:
        session.stop(max(0, (self._grace_end or 0) - time.monotonic()))

    def _log(self, error: SlctError) -> None:
        level = logging.DEBUG if self._has_warned else logging.WARNING
        log.log(level, "The worker has no host for its %s, and keeps trying: %s", self.what, error)
        self._has_warned = True
