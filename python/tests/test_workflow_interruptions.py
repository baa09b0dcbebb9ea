"""What becomes of the calls, shields, requests and waits of a run or a task that is stopped."""

import asyncio

import pytest

import slct

done = []
fees = {}


@slct.step
async def act(what: str) -> None:
    done.append(what)


@slct.workflow(version=1)
async def dispatch() -> None:
    await asyncio.sleep(600)
    await act("dispatch")


async def awaits():
    await slct.call(dispatch)


async def selects():
    await slct.select(sent=slct.call(dispatch), late=slct.after(3600))


async def awaits_later():
    sent = slct.call(dispatch)
    await asyncio.sleep(3600)
    await sent


async def spawns():
    await (await slct.spawn(dispatch)).result()


@pytest.fixture
def cluster(slct_server):
    done.clear()
    fees.clear()
    with slct_server.cluster() as cluster:
        yield cluster


@pytest.mark.parametrize("how", ["cancel", "terminate"])
@pytest.mark.parametrize(("code", "work"), [(awaits, []), (selects, []), (awaits_later, []), (spawns, ["dispatch"])])
def test_a_stopped_run_cancels_its_calls(cluster, how, code, work):
    @slct.workflow(version=1)
    async def order() -> None:
        await code()

    cluster.worker([order, dispatch], cached=0)
    run = cluster.client.start(order)
    cluster.advance(1)
    getattr(run, how)()
    cluster.advance(3600)
    assert done == work


async def pay():
    await act("capture")
    await asyncio.sleep(1)
    await act(f"book {fees['bonn']}")


@pytest.mark.parametrize("protect", [lambda: asyncio.create_task(pay()), lambda: asyncio.gather(pay())])
def test_a_cancellation_does_not_cut_a_shield_that_a_bug_has_paused(cluster, protect):
    @slct.workflow(version=1)
    async def order() -> None:
        paying = protect()
        try:
            await asyncio.shield(paying)
        except asyncio.CancelledError:
            await paying
            raise
        await act("ship")

    cluster.worker([order], cached=0)
    run = cluster.client.start(order)
    cluster.advance(10)
    run.cancel()
    cluster.advance(60)
    assert (run.get().status, done) == ("paused", ["capture"])
    fees["bonn"] = 4
    assert run.resume()
    cluster.advance(60)
    assert (run.get().status, done) == ("cancelled", ["capture", "book 4"])


def test_a_finished_shield_does_not_keep_a_cancellation_from_ending_a_pause(cluster):
    @slct.workflow(version=1)
    async def order() -> None:
        await asyncio.shield(act("capture"))
        await act(fees["bonn"])

    cluster.worker([order], cached=0)
    run = cluster.client.start(order)
    cluster.advance(10)
    run.cancel()
    cluster.advance(60)
    assert run.get().status == "cancelled"


async def drops():
    await slct.request("add")


async def hangs():
    await slct.request("add")
    await asyncio.sleep(3600)


async def task_returns():
    await asyncio.create_task(drops())


async def task_is_cancelled():
    task = asyncio.create_task(hangs())
    await asyncio.sleep(2)
    task.cancel()


async def item_returns():
    await slct.map(lambda _: drops(), [1])


async def replies_later(taking):
    request = await taking
    await asyncio.sleep(2)
    request.reply(2)


async def from_wait_for():
    await replies_later(asyncio.wait_for(slct.request("add"), 60))


async def from_select_in_task():
    async def take():
        return (await asyncio.create_task(slct.select(add=slct.request("add")))).value

    await replies_later(asyncio.create_task(take()))


async def from_map():
    async def take(_):
        return await slct.request("add")

    async def first():
        return (await slct.map(take, [1]))[0]

    await replies_later(first())


@pytest.mark.parametrize(
    ("code", "expected"),
    [
        *[(code, "unanswered") for code in (task_returns, task_is_cancelled, item_returns)],
        *[(code, 2) for code in (from_wait_for, from_select_in_task, from_map)],
    ],
)
def test_a_request_gets_a_reply_or_an_error_when_its_task_ends(cluster, code, expected):
    @slct.workflow(version=1)
    async def order() -> None:
        await code()
        await asyncio.sleep(3600)

    @slct.workflow(version=1)
    async def caller(id: str) -> object:
        try:
            return await slct.ask(id, "add", 1)
        except slct.Failure as error:
            return error.code

    cluster.worker([order, caller], cached=0)
    run = cluster.client.start(order)
    asking = cluster.client.start(caller, run.id)
    cluster.advance(60)
    assert asking.get().output == expected
    cluster.advance(3600)
    assert run.get().status == "completed"


async def after_select():
    if (await slct.select(paid=slct.inbox("pay"), late=slct.after(60))).tag == "late":
        raise slct.Failure("nobody came")


async def after_timeout():
    try:
        async with asyncio.timeout(60):
            await slct.inbox("pay")
    except TimeoutError:
        raise slct.Failure("nobody came")  # noqa: B904


@pytest.mark.filterwarnings("ignore:.*waits again")
@pytest.mark.parametrize("code", [after_select, after_timeout])
def test_the_retry_of_a_run_that_has_failed_after_its_timer_waits_again(cluster, code):
    @slct.workflow(version=1)
    async def order() -> None:
        await code()

    cluster.worker([order], cached=0)
    run = cluster.client.start(order)
    cluster.advance(120)
    assert run.retry()
    cluster.advance(30)
    run.tell("pay")
    cluster.advance(1)
    assert run.get().status == "completed"
