"""Python activities that TypeScript workflows call."""

import asyncio
import functools
import itertools
import json
import re
import sys
import threading
import time
from dataclasses import dataclass

import pytest

import slct
from programs import PATIENCE, wait_for
from slct._errors import trace_of
from slct._remote_errors import read_error

if sys.version_info < (3, 11):
    # pytest depends on it.
    from exceptiongroup import ExceptionGroup

ONCE = {"attempts": 1}
TWICE = {"attempts": 2, "first": 1}


@dataclass
class Page:
    number: int


def failure_of(run):
    with pytest.raises(slct.Failure) as caught:
        run.result(timeout=PATIENCE)
    return caught.value


def test_a_function_gets_what_it_asks_for(call, serve):
    def both(page: Page, context):
        return [page.number, context.attempt]

    async def only_input(page: Page, /):
        return page

    def only_task(context: slct.Task):
        return context.activity

    def default(size=5, *, task):
        return size

    def nothing():
        pass

    async def hidden():
        return "awaited"

    serve(both, only_input, only_task, default, nothing, functools.wraps(hidden)(lambda: hidden()))
    page = {"number": 7}
    runs = [call(one, page) for one in ("both", "only_input", "only_task", "nothing", "hidden")] + [call("default")]
    assert [run.result(timeout=PATIENCE) for run in runs] == [[7, 1], page, "only_task", None, "awaited", 5]


def test_a_wrong_activity_is_refused(client):
    def two(first: int, second: int): ...
    def unknown(page: "Missing"): ...  # noqa: F821

    worker = slct.Worker(client)
    with pytest.raises(RuntimeError, match="no activities"):
        worker.run()
    with pytest.raises(TypeError, match="two inputs"):
        worker.activity("q")(two)
    with pytest.raises(slct.SlctError, match="name of a queue"):
        worker.activity(two)
    worker.activity("q")(unknown)
    with pytest.raises(slct.SlctError, match="a name of its own"):
        worker.activity("q")(unknown)
    with pytest.raises(TypeError, match="Missing"):
        worker.run()


def test_an_exception_is_retried_by_the_policy_of_the_caller(call, serve, caplog):
    seen = []

    def flaky(task):
        seen.append((task.attempt, task.idempotency_key, task.last_details))
        task.heartbeat({"page": task.attempt})
        raise ValueError(f"bad \ud800 {task.attempt}")

    serve(flaky)
    failure = failure_of(call("flaky", retry=TWICE))
    assert (failure.code, failure.message) == ("ValueError", "bad \\ud800 2")
    assert seen == [(1, seen[0][1], None), (2, seen[0][1], {"page": 1})]
    assert caplog.records[0].exc_info[0] is ValueError
    assert failure_of(call("flaky", retry={"never": ["ValueError"]})).message.endswith("1")


def test_a_group_is_judged_by_the_errors_in_it(call, serve):
    def pay(task):
        declined = slct.Failure("no money", code="declined", details=task.attempt)
        raise ExceptionGroup("outer", [OSError("no mail"), ExceptionGroup("inner", [declined])])

    def parse(task):
        raise ExceptionGroup("outer", [ValueError(f"attempt {task.attempt}")])

    serve(pay, parse)
    failure = failure_of(call("pay", retry=TWICE))
    assert (failure.code, failure.message, failure.details) == ("declined", "no money; also OSError: no mail", 1)
    failure = failure_of(call("parse", retry=TWICE | {"never": ["ValueError"]}))
    assert (failure.code, failure.message, failure.class_name) == ("ValueError", "attempt 1", "ValueError")


def test_the_caller_gets_the_trace_of_an_activity(call, serve):
    def scan():
        try:
            {}["page"]
        except KeyError as error:
            raise LookupError("no page") from error

    serve(scan)
    failure = failure_of(call("scan", retry=ONCE))
    cause = failure.__cause__
    assert (failure.class_name, cause.class_name, cause.message) == ("LookupError", "KeyError", "'page'")
    for error in (failure, cause):
        assert re.fullmatch(r"scan \(\S*test_worker\.py:\d+\)", error.frames[0])


def test_the_trace_of_an_exception_has_only_the_code_of_the_user():
    def parse():
        json.loads("{")

    def scan():
        try:
            parse()
        except ValueError as error:
            raise LookupError("no page") from error

    def hide():
        try:
            parse()
        except ValueError:
            raise slct.Failure("no page") from None

    with pytest.raises(LookupError) as scanned:
        scan()
    with pytest.raises(slct.Failure) as hidden:
        hide()
    trace = trace_of(scanned.value)
    assert (trace["Class"], trace["Cause"]["Class"]) == ("LookupError", "JSONDecodeError")
    assert re.fullmatch(r"scan \(\S*test_worker\.py:\d+\)", trace["Frames"][0])
    assert [frame.split()[0] for frame in trace["Cause"]["Frames"]] == ["parse", "scan"]
    assert list(trace_of(hidden.value)) == ["Frames"]
    received = read_error({"Message": "no page", **trace})
    assert (received.class_name, received.frames) == ("LookupError", tuple(trace["Frames"]))
    assert trace_of(received) == trace


def test_what_no_retry_can_mend_fails_at_once(call, serve):
    def final():
        raise slct.Failure("no such page", code="missing", details={"page": 3})

    def large_details():
        raise slct.Failure("no such page", code="missing", details="x" * 5_000_000)

    def typed(page: Page): ...

    async def exits():
        raise SystemExit(3)

    async def cancels_itself():
        asyncio.current_task().cancel()
        await asyncio.Event().wait()

    serve(final, large_details, typed, exits, cancels_itself)
    expected = {
        call("final"): ("missing", "no such page"),
        call("large_details"): ("missing", "no such page (its details are left out"),
        call("typed", {"number": "7"}): ("invalid_value", "input.number must be an integer"),
        call("exits", retry=ONCE): ("SystemExit", "3"),
        call("cancels_itself", retry=ONCE): ("CancelledError", "CancelledError"),
    }
    for run, (code, message) in expected.items():
        failure = failure_of(run)
        assert (failure.code, failure.message[: len(message)]) == (code, message)
    assert failure_of(next(iter(expected))).details == {"page": 3}


@pytest.mark.parametrize("concurrency", [1, 4])
def test_queues_share_the_slots(client, serve, name, concurrency):
    queues = [f"{name}-{n}" for n in range(3)]
    together, slots = threading.Barrier(concurrency), threading.Semaphore(concurrency)

    def meet(task):
        assert slots.acquire(blocking=False)
        together.wait(PATIENCE)
        slots.release()
        return task.attempt

    serve(meet, queues=queues, concurrency=concurrency)
    # First one queue needs all slots, and then all compete for them.
    for used in (queues[:1] * 8, queues * 4):
        for run in [client.start(queue, activity="meet") for queue in used]:
            assert run.result(timeout=PATIENCE) == 1


def test_a_worker_takes_no_task_that_it_cannot_begin(client, serve, name):
    begun = threading.Semaphore(0)

    def block(task):
        begun.release()
        task.wait_cancelled()

    runs = [client.start(name, activity="block") for _ in range(5)]
    serve(block, concurrency=2)
    assert begun.acquire(timeout=PATIENCE) and begun.acquire(timeout=PATIENCE)
    assert sorted(run.get().status for run in runs) == ["pending"] * 3 + ["running"] * 2


def test_a_lease_outlasts_a_function_that_blocks_the_event_loop(call, serve):
    async def block(task):
        task.wait_cancelled(2.5)
        return task.attempt

    serve(block, lease=2)
    assert call("block", retry=ONCE).result(timeout=PATIENCE) == 1


def test_time_limits(call, serve):
    cancelled = []

    def beats(task):
        for n in range(10):
            task.heartbeat(n)
            task.wait_cancelled(0.25)
        return task.attempt

    def hangs(task):
        task.heartbeat("half way")
        cancelled.append(task.wait_cancelled(PATIENCE))

    serve(beats, hangs)
    alive = call("beats", heartbeat="2s", retry=ONCE)
    late = {"step": call("hangs", timeout="2s", retry=ONCE), "heartbeat": call("hangs", heartbeat="2s", retry=ONCE)}
    for kind, run in late.items():
        failure = failure_of(run)
        assert (failure.code, failure.details) == ("timeout", {"Kind": kind, "Details": "half way"})
    assert alive.result(timeout=PATIENCE) == 1
    wait_for(lambda: cancelled == [True, True])


def test_cancellation_and_termination_reach_the_function(client, serve, name):
    begun, ended = [], []

    def blocking(task):
        begun.append(task.id)
        if task.wait_cancelled(PATIENCE):
            ended.append(task.id)
        return "half of it"

    async def awaiting(task):
        begun.append(task.id)
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            ended.append(task.id)
            raise

    serve(blocking, awaiting)
    ways = itertools.product(["blocking", "awaiting"], [("cancel", "cancelled"), ("terminate", "terminated")])
    runs = {client.start(name, activity=activity): end for activity, end in ways}
    wait_for(lambda: len(begun) == 4)
    for run, (action, _) in runs.items():
        getattr(run, action)()
    wait_for(lambda: len(ended) == 4, 10)
    assert [failure_of(run).code for run in runs] == [code for _, code in runs.values()]


def test_a_worker_alone_serves_an_activity_with_a_limit(client, call, serve, name):
    begun, may_end = [], threading.Event()

    def limited():
        begun.append(True)
        return may_end.wait(PATIENCE)

    runs = [call("limited", concurrency=1) for _ in range(2)]
    serve(limited)
    wait_for(lambda: begun and list(client.list(type=name, status="waiting")))
    assert len(begun) == 1
    may_end.set()
    assert [run.result(timeout=PATIENCE) for run in runs] == [True, True]


def test_a_rate_counts_a_task_when_its_function_begins(call, serve):
    blocks, begun = threading.Event(), []

    async def block():
        blocks.set()
        time.sleep(2)

    async def limited():
        begun.append(time.monotonic())

    serve(block, limited)
    call("block")
    assert blocks.wait(PATIENCE)
    for run in [call("limited", rate="1/500ms") for _ in range(2)]:
        run.result(timeout=PATIENCE)
    assert begun[1] - begun[0] >= 0.49


def test_a_worker_runs_in_the_event_loop_of_the_program(cluster, name):
    async def main():
        client, loop = slct.AsyncClient(cluster.endpoints, namespace="test"), asyncio.get_running_loop()
        worker, begun, stopped = slct.Worker(client), asyncio.Event(), asyncio.Event()

        @worker.activity(name, "a, 100%")
        async def here():
            begun.set()
            await stopped.wait()
            return asyncio.get_running_loop() is loop

        with pytest.raises(RuntimeError, match="run_async"):
            worker.run()
        serving = asyncio.create_task(worker.run_async())
        run = await client.start(name, activity="a, 100%")
        await asyncio.wait_for(begun.wait(), PATIENCE)
        serving.cancel()
        stopped.set()
        with pytest.raises(asyncio.CancelledError):
            await serving
        assert await run.result(timeout=0) is True

    asyncio.run(main())


def test_never_matches_the_subclasses_of_an_error(call, serve):
    attempts = []

    def parse(task):
        attempts.append(task.attempt)
        raise KeyError("id")

    serve(parse)
    assert failure_of(call("parse", retry=TWICE | {"never": ["LookupError"]})).code == "KeyError"
    assert attempts == [1]


def test_a_function_that_outlasts_its_timeout_keeps_its_slot(client, call, serve, name):
    may_end = threading.Event()

    def hangs():
        may_end.wait(PATIENCE)

    def quick():
        return may_end.is_set()

    serve(hangs, quick, concurrency=1)
    assert failure_of(call("hangs", timeout="200ms", retry=ONCE)).code == "timeout"
    task = client.start(name, activity="quick")
    serve(quick)
    assert task.result(timeout=PATIENCE / 2) is False
    may_end.set()
