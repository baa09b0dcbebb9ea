"""`Worker`: the workflows and activities of a program, and how it starts and stops serving them."""

# Without the package `prometheus_client`, its classes are `Any`.
# mypy: disable-error-code="import-not-found"

import asyncio
import functools
import logging
import os
import re
import secrets
import signal
import socket
import threading
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from concurrent.futures import Future
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Any, Literal, TypeVar

from .. import _background, _gevent
from .._client.client import AsyncClient, Client
from .._errors import SlctError
from .._forks import counting, handling, listening
from .._http.request import Duration, check_type, given, milliseconds, seconds
from .._http.settings import read_hosts
from .._interceptors import Hooks, Interceptor, around
from .._values.encode import encode
from .._workflows.definitions import Batch, Debounce, Definitions, Limits, Schedule, Workflow
from .._workflows.session.service import Service, Surroundings
from .._workflows.session.workflow_service import Setup, WorkflowService
from .._workflows.steps.runner import read_fakes
from .activity import Activity
from .activity_limits import ActivityLimits, StoredLimits
from .activity_service import ActivityService
from .heartbeat import HEARTBEAT_EVERY, SILENCE_MAX, send_heartbeats
from .metrics import metrics_in
from .progress import Progress, warn_of_stalls
from .runner import Runner
from .threads import DaemonExecutor
from .transfers import Transfers

if TYPE_CHECKING:
    from prometheus_client import CollectorRegistry

F = TypeVar("F", bound=Callable[..., Any])

log = logging.getLogger("slct.worker")

LEASE_MAX = 3600
# A starting application waits this time for the first session, so that a refusal can end the application.
STARTUP_MAX = 5
SERVES_LENGTH_MAX = 1024
STOP_SIGNALS = signal.SIGTERM, signal.SIGINT


class Worker:
    """Executes workflows, activities, or both.

    After 30 s without a host, it cancels its running steps and activities. For activities, a `lease` replaces that
    time. It refuses to run under gevent. See docs/sdk/workers.md.

    Workflow code, and each step or activity that is an `async def`, share one event loop. So a blocking call in one of
    them stops them all:

    - After 10 s, the worker logs a warning with the blocking frame, and takes no new work until the block ends.
    - After 30 s, other workers take over its runs and tasks. If workflow code blocks, that run is paused with the line.
    - A `lease` above 30 s replaces the 30 s, and a third of it replaces the 10 s.
    """

    _watches_loop = True

    def __init__(
        self,
        client: Client | AsyncClient,
        *,
        workflows: Sequence[Workflow[Any, Any]] = (),
        schedules: Sequence[Schedule] = (),
        batches: Sequence[Batch | Debounce] = (),
        steps: Mapping[Any, Callable[..., Any]] | None = None,
        hosts: str | Sequence[str] | None = None,
        runs: int | None = None,
        cached: int | None = None,
        concurrency: int = 8,
        threads: int = 100,
        grace: Duration = 10,
        lease: Duration | None = None,
        name: str | None = None,
        guard: Literal["pause", "off"] | None = None,
        scheduler: bool = False,
        interceptors: Sequence[Interceptor] = (),
        metrics: "CollectorRegistry | None" = None,
    ) -> None:
        """The constructor makes no request.

        Args:
            client: Gives the endpoints, the token, the namespace and the codec.
            workflows: All versions that the worker serves, at most 500. They need Python 3.11.
            schedules: The worker sets these when it starts, and ends the others that workers have declared for its
                workflows.
            batches: The batches and debounces that the worker serves.
            steps: Functions that replace steps, for tests: `{charge: fake_charge}`.
            hosts: The URLs of its hosts. The default is SLCT_HOSTS, or the endpoints of the client.
            runs: How many runs execute at once, 100 by default. Runs that wait do not count.
            cached: How many runs stay in memory while they wait, 1,000 by default. The others are replayed.
            concurrency: How many activities run at once, over all queues.
            threads: How many steps that are a plain `def` run at once. See docs/sdk/workers.md#choose-the-size.
            grace: How long steps and activities may continue after a stop.
            lease: How long a silent worker keeps its tasks, 1 to 3,600 s. Set it if a function or a debugger holds the
                interpreter lock for seconds, or other workers repeat the step again and again.
            name: Timelines and `slct workers` show it, with a random part. The default is the host and the process ID.
            guard: With "off", workflow code may read the clock, draw random numbers and do blocking I/O. With "pause",
                Python 3.11 watches all runs, as later versions do, and its workflow code is several times slower.
            scheduler: Runs the schedules that clients set, even if `schedules` is empty.
            interceptors: Hooks around workflows, steps and activities, and for the ends of runs.
            metrics: Gets the metrics of the worker, such as `prometheus_client.REGISTRY`.
        """
        for option, count in (("concurrency", concurrency), ("threads", threads)):
            if not isinstance(count, int) or count < 1:
                raise SlctError("bad_request", f"{option} must be a whole number from 1: {count!r}")
        if lease is not None and not 1 <= seconds(lease) <= LEASE_MAX:
            raise SlctError("bad_request", f"lease must be 1 to {LEASE_MAX} seconds: {lease!r}")
        if name is not None and not re.fullmatch("[!-~]{1,119}", name):
            raise SlctError("bad_request", f"name must be 1 to 119 ASCII characters, without spaces: {name!r}")
        if guard not in (None, "pause", "off"):
            raise SlctError("bad_request", f'Leave out guard, or give "pause" or "off": {guard!r}')
        self._client = client
        self._concurrency = concurrency
        self._grace = seconds(grace)
        self._lease = None if lease is None else seconds(lease)
        self._name = name
        self._first_heartbeats: dict[str, Future[None]] = {}
        self._queues: dict[str, dict[str, Activity]] = {}
        self._limits: dict[tuple[str, str], ActivityLimits] = {}
        self._hooks = Hooks(interceptors)
        self._metrics = None if metrics is None else metrics_in(metrics)
        self._hosts = read_hosts(hosts, client._transport.settings, client._verify, os.environ)
        self._options = given(Namespace=self._hosts.namespace or None, Lease=milliseconds(lease))
        self._setup: Setup | None = None
        if workflows or schedules or batches or scheduler:
            options = given(Concurrency=runs, Cached=cached)
            options |= given(Scheduler=scheduler or None, Codec=bool(client._namespace.codecs) or None)
            definitions = Definitions(workflows, schedules, batches)
            fakes = read_fakes(steps or {})
            self._setup = Setup(definitions, options, fakes, guard, threads)
        # These parts serve the activities and the workflows. The field is None until the worker runs.
        self._parts: list[Service] | None = None
        self._is_stopped = False
        self._is_signalled = False

    def activity(
        self,
        queue: str,
        name: str | None = None,
        *,
        concurrency: Limits = None,
        rate: Limits = None,
        require_codec: bool | None = None,
    ) -> Callable[[F], F]:
        """Registers a `def` or an `async def`, by default under its own name.

        It may take the input, which is converted by its type hint, and a `Task`. See docs/sdk/activities.md.

        - Hints are resolved in the function's module, so define the class of the input at the top level.
        - The caller gets the name of the exception's class as `code`. An `ExceptionGroup` counts as the first `Failure`
          in it, or else as its first error.
        - A `timeout` does not count the transfer of large values.
        - With `multiprocessing`, use the `Task` only in the parent.
        - To store limits or `require_codec`, the token needs `write slct.limit/`. An activity without `concurrency` and
          `rate` keeps its stored limits.

        Args:
            concurrency: How many tasks may have started and not ended, over all workers.
            rate: How many tasks may start in a period, such as `"100/15m"`. With either option, the worker replaces
                all stored limits of the activity when it starts. So `concurrency=[]` lifts them.
            require_codec: The nodes refuse a task whose input no codec has encoded. By default they do so if the
                worker encrypts.
        """
        check_type(queue, "queue")
        if require_codec is None and self._client._namespace.codecs.writer is not None:
            require_codec = True
        is_defined = concurrency is not None or rate is not None or require_codec is not None
        limits = ActivityLimits(concurrency, rate, bool(require_codec)) if is_defined else None
        if limits is not None and limits.reads_input and self._client._namespace.codecs.writer is not None:
            advice = "Call the activity from a workflow that has this limit, or use slct.take"
            raise TypeError(f"The nodes cannot read the key or the weight of a limit in an encoded input. {advice}")

        def register(function: F) -> F:
            key = encode(function.__name__ if name is None else name, "the name of an activity")
            known = self._queues.get(queue, {})
            if self._parts is not None:
                raise RuntimeError("Register all activities before the worker runs")
            if not key or key in known:
                raise SlctError("bad_request", f"Each activity of queue {queue} needs a name of its own: {key!r}")
            # A poll of the host names them all, with commas between them.
            if len(",".join(one.replace("%", "%25").replace(",", "%2C") for one in (*known, key))) > SERVES_LENGTH_MAX:
                message = f"The names of a queue's activities have more than {SERVES_LENGTH_MAX} characters"
                raise SlctError("too_many", message)
            self._queues[queue] = {**known, key: Activity(function, self._hooks.activity)}
            if limits is not None:
                self._limits[queue, key] = limits
            return function

        return register

    def run(self, *, stop_on: Sequence[signal.Signals] = (signal.SIGTERM, signal.SIGINT)) -> None:
        """Runs the worker, and blocks until it has stopped.

        The signals in `stop_on` stop it, but only if this is the main thread. A second signal ends the grace period.
        Raises SlctError if the service refuses the first session, as for a wrong token. It outlasts outages.

        After the grace period the call returns, even if a `def` still blocks. If the event loop has then been blocked
        for 10 s, a signal of `stop_on` ends the process with the exit code 1.
        """
        try:
            asyncio.get_running_loop()
        except RuntimeError:
            pass
        else:
            raise RuntimeError("An event loop runs in this thread: use `await worker.run_async()`")
        # This comes first, or a child of `fork` would get the handler that `asyncio.run` sets for SIGINT.
        with handling(stop_on, self._on_signal):
            asyncio.run(self._run_in_own_loop(stop_on))

    async def run_async(self, *, stop_on: Sequence[signal.Signals] = ()) -> None:
        """Runs the worker like `run`, but with its workflows and coroutines in the current event loop.

        To end it in order, call `worker.stop()`, and await this call. Cancelling the call stops the worker too, and a
        second cancellation ends the grace period.
        """
        if _gevent.is_active():
            raise RuntimeError("A worker needs real threads. Run it in a process that gevent has not patched")
        if self._parts is not None:
            raise RuntimeError("A worker runs only once")
        if not self._queues and self._setup is None:
            raise RuntimeError("The worker has no activities and no workflows")
        for activities in self._queues.values():
            for activity in activities.values():
                activity.resolve_hints()
        definitions: dict[str, list[dict[str, Any]]] = {}
        for (queue, key), limits in self._limits.items():
            definitions.setdefault(queue, []).append(limits.declare(key, self._queues[queue][key].accepts))
        transport, runner = self._client._transport, Runner()
        host = re.sub("[^!-~]", "_", socket.gethostname())[:100]
        name = f"{self._name or f'{host}:{os.getpid()}'}#{secrets.token_hex(4)}"
        namespace, progress = self._client._namespace, Progress(self._lease)
        transfers = Transfers(transport, namespace)
        shared = Surroundings(
            self._hosts, self._options, self._grace, self._hooks, self._metrics, transfers, runner, progress
        )
        parts: list[Service] = [] if self._setup is None else [WorkflowService(self._setup, name, shared)]
        workflows = [one for one, _ in self._setup.definitions.workflows] if self._setup else []
        if self._queues:
            # A session takes over the leases that its worker has under the names of its workflows or queues.
            is_apart = self._setup is None or self._queues.keys().isdisjoint(self._setup.definitions.names)
            own_name = name if is_apart else f"{name[:-8]}{secrets.token_hex(4)}"
            stored = StoredLimits(definitions, namespace, transport)
            parts.append(ActivityService(self._queues, stored, self._concurrency, own_name, shared))
        self._parts = parts
        if self._is_stopped:
            return
        ended = threading.Event()
        self._first_heartbeats = {part.worker: Future() for part in parts if self._lease is None}
        for one in self._first_heartbeats:
            heartbeats = functools.partial(self._send_heartbeats, one, ended, progress)
            threading.Thread(target=heartbeats, name="slct-heartbeat", daemon=True).start()
        try:
            with handling(stop_on, self._on_signal), counting(stop_on) as count_signals:
                log.info("Worker %s serves %s", name, ", ".join(dict.fromkeys([*workflows, *self._queues])))
                running = _background.submit(self._run_parts(parts))
                watching = _background.submit(self._watch_loop(progress, count_signals, running))
                try:
                    await self._until_stopped(asyncio.wrap_future(running))
                finally:
                    watching.cancel()
        finally:
            ended.set()
            runner.close()

    @asynccontextmanager
    async def lifespan(self, app: object = None) -> AsyncIterator[None]:
        """Runs the worker in the event loop of an application: `FastAPI(lifespan=worker.lifespan)`.

        In a lifespan of your own, write `async with worker.lifespan():`. The start raises if the service refuses the
        worker. The worker stops at the server's SIGTERM or SIGINT, so a handler that still awaits a run needs another
        worker.
        """
        if self._parts is not None:
            raise RuntimeError("The worker has already been started")
        serving = asyncio.create_task(self.run_async())
        try:
            # A server ends the lifespan only after its last response, and a stream may be open for days.
            with listening(STOP_SIGNALS, self.stop):
                await asyncio.sleep(0)
                await self._until_tried(serving)
                if serving.done():
                    serving.result()
                serving.add_done_callback(_log_failure)
                yield
        finally:
            self.stop()
            try:
                await serving
            finally:
                # Tests start one application many times.
                self._parts, self._is_stopped = None, False

    def stop(self, *, at_once: bool = False) -> None:
        """Stops the worker from any thread. Running work gets the grace period, unless `at_once` is true."""
        self._is_stopped = True
        for part in self._parts or ():
            _background.loop().call_soon_threadsafe(functools.partial(part.stop, at_once=at_once))

    def _send_heartbeats(self, name: str, ended: threading.Event, progress: Progress) -> None:
        with around(self._hooks.request):
            first = self._first_heartbeats[name]
            send_heartbeats(self._client._transport, name, ended, lambda: progress.is_over_limit, first)

    async def _run_parts(self, parts: Sequence[Service]) -> None:
        """If the service refuses one part, the other one stops too."""

        async def run(part: Service) -> None:
            try:
                # After a crash before the first heartbeat, the runs would wait for the end of their leases.
                if first := self._first_heartbeats.get(part.worker):
                    await asyncio.wait([asyncio.wrap_future(first)], timeout=HEARTBEAT_EVERY)
                await part.run()
            finally:
                for other in parts:
                    if other is not part:
                        other.stop(at_once=False)

        stalls = warn_of_stalls(self._lease or SILENCE_MAX, lambda: any(part.has_work for part in parts))
        watching = asyncio.create_task(stalls)
        with around(self._hooks.request):
            outcomes = await asyncio.gather(*map(run, parts), return_exceptions=True)
        watching.cancel()
        for outcome in outcomes:
            if outcome is not None:
                raise outcome

    async def _watch_loop(self, progress: Progress, count_signals: Callable[[], int], running: "Future[None]") -> None:
        """After a signal it ends the process if the event loop stays blocked, because `run` could never return."""
        activities = [one for queue in self._queues.values() for one in queue.values()]
        needs_loop = self._setup is not None or any(one.is_async for one in activities)
        if not (needs_loop and self._watches_loop):
            return

        def stop_if_blocked() -> bool:
            signals = max(count_signals(), self._is_signalled)
            if signals == 0 or not progress.may_end_process:
                return False
            for part in self._parts or ():
                part.stop(at_once=signals > 1 or progress.is_over_limit)
            return running.done()

        watching = asyncio.create_task(progress.watch())
        try:
            await progress.until(stop_if_blocked)
            progress.end_process()
        finally:
            watching.cancel()

    async def _until_tried(self, serving: "asyncio.Task[None]") -> None:
        tried = asyncio.gather(*(asyncio.wrap_future(part.has_tried) for part in self._parts or ()))
        events: list[asyncio.Future[Any]] = [serving, tried]
        await asyncio.wait(events, timeout=STARTUP_MAX, return_when=asyncio.FIRST_COMPLETED)

    async def _run_in_own_loop(self, stop_on: Sequence[signal.Signals]) -> None:
        asyncio.get_running_loop().set_default_executor(DaemonExecutor())
        await self.run_async(stop_on=stop_on)

    def _on_signal(self) -> None:
        self._is_signalled = True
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


def _log_failure(serving: "asyncio.Task[None]") -> None:
    if not serving.cancelled() and (error := serving.exception()) is not None:
        log.error("The worker has stopped: %s", error)
