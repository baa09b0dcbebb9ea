"""Code that a replay could not repeat, or that never ends: what a worker refuses, and what it warns of."""

import asyncio
import contextlib
import gc
import logging
import random
import threading
import time
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from multiprocessing.pool import ThreadPool

import pytest

import slct
from slct._workflows import execution
from turns import CANCEL, Played, echo, error, value

pytestmark = pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")

POOL = ThreadPoolExecutor(1)
effects = []


@slct.step
def pay(amount: int = 1) -> int:
    effects.append(amount)
    return amount


@pytest.fixture(autouse=True)
def warnings(caplog):
    execution._warned.clear()
    effects.clear()
    return lambda: [one.getMessage() for one in caplog.records if one.levelno == logging.WARNING]


def in_own_thread(target):
    thread = threading.Thread(target=target)
    thread.start()
    thread.join()


def quietly():
    with contextlib.suppress(Exception):
        pay()


def in_thread_pool():
    with ThreadPool(2) as pool:
        pool.map(pay, [1, 2])


@pytest.mark.parametrize(
    "hand_over",
    [
        lambda: POOL.submit(pay),
        lambda: list(POOL.map(pay, [1])),
        lambda: POOL.submit(lambda: pay()).result(),
        lambda: POOL.submit(quietly).result(),
        lambda: POOL.submit(lambda: asyncio.run(echo())).result(),
        lambda: POOL.submit(in_own_thread, quietly).result(),
        lambda: list(ProcessPoolExecutor(1).map(pay, [1])),
        lambda: in_own_thread(pay),
        lambda: in_own_thread(quietly),
        in_thread_pool,
    ],
)
@pytest.mark.parametrize("is_async", [True, False])
def test_a_step_in_a_thread_of_the_code_is_refused(hand_over, is_async):
    async def coroutine():
        hand_over()

    run = Played(coroutine if is_async else lambda: hand_over() and None)
    assert (run.first, effects) == ("bug", [])
    assert "to a thread or a process, where each replay would execute it again" in run.last["Message"]


def test_a_pool_that_workflow_code_has_used_still_calls_steps_for_others():
    with ThreadPoolExecutor(1) as pool:

        async def code():
            return pool.submit(pow, 2, 3).result()

        assert Played(code).last["Value"] == 8
        assert pool.submit(pay, 5).result() == 5


@pytest.mark.parametrize("is_async", [True, False])
def test_a_worker_warns_once_of_each_clock_and_random_number(warnings, is_async):
    async def coroutine():
        time.time()
        await slct.inbox("go")
        random.random()

    def function():
        time.time()
        slct.block(slct.inbox("go"))
        random.random()

    code = coroutine if is_async else function
    for _ in range(2):
        assert Played(code)(value("1")) == "end"
    line = code.__code__.co_firstlineno
    clock, chance = warnings()
    assert clock.endswith(f"Use slct.now() (test_workflow_mistakes.py:{line + 1})")
    assert chance.endswith(f"Use slct.random() or slct.uuid() (test_workflow_mistakes.py:{line + 3})")


def test_a_rare_case_is_watched_after_many_others(warnings):
    async def code():
        while (await slct.select(often=slct.inbox("often"), rare=slct.inbox("rare"))).tag == "often":
            pass
        time.time()

    run = Played(code)
    run(*(value(str(number)) for number in range(1, 21)))
    assert run({"Op": "21", "Case": 1}) == "end"
    assert len(warnings()) == 1


def test_a_worker_warns_of_outer_variables(warnings):
    async def code():
        total, seen = 0, []

        @slct.step
        async def add():
            nonlocal total
            total += 1

        async def body(state):
            seen.append(state)
            return state + 1

        await slct.loop(body, 0)

    Played(code)({"Op": "1", "Branch": "1@0", "Value": 0})
    step, loop = warnings()
    assert "a step changes the outer variable total" in step
    assert "the body of a loop changes the outer variable seen" in loop


def test_a_step_must_not_change_a_collection_that_its_workflow_reads(warnings):
    outside = []

    async def code():
        paid, prices, known, tries, client = [], {}, [], [], logging.Filter()

        @slct.step
        async def buy(item):
            paid.append(known.count(item))
            prices[item] = 1
            outside.append(item)
            tries.append(item)
            client.add(item)
            own = {}
            own[item] = known

        await buy("book")
        return [paid, prices, known, outside, client.name]

    Played(code)
    assert [text.split()[text.split().index("variable") + 1] for text in warnings()] == ["paid", "prices"]


async def helper():
    await echo()


def test_a_forgotten_await_of_any_coroutine_pauses_the_run_but_not_its_replay():
    async def code():
        helper()
        await echo()

    run = Played(code)
    assert run.first == "bug"
    assert run.last["Message"].startswith("helper is never awaited")
    assert Played(code, Replay=True).first == "step 1"


def test_code_may_drop_a_coroutine_that_it_no_longer_needs():
    async def first_of(*coroutines):
        await coroutines[0]

    async def code():
        await first_of(helper(), helper())

    assert Played(code)(value("1")) == "end"


def compensations_of(run):
    """The events that call the compensations of the last turn."""
    return [{"Undo": one["Key"]} for one in reversed(run.commands) if one["Do"] == "defer"]


async def in_list(call):
    receipts = [call() for _ in range(2)]
    await echo()
    return len(receipts)


async def in_variable(call):
    receipt = call()
    await echo(bool(receipt))


async def in_result(call):
    async def pay():
        await echo()
        return call()

    await pay()


@pytest.mark.parametrize("call", [echo, helper])
@pytest.mark.parametrize("forget", [in_list, in_variable, in_result])
@pytest.mark.parametrize("is_replay", [False, True])
def test_a_worker_warns_once_of_an_await_that_an_expression_lacks(warnings, forget, call, is_replay):
    async def code():
        await forget(call)

    assert Played(code, Replay=is_replay)(value("1")) == "end"
    expected = [] if is_replay else [f"Run w/1: a call of {call.__name__} was never awaited"]
    assert [one.partition(",")[0] for one in warnings()] == expected


@pytest.mark.parametrize("events", [[error("1", {"Message": "no", "Code": "no"})], [CANCEL, error("1")]])
def test_a_worker_warns_of_a_forgotten_refund_that_an_exception_keeps_alive(warnings, events):
    async def code():
        try:
            await echo()
        except BaseException:
            _refunds = [pay.aio()]
            raise

    assert Played(code)(*events).endswith("end")
    assert ["a call of pay was never awaited" in one for one in warnings()] == [True]


@pytest.mark.parametrize("call", [echo, helper])
def test_a_worker_warns_of_a_forgotten_await_in_the_compensation_of_a_cancelled_run(warnings, call):
    async def refund_all():
        _refunds = [call()]

    async def code():
        slct.defer(refund_all)
        await echo()

    run = Played(code)
    run(CANCEL, error("1"), *compensations_of(run))
    assert run.last["Do"] == "next"
    assert ["was never awaited" in one for one in warnings()] == [True]


@pytest.mark.parametrize("call", [echo, helper])
def test_a_call_that_is_closed_or_that_a_timeout_gives_up_gets_no_warning(warnings, call):
    async def limited(semaphore, coroutine):
        async with semaphore:
            await coroutine

    async def code():
        needless = call()
        needless.close()
        semaphore = asyncio.Semaphore(0)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(5):
                await limited(semaphore, call())

    assert (Played(code)(value("1")), warnings()) == ("end", [])


def test_a_run_is_not_blamed_for_the_garbage_of_other_code(warnings):
    async def code():
        return gc.collect() > 0

    # An automatic collection would take the garbage before the run does.
    gc.disable()
    try:
        garbage = [helper()]
        garbage.append(garbage)
        del garbage
        assert (Played(code).first, warnings()) == ("end", [])
    finally:
        gc.enable()


async def late_refund():
    await asyncio.sleep(5)
    await echo()


async def child_refund():
    await slct.call("refund")


@pytest.mark.parametrize("refund", [echo, late_refund, child_refund])
@pytest.mark.parametrize("is_cancelled", [False, True])
def test_a_worker_warns_of_a_task_that_a_compensation_leaves(warnings, refund, is_cancelled):
    async def compensation():
        task = asyncio.create_task(refund())
        if is_cancelled:
            task.cancel()

    async def code():
        slct.defer(lambda: None)
        slct.defer(compensation)
        raise slct.Failure("no")

    run = Played(code)
    assert run(*compensations_of(run)).count("next") == 2
    line = compensation.__code__.co_firstlineno + 1
    expected = f"a compensation has not awaited the task of test_workflow_mistakes.py:{line}"
    assert [expected in one for one in warnings()] == ([] if is_cancelled else [True])


@pytest.mark.parametrize("make_task", [asyncio.ensure_future, asyncio.create_task])
@pytest.mark.parametrize("has_begun", [False, True])
def test_a_worker_warns_if_the_task_of_a_call_is_cancelled_before_it_begins(warnings, make_task, has_begun):
    async def code():
        task = make_task(slct.call("kid"))
        if has_begun:
            await asyncio.sleep(0)
        task.cancel()
        await asyncio.sleep(60)

    assert ("interrupt" in Played(code).first) == has_begun
    assert ["does not cancel the call of kid" in one for one in warnings()] == ([] if has_begun else [True])


def test_a_compensation_that_waits_beside_the_next_one_gets_no_warning(warnings):
    async def code():
        slct.defer(lambda: None)
        slct.defer(lambda: asyncio.gather(echo(), echo()))
        raise slct.Failure("no")

    run = Played(code)
    assert run(*compensations_of(run)).count("next") == 1
    assert warnings() == []


def test_a_worker_warns_of_a_task_that_an_exception_handler_leaves(warnings):
    async def code():
        tasks = [asyncio.create_task(asyncio.Event().wait())]
        try:
            raise slct.Failure("no")
        except slct.Failure:
            tasks.append(asyncio.create_task(echo()))
            raise

    assert Played(code).last["Do"] == "end"
    assert ["an exception handler has not awaited the task" in one for one in warnings()] == [True]


async def returns_its_step():
    return echo()


@pytest.mark.parametrize("compensation", [returns_its_step, lambda: [echo(1), echo(2)]])
def test_a_compensation_that_only_returns_its_steps_pauses_the_run(compensation):
    async def code():
        slct.defer(compensation)
        raise slct.Failure("no")

    run = Played(code)
    [key] = [one["Key"] for one in run.commands if one["Do"] == "defer"]
    assert run({"Undo": key}) == "bug"
    assert run.last["Message"].startswith("echo is never awaited")


def test_the_futures_of_gather_have_one_order():
    async def code():
        done, _ = await asyncio.wait([asyncio.gather(asyncio.gather(echo())) for _ in range(8)])
        return [one.result() for one in done]

    runs = [Played(code) for _ in range(5)]
    for run in runs:
        assert run(*(value(f"{n}.1", n) for n in range(1, 9))) == "end"
    assert len({str(run.last["Value"]) for run in runs}) == 1


def test_a_worker_warns_of_a_future_that_has_no_repeatable_order(warnings):
    async def code():
        await asyncio.wait([asyncio.Future(), asyncio.create_task(echo())])

    Played(code)
    assert ["asyncio.wait gets a future from a constructor" in one for one in warnings()] == [True]


async def stubborn(wait, rounds):
    # The count ends a spin, which would otherwise hang the test.
    while len(rounds) < 10_000:
        try:
            rounds.append(None)
            await wait()
        except BaseException:
            pass


async def within_a_timeout():
    async with asyncio.timeout(5):
        await echo(await slct.inbox("mail"))


@pytest.mark.parametrize("wait", [lambda: slct.inbox("mail"), echo, lambda: asyncio.sleep(1), within_a_timeout])
@pytest.mark.parametrize("shape", ["function", "task", "nested"])
def test_code_that_catches_each_cancellation_is_abandoned(warnings, wait, shape):
    rounds = []

    async def code():
        inner = stubborn(lambda: stubborn(wait, rounds), rounds) if shape == "nested" else stubborn(wait, rounds)
        await (asyncio.create_task(inner) if shape == "task" else inner)

    Played(code).forget()
    count = len(rounds)
    gc.collect()
    assert len(rounds) == count < 1000
    assert "so it is abandoned" in warnings()[0]


def test_defer_warns_at_once_of_arguments_that_do_not_fit(caplog):
    async def code():
        slct.defer(echo, 1)
        slct.defer(lambda receipt: None, 1)
        assert not caplog.text
        slct.defer(echo, 1, 2)
        slct.defer(lambda receipt: None)

    assert "Error" not in Played(code).last
    assert caplog.text.count("cannot take its arguments") == 2


def test_each_workflow_gets_its_own_warning(caplog):
    for workflow in ("pay", "refund", "pay"):
        execution.warn_once(workflow, "a mistake")
    assert caplog.messages == ["Workflow pay: a mistake", "Workflow refund: a mistake"]
