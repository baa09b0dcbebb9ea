"""The cluster of one test."""

import functools
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta, timezone
from typing import Any, TypeVar

from .._client.client import AsyncClient, Client
from .._errors import SlctError
from .._http.request import Duration, given, milliseconds
from .._interceptors import Interceptor
from .._values.codec import Codec
from .._values.codecs import Codecs
from .._workflows.definitions import Batch, Debounce, Schedule, Workflow
from .clients import AsyncTestClient, Bugs, TestClient
from .exploration import ANY, Signals, play_all, scenario_of, step_names
from .patience import Patience
from .transports import Control
from .workers import Activities, TestWorker

In = TypeVar("In")

Steps = Mapping[Any, Callable[..., Any]]
Workflows = Sequence[Workflow[Any, Any]]

_EPOCH = datetime.fromtimestamp(0, timezone.utc)


class Cluster:
    """The service in memory. Its time stands still until the test moves it, or waits for something.

    The pytest fixture `slct_cluster` gives each test an empty one.

    A call of `client` that waits, such as `result`, moves the time from one timer to the next, so do not leave one in a
    background task. Without a `timeout`, it raises `not_ready` if no timer is left within ten years, after 1,000
    timers, or if a bug has paused the run.

    Time stands still while a step runs, so a step must not wait for a timer of another run. To test a long `timeout`
    quickly, lower `patience`. See docs/sdk/testing.md.
    """

    def __init__(self, server: Control, seed: int, large_values: bool = False) -> None:
        self.url: str = server.call("clusters", Seed=seed, LargeValues=large_values)["URL"]
        """For clients of your application."""
        self.patience: float = 60
        """The real seconds for which the test waits for one step. Time in a debugger does not count."""
        self._server = server
        self._large_values = large_values
        self._workers: list[TestWorker] = []
        self._codec: Codec | Sequence[Codec] | None = None
        self._patience = Patience()
        self._control = Control(self.url, self._watch)
        self._bugs = Bugs()
        self.client: Client = TestClient(self._control, self._bugs)
        """Its calls return when the cluster is quiet. Those that wait move the time, and their timeouts are virtual."""
        self.async_client: AsyncClient = AsyncTestClient(self._control, self._bugs)
        """As `client`."""

    @functools.cached_property
    def plain_client(self) -> Client:
        """Its calls do not wait for steps, and do not move the time.

        To act while a step runs, start the run with this client, and let the step wait for a `threading.Event`.
        """
        return Client(self.url, namespace="", token="", codec=self._codec)

    def set_codec(self, codec: Codec | Sequence[Codec] | None) -> None:
        """Gives this codec to the clients of the cluster, and to the workers that start from now on."""
        self._codec = codec
        for client in (self.client, self.async_client, self.plain_client):
            client._namespace = replace(client._namespace, codecs=Codecs(codec))

    @property
    def now(self) -> datetime:
        """The virtual time. It begins with the year 2030."""
        return _EPOCH + timedelta(milliseconds=self._control.call("advance", For=0)["Now"])

    def advance(self, duration: Duration) -> None:
        """Moves the time. All that is due on the way happens in order. With 0 it only waits until nothing runs."""
        if (ms := milliseconds(duration)) is None:
            raise SlctError("bad_request", f"Time can only advance by a finite duration: {duration!r}")
        self._control.call("advance", For=ms)

    def worker(
        self,
        workflows: Workflows = (),
        *,
        steps: Steps | None = None,
        activities: Activities | None = None,
        schedules: Sequence[Schedule] = (),
        batches: Sequence[Batch | Debounce] = (),
        cached: int | None = None,
        runs: int | None = None,
        concurrency: int = 8,
        guard: bool = True,
        scheduler: bool = False,
        interceptors: Sequence[Interceptor] = (),
    ) -> TestWorker:
        """Starts a worker in a thread, and returns when it serves. It ends with the cluster.

        The worker has its own event loop, even in an async test. So an async step cannot use a connection pool of the
        test's loop.

        Args:
            steps: Functions that replace steps: `{charge: fake_charge}`.
            activities: By queue: `{"ocr": [scan]}`, or `{"ocr": {"scan": fake_scan}}`.
            cached: With 0, every wake-up of a run is a replay.
            guard: Pauses a run whose code reads the machine's clock, draws random numbers or does blocking I/O.
        """
        options: dict[str, Any] = {"workflows": workflows, "steps": steps, "schedules": schedules, "batches": batches}
        options |= {"scheduler": scheduler, "interceptors": interceptors}
        limits = {"cached": cached, "runs": runs, "concurrency": concurrency}
        self._workers.append(
            TestWorker(self.url, self._control, activities or {}, guard, options | limits, self._codec)
        )
        return self._workers[-1]

    def explore(
        self,
        workflow: Workflow[In, Any],
        input: In | None = None,
        *,
        expect: object = ANY,
        signals: Signals = (),
        scenario: "Callable[[Cluster], object] | None" = None,
        workflows: Workflows = (),
        steps: Steps | None = None,
        activities: Activities | None = None,
        batches: Sequence[Batch | Debounce] = (),
        runs: int = 50,
        seed: int = 1,
        plan: str | None = None,
        fail_steps: bool | Sequence[object] = False,
        cancel: bool = False,
        deploy: Workflow[Any, Any] | Workflows = (),
        guard: bool = True,
    ) -> int:
        """Runs a workflow many times while workers die, each time in a new cluster. Returns the number of plays.

        Raises ExplorationFailed with the shortest plan of faults that it has found. `steps`, `activities`, `batches`
        and `guard` are as for `worker`. After the death of a worker, a run continues only when time moves, so a
        `scenario` waits with `result` or `vars(until=…)`. See docs/sdk/testing.md#exploring.

        A plan repeats the faults. It does not repeat the values of `slct.random()` and `slct.uuid()`, or the order in
        which concurrent steps end.

        Args:
            expect: The result, a Failure or its class, or a predicate that gets the result or the Failure. By default
                the run must complete, or with `fail_steps` or `cancel` just end.
            signals: Signals to send after the start: `{"approve": approval}`, or a list of such pairs.
            scenario: A `def` that replaces `input`, `signals` and `expect`. It gets the cluster of each play, uses its
                `client`, `advance` and `now`, and asserts.
            workflows: Further workflows, such as children.
            runs: The number of plays with random faults. They follow one play for each single fault.
            seed: The seed of the first play with random faults.
            plan: Plays only this plan, which a failure has named.
            fail_steps: Also makes steps raise, once or at every attempt: all of them, or those in this list.
            cancel: Also cancels the run at each of its writes.
            deploy: The new code for each worker that replaces a dead one.
        """
        __tracebackhide__ = True
        if scenario is None:
            scenario = scenario_of(workflow, input, signals, expect, may_fail=bool(fail_steps or cancel))
        elif input is not None or signals or expect is not ANY:
            raise TypeError("A scenario starts and checks its own runs, so it takes no input, signals or expect")
        before = list(dict.fromkeys([workflow, *workflows]))
        new = [deploy] if isinstance(deploy, Workflow) else list(deploy)
        after = [*new, *(one for one in before if one.name not in {other.name for other in new})]
        options = given(Runs=runs, Seed=seed, Plan=plan, FailSteps=step_names(fail_steps), Cancel=cancel)
        with Cluster(self._server, seed, self._large_values) as stage:
            stage.patience = self.patience
            stage.set_codec(self._codec)
            start = functools.partial(stage.worker, steps=steps, batches=batches, guard=guard)
            options["Worker"] = start(before, activities=activities).name
            if new:
                options["Deploy"] = start(after).name
            return play_all(stage._control, options, functools.partial(scenario, stage))

    def close(self) -> None:
        """Ends the workers of the cluster, and the cluster itself."""
        self._bugs.close()
        for worker in self._workers:
            worker._halt()
        with suppress(SlctError):
            self._control.call("close")
        for worker in self._workers:
            worker._join()
        self._control.close_now()
        if "plain_client" in vars(self):
            self.plain_client.close()

    def __enter__(self) -> "Cluster":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def _watch(self) -> None:
        running = (one for worker in self._workers for one in worker._running())
        await self._patience.check(running, self.patience, self._control.report_real_time)
