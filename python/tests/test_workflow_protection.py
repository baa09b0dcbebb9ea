"""The code gets the result of a step that has completed, and the next wait is cancelled."""

import asyncio
import contextlib

import pytest

import slct
from turns import CANCEL, Played, echo, error, plain, value


async def pay(_=None):
    slct.defer(echo, await echo())


async def in_task():
    await asyncio.create_task(pay())


async def in_two_tasks():
    await asyncio.create_task(in_task())


async def in_group():
    async with asyncio.TaskGroup() as group:
        group.create_task(pay())


async def in_timeout():
    async with asyncio.timeout(60):
        await pay()


async def after_task():
    slct.defer(echo, await asyncio.create_task(echo()))


async def after_gather():
    slct.defer(echo, await asyncio.gather(echo(), asyncio.gather(echo())))


async def after_wait_for():
    slct.defer(echo, await asyncio.wait_for(echo(), 60))


async def after_map():
    slct.defer(echo, await slct.map(echo, [1, 2]))


async def after_loop():
    async def body(_):
        return slct.Done(await echo())

    slct.defer(echo, await slct.loop(body, 0))


def started(code):
    """Plays until the first steps are open, and returns their operations too."""
    run = Played(code)
    if run.last["Do"] == "map":
        run(value(run.last["Op"], 10))
    elif run.last["Do"] == "loop":
        run({"Op": "1", "Branch": "1@0", "Value": 0})
    return run, [one["Op"] for one in run.commands if one["Do"] == "step"]


def kinds_in(run):
    return [one["Do"] for one in run.commands]


@pytest.mark.parametrize("next_wait", [echo, lambda: asyncio.gather(echo(), echo())])
@pytest.mark.parametrize(
    "work",
    [pay, in_task, in_two_tasks, in_group, in_timeout, after_task, after_gather, after_wait_for, after_map, after_loop],
)
def test_a_cancelled_run_registers_its_refund_and_begins_no_other_step(work, next_wait):
    async def code():
        await work()
        await next_wait()

    run, steps = started(code)
    run(CANCEL, *map(value, steps))
    if work is after_loop:
        run(value("1"))
    assert "defer" in kinds_in(run)
    assert "step" not in kinds_in(run)
    assert (run.last["Do"], run.last["Error"]["Code"]) == ("end", "cancelled")


@contextlib.contextmanager
def released():
    try:
        yield
    finally:
        plain(2)


def pays():
    slct.defer(plain, plain())


def pays_in_finally():
    try:
        pays()
    finally:
        plain(2)


def pays_in_manager():
    with released():
        pays()


@pytest.mark.parametrize("work", [pays, pays_in_finally, pays_in_manager])
def test_a_plain_def_registers_its_refund_and_cleans_up(work):
    def code():
        work()
        plain(3)

    run = Played(code)
    if work is pays:
        assert run(CANCEL, value("1", 0)) == "interrupt 1, defer, end"
    else:
        assert run(CANCEL, value("1", 0)) == "interrupt 1, defer, step 2"
        assert run(value("2", 0)) == "end"
    assert run.last["Error"]["Code"] == "cancelled"


def test_a_result_stays_hidden_only_if_the_journal_has_hidden_it():
    async def code():
        await pay()
        await echo()

    old = {"Quirks": ["hiddenResults", "minutes"]}
    assert Played(code, start=old, Replay=True)(CANCEL, value("1")) == "interrupt 1, end"
    run = Played(code, start=old, Replay=True)
    run.message = {}
    assert run(CANCEL, value("1")) == "forgo, interrupt 1, defer, end"
    assert run.commands[0]["Quirks"] == ["hiddenResults"]


def test_nothing_turns_the_rule_off():
    with pytest.raises(TypeError, match="leave out protect_results"):
        slct.workflow(version=1, protect_results=False)


async def beside_in_group():
    async with asyncio.TaskGroup() as group:
        group.create_task(pay())
        group.create_task(pay())


@pytest.mark.parametrize("work", [beside_in_group, lambda: slct.map(pay, [1, 2]), lambda: asyncio.gather(pay(), pay())])
def test_the_failure_of_a_sibling_hides_no_result(work):
    async def code():
        await work()

    run, (first, second) = started(code)
    run(error(first, {"Message": "declined", "Code": "bank"}), value(second))
    assert "defer" in kinds_in(run)
    assert run.last["Error"]["Code"] == "bank"


@pytest.mark.parametrize("work", [in_timeout, after_wait_for])
def test_a_timeout_is_void_if_its_last_step_completes(work):
    async def code():
        await work()
        await echo()

    run, _ = started(code)
    assert run(value("1"), value("2")) == "interrupt 2, defer, step 3"


def test_the_timer_of_wait_for_does_not_replace_a_cancellation():
    run, _ = started(after_wait_for)
    run(CANCEL, value("1"), error("2"))
    assert run.last["Error"]["Code"] == "cancelled"


@pytest.mark.parametrize("order", [1, -1])
def test_a_cancellation_arrives_once_if_only_one_step_of_a_gather_completes(order):
    async def code():
        try:
            await asyncio.gather(pay(), pay())
        finally:
            await echo("clean up")

    run, (first, second) = started(code)
    run(CANCEL, *[value(first), error(second)][::order])
    assert kinds_in(run).count("defer") == 1
    assert kinds_in(run).count("step") == 1
    assert "end" not in kinds_in(run)


async def in_finally(work):
    try:
        await work()
    finally:
        await echo("clean up")


@contextlib.asynccontextmanager
async def cleaned():
    try:
        yield
    finally:
        await echo("clean up")


async def in_manager(work):
    async with cleaned():
        await work()


async def in_gathering_finally(work):
    try:
        return await work()
    finally:
        await asyncio.gather(echo("clean up"))


@pytest.mark.parametrize("work", [pay, in_task, in_timeout, after_wait_for])
@pytest.mark.parametrize("around", [in_finally, in_manager, in_gathering_finally])
def test_a_held_cancellation_lets_the_code_clean_up(around, work):
    async def code():
        await around(work)
        await echo("ship")

    run, steps = started(code)
    run(CANCEL, *map(value, steps))
    assert run.last["Do"] == "step"
    assert run(value(run.last["Op"])) == "end"
    assert run.last["Error"]["Code"] == "cancelled"


async def before_condition():
    await pay()
    while await echo():
        pass


async def before_call():
    await pay()
    await slct.call("ship")


@pytest.mark.parametrize("code", [before_condition, before_call])
def test_a_held_cancellation_lets_no_other_work_begin(code):
    run, _ = started(code)
    assert run(CANCEL, value("1")) == "interrupt 1, defer, end"


def test_a_held_cancellation_reaches_the_tasks_of_a_group():
    async def code():
        async with asyncio.TaskGroup() as group:
            group.create_task(echo())
            await pay()

    run, (own, other) = started(code)
    assert f"interrupt {other}" in run(CANCEL, value(own))
