"""The workflows of a worker from its start to its stop: one session after another. It runs in `_background`.

Workflow code and the coroutines of steps run in the event loop of the program. blockage.py has what follows if that
is blocked.
"""

import asyncio
import decimal
import functools
import logging
import random
import time
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from .._errors import SlctError
from .._forms import to_json
from .._interceptors import Hooks
from .._metrics import Metrics
from .._progress import Progress
from .._runner import Runner
from .._settings import Settings
from .._transfers import Transfers
from .attempts import Attempts
from .blockage import leave_when_blocked
from .coding import decode_if_possible, encode_declaration
from .definitions import Definitions
from .exchange import Exchange
from .executions import Executions
from .guard import GuardMode
from .reports import KINDS, Reports
from .session import Session
from .step_definitions import Definition
from .step_runner import StepRunner
from .thread_queue import ThreadQueue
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
# The default of the host.
RUNS = 100

_MISCONFIGURED = (400, 401, 403)


def is_refusal(error: SlctError) -> bool:
    return error.status in _MISCONFIGURED and error.code not in ("bad_answer", "unreachable")


@dataclass(frozen=True)
class Setup:
    definitions: Definitions
    # Its endpoints are the hosts.
    settings: Settings
    # These fields are added to the first request.
    options: Wire
    fakes: Mapping[Definition, Callable[..., Any]]
    guard: GuardMode
    hooks: Hooks
    metrics: Metrics | None
    threads: int


class Service:
    """Make it in the event loop of the program."""

    def __init__(
        self, setup: Setup, worker: str, grace: float, transfers: Transfers, runner: Runner, progress: Progress
    ) -> None:
        self._progress = progress
        self._setup = setup
        self._transfers = transfers
        self._worker = worker
        self._grace = min(grace, GRACE_MAX)
        self._program = runner.program
        self._io = runner.io
        self._reports = Reports(setup.definitions, setup.hooks, setup.metrics, self._program)
        declared = encode_declaration(transfers.codecs, setup.definitions.declare())
        self._declaration = declared | setup.options | self._reports.declare()
        threads = ThreadQueue(shared=setup.threads, runs=setup.options.get("Concurrency", RUNS))
        self._runner = StepRunner(runner, threads, setup.fakes, setup.hooks.step)
        self._decimal_context = decimal.getcontext().copy()
        self._attempts = Attempts(self._runner, self._io, transfers)
        self._session: Session | None = None
        self._executions: Executions | None = None
        self._has_opened = False
        self._has_warned = False
        self._grace_end: float | None = None
        self._is_over = asyncio.Event()
        self.has_tried: Future[None] = Future()
        """The future is done when the first session is open, or when each host has failed once."""
        self.has_tried.set_running_or_notify_cancel()

    def stop(self, *, at_once: bool) -> None:
        if self._grace_end is None or at_once:
            grace = 0 if at_once else self._grace
            self._grace_end = time.monotonic() + grace
            if grace > 0:
                self._runner.stop()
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
        hosts = self._setup.settings.endpoints
        first, failures, pause = random.randrange(len(hosts)), 0, PAUSE_FIRST
        while True:
            session, began = Session(hosts[first % len(hosts)], self._setup.settings, self._worker), time.monotonic()
            error = await self._hold(session)
            is_blocked = self._progress.is_stalled
            await self._detach()
            if session.has_old_token and error.code != "stopped":
                continue
            if is_refusal(error) and not self._has_opened:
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

    async def _hold(self, session: Session) -> SlctError:
        resumed = {"Resumed": True, "Attempts": self._attempts.ids} if self._has_opened else {}
        self._session = session

        def deliver(message: Wire) -> None:
            self._program.post_soon(self._in_program, exchange, self._executions, message)

        exchange = Exchange(self._transfers, deliver, session.send)
        take = functools.partial(self._take, session, exchange)
        leave = functools.partial(leave_when_blocked, session, self._progress, self._running_turns)
        try:
            return await session.run(self._declaration | resumed, take, leave)
        finally:
            exchange.close()
            self._reports.closed(has_failed=self._grace_end is None)
            if self._executions is not None:
                self._program.post(self._executions.forget_all)
            self._session = self._executions = None

    async def _detach(self) -> None:
        """A blocked worker opens no session, so the time in which a host must ask for its attempts begins later."""
        if self._progress.is_stalled:
            self._attempts.drop_unbegun()
            await self._progress.until_moving()
        self._attempts.detach_all()

    def _running_turns(self) -> int | None:
        return None if self._executions is None else self._executions.running

    def _take(self, session: Session, exchange: Exchange, message: Wire) -> None:
        kind, executions = message["Is"], self._executions
        if kind == "session":
            self._on_open(session)
        elif executions is None:
            return
        elif kind in ("turns", "forget", "fields"):
            exchange.take(message)
        elif kind == "attempt":
            self._attempts.begin(message, session, executions.step)
        elif kind in ("abort", "stored", "saved"):
            self._attempts.take(message)
        elif kind in KINDS:
            self._reports.take(decode_if_possible(self._transfers.codecs, message) or message)

    def _in_program(self, exchange: Exchange, executions: Executions, message: Wire) -> None:
        self._progress.note()
        if executions is self._executions:
            for answer in executions.take(message, self._progress.note):
                self._io.post_soon(exchange.answer, answer)

    def _on_open(self, session: Session) -> None:
        self._executions = Executions(
            self._setup.definitions,
            session.bytes_max,
            self._setup.guard,
            self._reports.interception,
            self._transfers.codecs,
            self._decimal_context,
        )
        # On a busy machine, one turn that starts thousands of steps can take longer than a block may last.
        self._progress.probe = self._executions.count_commands
        self._has_opened = True
        log.log(logging.INFO if self._has_warned else logging.DEBUG, "Workflows run with %s", session.endpoint)
        self._note_tried()
        if self._grace_end is not None:
            self._send_stop(session)

    def _note_tried(self) -> None:
        if not self.has_tried.done():
            self.has_tried.set_result(None)

    def _send_stop(self, session: Session) -> None:
        left = max(0, (self._grace_end or 0) - time.monotonic())
        session.send(to_json({"Is": "stop", "Grace": round(left * 1000)}))

    def _log(self, error: SlctError) -> None:
        level = logging.DEBUG if self._has_warned else logging.WARNING
        log.log(level, "The worker has no host for its workflows, and keeps trying: %s", error)
        self._has_warned = True
