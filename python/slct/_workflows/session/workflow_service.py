"""The sessions for the workflows of a worker. It runs in the I/O thread.

Workflow code and the coroutines of steps run in the event loop of the program. If that stays blocked, the worker leaves
its session.
"""

import decimal
import functools
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from ..._errors import SlctError
from ..definitions import Definitions
from ..guard.guard import GuardMode
from ..replay.executions import Executions
from ..steps.attempts import Work
from ..steps.definitions import Definition
from ..steps.runner import StepRunner
from ..steps.thread_queue import ThreadQueue
from .blockage import leave_when_blocked
from .coding import encode_declaration
from .exchange import Exchange
from .service import Service, Surroundings
from .session import Session
from .wire import Wire

# The default of the host.
RUNS = 100


@dataclass(frozen=True)
class Setup:
    definitions: Definitions
    # These fields are added to the first request.
    options: Wire
    fakes: Mapping[Definition, Callable[..., Any]]
    guard: GuardMode
    threads: int


class WorkflowService(Service):
    """Make it in the event loop of the program."""

    what = "workflows"

    def __init__(self, setup: Setup, worker: str, surroundings: Surroundings) -> None:
        codecs, runner = surroundings.transfers.codecs, surroundings.runner
        threads = ThreadQueue(shared=setup.threads, runs=setup.options.get("Concurrency", RUNS))
        self._runner = StepRunner(runner, threads, setup.fakes, surroundings.hooks.step, codecs.writer is not None)
        declaration = encode_declaration(codecs, setup.definitions.declare()) | setup.options
        super().__init__(
            worker, surroundings, declaration, self._runner, {name for name, _ in setup.definitions.workflows}
        )
        self._setup = setup
        self._program = runner.program
        self._decimal_context = decimal.getcontext().copy()
        self._executions: Executions | None = None

    async def _hold(self, session: Session) -> SlctError:
        def deliver(message: Wire) -> None:
            self._program.post_soon(self._in_program, exchange, self._executions, message)

        def take(message: Wire) -> None:
            if message["Is"] == "session":
                self._on_open(session)
            elif message["Is"] in ("turns", "forget", "fields"):
                exchange.take(message)

        exchange = Exchange(self._transfers, deliver, session.send)
        leave = functools.partial(leave_when_blocked, session, self._progress, self._running_turns)
        try:
            return await self._run(session, take, leave)
        finally:
            exchange.close()
            if self._executions is not None:
                self._program.post(self._executions.forget_all)
            self._executions = None

    def _find(self, message: Wire) -> Work | None:
        if self._executions is None or (found := self._executions.step(message["Run"], message["Op"])) is None:
            return None
        info, call = found
        return Work(info.id, info.headers, functools.partial(self._runner.start, call))

    def _running_turns(self) -> int | None:
        return None if self._executions is None else self._executions.running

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
