"""What a cancellation, a timeout and a termination do to the calls and the shields of a run."""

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
