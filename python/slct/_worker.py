"""`Worker`: the activities of a program, and how it starts and stops serving them."""

import asyncio
import logging
import os
import re
import secrets
import signal
import socket
import threading
from collections.abc import Callable, Sequence
from typing import Any, TypeVar

from . import _background, _gevent
from ._activity import Activity, Runner
from ._client import AsyncClient, Client
from ._encode import encode
from ._errors import SlctError
from ._forks import handling
from ._pulse import SILENCE_MAX, send_pulses
from ._queues import Requests, write_serves
from ._request import Duration, check_type, seconds
from ._session import Session
from ._threads import DaemonExecutor

F = TypeVar("F", bound=Callable[..., Any])

log = logging.getLogger("slct.worker")

LEASE = 30
LEASE_MAX = 3600


class Worker:
    """Executes the activities that workflows call."""

    def __init__(
        self,
        client: Client | AsyncClient,
        *,
        concurrency: int = 8,
        grace: Duration = 10,
        lease: Duration | None = None,
        name: str | None = None,
    ) -> None:
        """Makes no request yet.

        Args:
            client: Gives the endpoints, the token and the namespace.
            concurrency: How many functions run at once, over all queues.
            grace: How long the functions may go on after a stop.
            lease: How long a silent worker keeps its tasks, 1 to 3,600 s. By default it sends pulses, and loses its
                tasks 3.5 s after the last one. Set this if a function holds the interpreter lock for seconds.
            name: Shown in timelines, with a random part. Default: the host and the process ID.
        """
        if not isinstance(concurrency, int) or concurrency < 1:
            raise SlctError("bad_request", f"concurrency must be a whole number from 1: {concurrency!r}")
        if lease is not None and not 1 <= seconds(lease) <= LEASE_MAX:
            raise SlctError("bad_request", f"lease must be 1 to {LEASE_MAX} seconds: {lease!r}")
        if name is not None and not re.fullmatch("[!-~]{1,119}", name):
            raise SlctError("bad_request", f"name must be 1 to 119 ASCII characters, without spaces: {name!r}")
        self._client = client
        self._concurrency = concurrency
        self._grace = seconds(grace)
        self._lease = None if lease is None else seconds(lease)
        self._name = name
        self._queues: dict[str, dict[str, Activity]] = {}
        self._session: Session | None = None
        self._is_stopped = False

    def activity(self, queue: str, name: str | None = None) -> Callable[[F], F]:
        """Registers a `def` or an `async def`, by default under its own name.

        It may take the input, which is converted by its type hint, and a `Task`. If it raises `Failure`, the task
        fails. After any other exception the caller's retry policy applies.
        """
        check_type(queue, "queue")

        def register(function: F) -> F:
            key = encode(function.__name__ if name is None else name, "the name of an activity")
            known = self._queues.get(queue, {})
            if self._session is not None:
                raise RuntimeError("Register all activities before the worker runs")
            if not key or key in known:
                raise SlctError("bad_request", f"Each activity of queue {queue} needs a name of its own: {key!r}")
            write_serves([*known, key])
            self._queues[queue] = {**known, key: Activity(function)}
            return function

        return register

    def run(self, *, stop_on: Sequence[signal.Signals] = (signal.SIGTERM, signal.SIGINT)) -> None:
        """Blocks until the worker has stopped. Signals count only in the main thread, and a second one ends the grace.

        Raises SlctError if the service refuses the first poll, as for a wrong token. It outlasts any outage.
        """
        try:
            asyncio.get_running_loop()
        except RuntimeError:
            pass
        else:
            raise RuntimeError("An event loop runs in this thread: use `await worker.run_async()`")
        # This comes first, or a child of `fork` would get the handler that `asyncio.run` sets for SIGINT.
        with handling(stop_on, self._on_signal):
            asyncio.run(self._run_in_own_loop())

    async def run_async(self, *, stop_on: Sequence[signal.Signals] = ()) -> None:
        """As `run`, with the coroutines of activities in this event loop.

        Cancelling it stops the worker gently, and a second cancellation ends the grace. If the program cancels all its
        tasks, as `asyncio.run` does at its end, the tasks of coroutines are released to other workers at once.
        """
        if _gevent.is_active():
            raise RuntimeError("A worker needs real threads. Run it in a process that gevent has not patched")
        if self._session is not None or not self._queues:
            raise RuntimeError("A worker runs only once" if self._queues else "The worker has no activities")
        for activities in self._queues.values():
            for activity in activities.values():
                activity.resolve_hints()
        transport, runner = self._client._transport, Runner(asyncio.get_running_loop())
        host = re.sub("[^!-~]", "_", socket.gethostname())[:100]
        name = f"{self._name or f'{host}:{os.getpid()}'}#{secrets.token_hex(4)}"
        requests = Requests(self._client._namespace, name, self._lease or LEASE)
        session = self._session = Session(self._queues, requests, transport, runner, self._concurrency)
        if self._is_stopped:
            return
        ended = threading.Event()
        if self._lease is None:
            threading.Thread(target=send_pulses, args=(transport, name, ended), name="slct-pulse", daemon=True).start()
        try:
            with handling(stop_on, self._on_signal):
                log.info("Worker %s serves %s", name, ", ".join(self._queues))
                running = _background.submit(session.run(grace=self._grace, silence_max=self._lease or SILENCE_MAX))
                await self._until_stopped(asyncio.wrap_future(running))
        finally:
            ended.set()
            runner.close()

    def stop(self, *, at_once: bool = False) -> None:
        """Begins the stop from any thread: no new tasks, and the grace for running ones. `at_once` ends the grace."""
        self._is_stopped = True
        if (session := self._session) is not None:
            _background.loop().call_soon_threadsafe(lambda: session.stop(at_once=at_once))

    async def _run_in_own_loop(self) -> None:
        asyncio.get_running_loop().set_default_executor(DaemonExecutor())
        await self.run_async()

    def _on_signal(self) -> None:
        self.stop(at_once=self._is_stopped)

    async def _until_stopped(self, running: "asyncio.Future[None]") -> None:
        try:
            await asyncio.shield(running)
        except asyncio.CancelledError:
            self.stop()
            try:
                await asyncio.shield(running)
            except asyncio.CancelledError:
                self.stop(at_once=True)
                await asyncio.shield(running)
            raise
