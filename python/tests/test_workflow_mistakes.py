"""Code that a replay could not repeat, or that never ends, and what a worker does with it."""

import asyncio
import contextlib
import gc
import logging
import random
import secrets
import sys
import threading
import time
import uuid
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from dataclasses import dataclass, field
from datetime import datetime
from multiprocessing.pool import ThreadPool

import pytest

import slct
from slct._workflows.guard import guard
from slct._workflows.replay import execution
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
    guard._suspects.clear()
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

    run = Played(coroutine if is_async else lambda: hand_over() and None, guard="off")
    assert (run.first, effects) == ("bug", [])
    assert "to a thread or a process, where each replay would execute it again" in run.last["Message"]


def test_a_pool_that_workflow_code_has_used_still_calls_steps_for_others():
    with ThreadPoolExecutor(1) as pool:

        async def code():
            return pool.submit(pow, 2, 3).result()

        assert Played(code, guard="off").last["Value"] == 8
        assert pool.submit(pay, 5).result() == 5


@dataclass
class Ticket:
    id: uuid.UUID = field(default_factory=uuid.uuid4)


@pytest.mark.parametrize("read", [time.time, datetime.now, random.random, uuid.uuid4, secrets.token_hex, Ticket])
@pytest.mark.parametrize("is_async", [True, False])
def test_the_clock_and_random_numbers_pause_the_run_but_not_its_replay(read, is_async):
    async def coroutine():
        await slct.inbox("go")
        with contextlib.suppress(Exception):
            read()

    def function():
        slct.block(slct.inbox("go"))
        with contextlib.suppress(Exception):
            read()

    code = coroutine if is_async else function
    run = Played(code)
    assert (run(value("1")), Played(code, Replay=True)(value("1"))) == ("bug", "end")
    assert "which a replay cannot repeat" in run.last["Message"]
    assert run.last["Place"] == f"test_workflow_mistakes.py:{code.__code__.co_firstlineno + 3}"


def test_a_rare_case_is_watched_after_many_others():
    async def code():
        while (await slct.select(often=slct.inbox("often"), rare=slct.inbox("rare"))).tag == "often":
            pass
        time.time()

    run = Played(code)
    run(*(value(str(number)) for number in range(1, 21)))
    assert run({"Op": "21", "Case": 1}) == "bug"


@pytest.mark.parametrize("is_io", [False, True])
def test_a_rare_branch_is_refused_after_a_finding_or_for_io(is_io, tmp_path):
    async def code():
        while await slct.inbox("go"):
            pass
        (tmp_path / "orders").write_text("1") if is_io else time.time()

    if not is_io and sys.version_info < (3, 12):
        assert Played(code)(value("1")) == "bug"
    run = Played(code)
    run(*(value(str(number), True) for number in range(1, 21)))
    assert run(value("21")) == "bug"


CACHE = {}


@dataclass
class Bill:
    total: int = 0


class Basket:
    total = 0


def with_step(change, before="", after="return data"):
    """Plays a workflow whose step has this line."""
    source = f"""
async def code():
    data = {{}}; {before}
    @slct.step
    async def buy():
        nonlocal data
        {change}
    await buy()
    {after}
"""
    exec(compile(source, "shop.py", "exec"), names := dict(globals()))
    return Played(names["code"])


@pytest.mark.parametrize(
    ("change", "before", "after", "is_refused"),
    [
        ("data = 1", "", "return data", True),
        ("data['a'] = 1", "", "return data", True),
        ("data['a'].append(1)", "", "return len(data)", True),
        ("data.total += 1", "data = Bill()", "return data", True),
        ("data.total += 1", "data = Basket()", "return data.total", True),
        ("data = 1", "print(data)", "return", False),
        ("CACHE[data] = 1", "", "return data, CACHE", False),
        ("data['a'] = 1", "data = CACHE", "return data", False),
        ("data.add(1)", "data = logging.Filter()", "return data.name", False),
        ("return data.get('a')", "", "return data", False),
    ],
)
def test_a_step_must_not_change_a_variable_that_its_workflow_reads_later(change, before, after, is_refused):
    run = with_step(change, before, after)
    assert run.first == ("bug" if is_refused else "step 1")
    assert not is_refused or run.last["Message"].startswith("The step buy changes the variable data")


def test_the_body_of_a_loop_must_not_keep_its_state_in_a_variable():
    async def code():
        seen = set()

        async def body(_):
            if (item := await slct.inbox("item")) not in seen:
                seen.add(item)

        await slct.loop(body, None)

    assert Played(code).last["Message"].startswith("The body of a loop changes the variable seen")


def test_a_step_may_change_an_argument_that_its_result_replaces(slct_cluster):
    @slct.step
    async def charge(bill: Bill) -> Bill:
        bill.total += 30
        return bill

    @slct.workflow(version=1)
    async def order():
        bill = Bill()
        for _ in range(2):
            bill = await charge(bill)
        return bill.total

    slct_cluster.worker([order])
    assert slct_cluster.client.start(order).result() == 60


def test_a_changed_argument_pauses_the_run_until_the_code_no_longer_reads_it(slct_cluster):
    @slct.step
    async def charge(bill: Bill, cache: dict) -> str:
        effects.append("charge")
        bill.total = cache["last"] = 30
        return "R-1"

    @slct.workflow(version=1, name="order")
    async def wrong():
        bills = [Bill()]
        await charge(bills[0], {})
        return bills[0].total

    @slct.workflow(version=1, name="order")
    async def mended():
        bills = [Bill()]
        return await charge(bills[0], {}), await charge(Bill(), CACHE)

    worker = slct_cluster.worker([wrong])
    run = slct_cluster.client.start(wrong)
    run.resume()
    assert "the workflow reads it later in the variable bills" in run.get().problem.message
    worker.kill()
    slct_cluster.worker([mended])
    run.resume()
    assert (run.result(), effects, CACHE.pop("last")) == (("R-1", "R-1"), ["charge"] * 2, 30)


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
def test_an_await_that_an_expression_lacks_pauses_the_run(forget, call, is_replay):
    async def code():
        await forget(call)

    run = Played(code, Replay=is_replay)
    assert run(value("1")) == ("end" if is_replay else "bug")
    assert is_replay or run.last["Message"].startswith(f"{call.__name__} is never awaited")


@pytest.mark.parametrize("call", [echo, helper])
def test_a_failure_makes_the_later_calls_needless(call):
    async def code():
        with contextlib.suppress(slct.Failure):
            for one in [call(), call()]:
                await one

    assert Played(code)(error("1")) == "end"


@pytest.mark.parametrize("events", [[error("1", {"Message": "no", "Code": "no"})], [CANCEL, error("1")]])
def test_a_forgotten_refund_that_an_exception_keeps_alive_pauses_the_run(events):
    async def code():
        try:
            await echo()
        except BaseException:
            _refunds = [pay.aio()]
            raise

    run = Played(code)
    assert run(*events).endswith("bug")
    assert run.last["Place"] == f"test_workflow_mistakes.py:{code.__code__.co_firstlineno + 4}"


@pytest.mark.parametrize("call", [echo, helper])
def test_a_forgotten_await_in_the_compensation_of_a_cancelled_run_pauses_it(call):
    async def refund_all():
        _refunds = [call()]

    async def code():
        slct.defer(refund_all)
        await echo()

    run = Played(code)
    run(CANCEL, error("1"), *compensations_of(run))
    assert "is never awaited" in run.last["Message"]


@pytest.mark.parametrize("call", [echo, helper])
def test_a_call_that_is_closed_or_that_a_timeout_gives_up_is_no_mistake(call):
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

    assert Played(code)(value("1")) == "end"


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


@pytest.mark.parametrize("make_task", [asyncio.ensure_future, asyncio.create_task])
@pytest.mark.parametrize("has_begun", [False, True])
def test_the_task_of_a_call_cancels_its_child_even_before_it_begins(make_task, has_begun):
    async def code():
        task = make_task(slct.call("kid"))
        if has_begun:
            await asyncio.sleep(0)
        task.cancel()
        await asyncio.sleep(60)

    run = Played(code)
    assert "interrupt 2.1" in run.first
    assert run(error("2.1"), value("3")) == "end"


@slct.step
async def mail(to: str) -> None:
    if to == "nobody":
        raise slct.Failure("no address")
    effects.append(to)


@slct.workflow(version=1)
async def mailing(to: str) -> None:
    await asyncio.sleep(5)
    await mail(to)


async def in_map(to):
    await slct.map(lambda one: slct.call(mailing, one) and None, [to])


async def in_iteration(to):
    async def body(_):
        slct.call(mailing, to)
        return slct.Done()

    await slct.loop(body, None)


BEGUN = {
    "task": lambda to: asyncio.create_task(mail(to)),
    "gather": lambda to: asyncio.gather(echo(), mail(to)),
    "map": lambda to: asyncio.create_task(slct.map(mail, [to])),
    "call": lambda to: slct.call(mailing, to),
    "task of a call": lambda to: asyncio.ensure_future(slct.call(mailing, to)),
    "call of an item": in_map,
    "call of an iteration": in_iteration,
}


@pytest.mark.parametrize("name", BEGUN)
def test_a_run_waits_for_the_work_that_it_has_begun_and_has_its_error(slct_cluster, name):
    @slct.workflow(version=1)
    async def notify(to: str) -> None:
        asyncio.create_task(asyncio.sleep(3600))  # noqa: RUF006
        if asyncio.iscoroutine(begun := BEGUN[name](to)):
            await begun

    slct_cluster.worker([notify, mailing], cached=0)
    slct_cluster.client.start(notify, "ada").result()
    assert effects == ["ada"]
    with pytest.raises(slct.Failure, match="no address"):
        slct_cluster.client.start(notify, "nobody").result()


def test_a_stored_run_that_has_stopped_such_work_replays_so():
    async def code():
        slct.call("kid")
        asyncio.create_task(echo())  # noqa: RUF006

    run = Played(code, start={"Quirks": ["stoppedWork"]}, Replay=True)
    assert (run.first, run(error("2.1"))) == ("call 1, branch 2, step 2.1, interrupt 2.1", "end")


def test_a_failed_run_waits_for_the_step_that_its_handler_has_begun():
    async def code():
        tasks = [asyncio.create_task(echo())]
        await asyncio.sleep(0)
        try:
            raise slct.Failure("no")
        except slct.Failure:
            tasks.append(asyncio.create_task(echo()))
            raise

    run = Played(code)
    assert sorted(run.first.split(", ")[-2:]) == ["interrupt 1.1", "step 2.1"]
    assert (run(error("1.1")), run(value("2.1")), run.last["Error"]["Message"]) == ("", "end", "no")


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


def test_a_future_that_has_no_repeatable_order_is_refused():
    async def code():
        await asyncio.wait([asyncio.Future(), asyncio.create_task(echo())])

    assert "asyncio.wait gets a future from a constructor" in Played(code).last["Message"]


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


@pytest.mark.parametrize(("compensation", "args"), [(echo, (1, 2)), (lambda receipt: None, ())])
def test_defer_refuses_arguments_that_do_not_fit(compensation, args):
    async def code():
        slct.defer(echo, 1)
        slct.defer(compensation, *args)

    run = Played(code)
    assert (run.first, "cannot take its arguments" in run.last["Message"]) == ("defer, bug", True)


def test_each_workflow_gets_its_own_warning(caplog):
    for workflow in ("pay", "refund", "pay"):
        execution.warn_once(workflow, "a mistake")
    assert caplog.messages == ["Workflow pay: a mistake", "Workflow refund: a mistake"]
