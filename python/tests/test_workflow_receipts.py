"""A task has got a signal, and the code does not read its result."""

import asyncio
import contextlib

import pytest

import slct
from turns import Played, echo, error, value

seen = []


async def tagged():
    return "a", await slct.inbox("a")


async def noted():
    seen.append(signal := await slct.inbox("a"))
    return signal


async def handled():
    seen.append(await slct.inbox("a"))


async def cancel(task):
    task.cancel()


async def cancel_and_await(task):
    task.cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await task


async def cancel_and_gather(task):
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)


async def cancel_unless_done(task):
    if not task.done():
        task.cancel()


async def ignore(task):
    pass


async def read(task):
    task.result()
    task.cancel()


def fates_in(run):
    return [fate for one in run.commands for fate in ("Return", "Unread") if one["Do"] == "drop" and one.get(fate)]


def bare():
    return slct.inbox("a")


@pytest.mark.parametrize(
    ("receive", "then", "fates"),
    [
        (bare, cancel, ["Return"]),
        (bare, cancel_and_await, ["Return"]),
        (bare, cancel_and_gather, ["Return"]),
        (bare, ignore, ["Return"]),
        (bare, cancel_unless_done, ["Unread"]),
        (bare, read, []),
        (lambda: slct.select(a=slct.inbox("a")), cancel, ["Return"]),
        (tagged, cancel, ["Return"]),
        (noted, cancel, ["Unread"]),
        (noted, ignore, []),
        (handled, cancel, []),
    ],
)
def test_a_signal_comes_while_the_code_is_in_a_step(receive, then, fates):
    async def code():
        task = asyncio.ensure_future(receive())
        await echo()
        await then(task)

    run = Played(code)
    run(value("1.1", 7))
    assert fates_in(run) == []
    run(value("2"))
    assert (fates_in(run), run.last["Do"]) == (fates, "end")


async def within_a_time():
    return await asyncio.wait_for(slct.inbox("a"), 500)


@pytest.mark.parametrize(
    "receive",
    [
        lambda: asyncio.wait_for(bare(), 500),
        within_a_time,
        lambda: asyncio.shield(bare()),
        lambda: asyncio.gather(bare()),
        lambda: asyncio.gather(asyncio.shield(asyncio.gather(bare()))),
        lambda: slct.request("a"),
    ],
)
@pytest.mark.parametrize(("then", "fates"), [(cancel_and_gather, ["Return"]), (ignore, ["Return"]), (read, [])])
def test_the_value_is_in_the_result_of_another_future(receive, then, fates):
    async def code():
        future = asyncio.ensure_future(receive())
        await echo()
        await then(future)

    run = Played(code)
    [select] = [one["Op"] for one in run.commands if one["Do"] == "select" and "After" not in one["Cases"][0]]
    run(value(select, 7))
    run(value("2"))
    assert (fates_in(run), run.last["Do"]) == (fates, "end")


def test_a_cancelled_task_frees_the_place_that_it_has_got():
    async def code():
        task = asyncio.ensure_future(slct.take("db"))
        await echo()
        task.cancel()
        await echo(task.cancelled())

    run = Played(code)
    assert run(value("1.1", "place"), value("2")) == "free, step 3"
    assert run.commands[0]["Value"] == "place"


def test_the_value_of_a_dropped_task_returns_before_the_next_receive():
    async def code():
        while True:
            await asyncio.wait([asyncio.ensure_future(slct.inbox("a"))], timeout=1)
            await slct.inbox("go")

    run = Played(code)
    run(value("2"))
    run(value("1.1", 7))
    assert fates_in(run) == ["Return"]


@pytest.mark.parametrize(("signal", "fates"), [(None, []), (7, ["Unread"])])
def test_a_value_does_not_return_if_wait_has_told_of_its_task(signal, fates):
    async def code():
        done, _ = await asyncio.wait([asyncio.ensure_future(slct.inbox("tick"))])
        return len(done)

    run = Played(code)
    run(value("1.1", signal))
    assert (fates_in(run), run.last["Value"]) == (fates, 1)


def test_a_gather_that_is_cancelled_returns_what_it_has_got():
    async def code():
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(5):
                await asyncio.gather(slct.inbox("a"), slct.inbox("b"))

    run = Played(code)
    run(value("2.1", 7))
    assert run(value("1")) == "drop 2.1, interrupt 3.1"
    assert fates_in(run) == ["Return"]
    assert run(error("3.1")) == "end"


@pytest.mark.parametrize(("event", "outcome"), [({}, 7), ({"Returned": True}, "cancelled")])
def test_a_replay_does_what_the_run_did(event, outcome):
    async def code():
        task = asyncio.ensure_future(slct.inbox("a"))
        await echo()
        task.cancel()
        return "cancelled" if task.cancelled() else task.result()

    run = Played(code, Replay=True)
    run(value("1.1", 7) | event, value("2"))
    assert run.last["Value"] == outcome


def test_code_that_reads_a_returned_value_is_paused():
    async def code():
        return await asyncio.ensure_future(slct.inbox("a"))

    run = Played(code, Replay=True)
    assert run(value("1.1", 7) | {"Returned": True}) == "bug"
    assert "It would get that value twice" in run.last["Message"]
