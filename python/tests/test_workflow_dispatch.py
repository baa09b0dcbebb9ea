"""What dispatch needs of a select."""

import asyncio

import pytest

import slct
from slct._http.request import Request


@slct.workflow(version=1)
async def offer(fleets: list[str | None]) -> slct.Selected:
    r = await slct.select(
        none=[], fleet=[name and slct.send(name, "job") for name in fleets], tip=None, late=slct.after(60)
    )
    await slct.after(1)
    return r


def test_a_list_gives_the_index_as_it_was_written(slct_cluster):
    slct_cluster.worker(workflows=[offer], cached=0)
    sent, late = (slct_cluster.client.start(offer, fleets) for fleets in (["bike", None, "van"], ["ship"]))
    assert slct_cluster.client.recv("van", timeout=0).value == "job"
    slct_cluster.advance(120)
    assert [(r.tag, r.index) for r in (sent.result(), late.result())] == [("fleet", 2), ("late", None)]


def test_a_select_whose_cases_are_all_left_out_pauses_the_run(slct_cluster):
    @slct.workflow(version=1)
    async def nothing() -> None:
        await slct.select(tip=None, fleet=[])

    slct_cluster.worker(workflows=[nothing])
    assert "are left out (tip, fleet)" in slct_cluster.client.start(nothing).get().problem.message


def test_a_client_takes_none_and_lists(slct_cluster):
    client = slct_cluster.client
    client.make_channel("van", 1)
    r = client.select(tip=None, fleet=(slct.send("bike", 1), None, slct.send("van", 1)))
    assert (r.tag, r.index) == ("fleet", 2)
    with pytest.raises(slct.SlctError, match="are left out"):
        client.select(tip=None, fleet=[None])
    with pytest.raises(slct.SlctError, match="tip is no case"):
        client.select(tip=False, now=slct.otherwise())


@slct.workflow(version=1)
async def courier() -> str | None:
    r = await slct.select(job=slct.recv("jobs", str))
    await slct.after(1)
    return r.sender


@slct.workflow(version=1)
async def order() -> list[str | None]:
    listed = await slct.select(fleet=[slct.send(name, "tea", receipt=True) for name in ("bikes", "jobs")])
    alone = await slct.send("jobs", "soup", receipt=True)
    first = await slct.select(taken=listed.receiver, late=slct.after(3600))
    names = [first.value, await alone.receiver]
    await slct.after(1)
    return names


def test_both_sides_learn_who_the_other_is(slct_cluster):
    client = slct_cluster.client
    slct_cluster.worker(workflows=[order, courier], cached=0)
    ada, run = client.start(courier, id="ada"), client.start(order, id="7")
    assert client.recv("jobs", timeout=0).value == "soup"
    bob = client.start(courier, id="bob")
    client.send("jobs", "cake", timeout=0)
    slct_cluster.advance(10)
    assert (run.result(), ada.result(), bob.result()) == (["courier/ada", None], "order/7", None)


def test_each_iteration_has_its_own_receipt(slct_cluster):
    @slct.workflow(version=1)
    async def shop() -> list[str | None]:
        async def body(names: list[str | None]) -> list[str | None] | slct.Done[list[str | None]]:
            sent = await slct.send("jobs", "tea", receipt=True)
            return [*names, await sent.receiver] if not names else slct.Done([*names, await sent.receiver])

        return await slct.loop(body, [])

    slct_cluster.worker(workflows=[shop, courier], cached=0)
    run = slct_cluster.client.start(shop)
    for name in ("ada", "bob"):
        slct_cluster.client.start(courier, id=name)
    assert run.result() == ["courier/ada", "courier/bob"]


def test_the_receipt_of_a_listed_value_fails_and_a_retry_sends_again(slct_cluster):
    @slct.workflow(version=1)
    async def careful() -> str | None:
        return await (await slct.send("jobs", "tea", receipt=True)).receiver

    def lease_to_a_worker_that_dies():
        yield Request("GET", "/state/poll", {"prefix": "courier/", "max": 1})

    client = slct_cluster.client
    slct_cluster.worker(workflows=[careful], cached=0)
    first = slct_cluster.worker(workflows=[courier], cached=0)
    ada = client.start(courier)
    first.kill()
    run = client.start(careful)
    client._drive(lease_to_a_worker_that_dies())
    ada.terminate()
    assert ada.get().unread == {"jobs": 1}
    with pytest.raises(slct.Failure) as failure:
        run.result()
    assert failure.value.code == "unread"
    slct_cluster.worker(workflows=[courier], cached=0)
    client.start(courier, id="bob")
    run.retry()
    assert run.result() == "courier/bob"


def test_only_a_workflow_can_ask_for_a_receipt(slct_cluster):
    with pytest.raises(slct.SlctError, match="Only the send of a workflow"):
        slct_cluster.client.select(job=slct.send("jobs", 1, receipt=True))
    with pytest.raises(AttributeError, match="receipt=True"):
        _ = slct_cluster.client.select(now=slct.otherwise()).receiver


def test_a_value_of_another_type_is_unread_while_its_run_is_paused(slct_cluster):
    slct_cluster.worker(workflows=[courier])
    ada = slct_cluster.client.start(courier)
    slct_cluster.client.send("jobs", 17, timeout=0)
    assert (ada.get().status, ada.get().unread) == ("paused", {"jobs": 1})


@slct.workflow(version=1)
async def either() -> None:
    tasks = [asyncio.ensure_future(slct.send(name, "job")) for name in ("bike", "van")]
    _, losers = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    for task in losers:
        task.cancel()
    await slct.after(60)


def test_of_two_tasks_that_race_only_one_sends(slct_cluster):
    client = slct_cluster.client
    for name in ("bike", "van"):
        client.make_channel(name, 1)
    slct_cluster.worker(workflows=[either])
    client.start(either)
    slct_cluster.advance(120)
    assert [client.select(job=slct.recv(name), none=slct.otherwise()).tag for name in ("bike", "van")] == [
        "job",
        "none",
    ]


@slct.workflow(version=1)
async def many() -> None:
    await asyncio.gather(*(slct.send("van", n) for n in range(50)))


def test_the_sends_of_a_gather_share_their_commits(slct_cluster):
    slct_cluster.client.make_channel("van", 50)
    slct_cluster.worker(workflows=[many])
    run = slct_cluster.client.start(many)
    run.result()
    assert run.get().version <= 4


@slct.workflow(version=1)
async def counting(skips: bool) -> int:
    while True:
        try:
            count = await slct.recv("counts", int)
        except slct.SlctError as error:
            if not skips or error.code != "invalid_value":
                raise
        else:
            await slct.after(1)
            return count


def test_an_invalid_value_of_a_channel_pauses_the_run_unless_it_is_caught(slct_cluster):
    client = slct_cluster.client
    slct_cluster.worker(workflows=[counting], cached=0)
    strict = client.start(counting, False)
    client.send("counts", "many", timeout=60)
    assert (strict.get().status, strict.get().unread) == ("paused", {"counts": 1})
    lenient = client.start(counting, True)
    for value in ("many", 7):
        client.send("counts", value, timeout=60)
    slct_cluster.advance(2)
    assert lenient.result() == 7
