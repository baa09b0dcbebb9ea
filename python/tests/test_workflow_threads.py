"""The bound on the threads of steps."""

import asyncio
import threading

import pytest

import slct
from programs import PATIENCE, wait_for
from slct._workflows.steps import thread_queue
from test_workflow_worker import Relay

ONCE = slct.Retry(attempts=1)


class Gathered:
    """A workflow with so many steps at once, which wait for the test."""

    def __init__(self, **options):
        self.begun, self.threads, self.may_end = [], set(), threading.Event()

        @slct.step
        def blocker() -> None:
            self.hold(0)

        @slct.step(**options)
        def follower(n: int) -> int:
            self.hold(n)
            return n

        @slct.workflow(version=1)
        async def gathered(count: int) -> int:
            return sum((await asyncio.gather(blocker.aio(), *(follower.aio(n) for n in range(1, count))))[1:])

        self.workflow = gathered

    def hold(self, n):
        self.threads.add(threading.get_ident())
        self.begun.append(n)
        wait_for(lambda: self.may_end.is_set() or slct.current_step().cancelled)


@pytest.fixture
def until_waiting(caplog, monkeypatch):
    """Returns when steps have waited a second for a thread."""
    monkeypatch.setattr(thread_queue, "STANDSTILL_MAX", 1)

    def until_waiting():
        wait_for(lambda: "raise `threads`" in caplog.text)
        caplog.clear()

    return until_waiting


def test_400_steps_take_100_threads(work, until_waiting):
    steps = Gathered()
    work(steps.workflow)
    run = work.client.start(steps.workflow, 400)
    wait_for(lambda: len(steps.begun) >= 100)
    until_waiting()
    steps.may_end.set()
    assert (run.result(timeout=PATIENCE), len(steps.begun), len(steps.threads)) == (sum(range(400)), 400, 100)


@pytest.mark.parametrize("limit", ["timeout", "heartbeat"])
def test_a_limit_counts_from_the_start_of_the_function(work, until_waiting, limit):
    begun, may_end = [], threading.Event()

    @slct.step
    def blocker() -> None:
        may_end.wait(PATIENCE)

    @slct.step(retry=ONCE, **{limit: 0.5})
    def hang() -> None:
        begun.append(not slct.current_step().cancelled)
        slct.current_step().wait_cancelled(PATIENCE)

    @slct.workflow(version=1)
    async def both() -> str:
        _, error = await asyncio.gather(blocker.aio(), hang.aio(), return_exceptions=True)
        return error.code

    work(both, threads=1)
    run = work.client.start(both)
    until_waiting()
    may_end.set()
    assert (run.result(timeout=PATIENCE), begun) == ("timeout", [True])


def test_steps_that_hold_all_threads_can_wait_for_other_runs(work):
    @slct.step
    def double(n: int) -> int:
        return 2 * n

    @slct.workflow(version=1)
    async def inner(n: int) -> int:
        return await double.aio(n)

    @slct.step
    def ask(n: int) -> int:
        return work.client.start(inner, n).result(timeout=PATIENCE)

    @slct.workflow(version=1)
    async def outer() -> list[int]:
        return await asyncio.gather(*map(ask.aio, range(4)))

    work(inner, outer, threads=2)
    assert work.client.start(outer).result(timeout=PATIENCE) == [0, 2, 4, 6]


def test_a_cancelled_run_begins_no_waiting_step(work, until_waiting):
    steps = Gathered()
    work(steps.workflow, threads=1)
    run = work.client.start(steps.workflow, 5)
    until_waiting()
    run.cancel()
    wait_for(lambda: run.get().status == "cancelled")
    assert steps.begun == [0]


def test_a_waiting_step_outlasts_its_session(work, cluster, until_waiting, caplog):
    steps = Gathered(retry=ONCE)
    with Relay(cluster.endpoints[0]) as relay:
        work(steps.workflow, threads=1, hosts=relay.url)
        run = work.client.start(steps.workflow, 4)
        until_waiting()
        relay.cut()
        wait_for(lambda: "has no host" in caplog.text)
        steps.may_end.set()
        assert (run.result(timeout=PATIENCE), steps.begun) == (6, [0, 1, 2, 3])


def test_a_stop_begins_the_steps_that_no_other_worker_may_execute(work, until_waiting):
    steps = Gathered(retry=ONCE)
    worker = work(steps.workflow, threads=1)
    run = work.client.start(steps.workflow, 4)
    until_waiting()
    worker.stop()
    wait_for(lambda: len(steps.begun) == 4)
    steps.may_end.set()
    assert run.result(timeout=PATIENCE) == 6
