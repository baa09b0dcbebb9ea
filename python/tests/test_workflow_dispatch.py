"""What dispatch needs of a select."""

import pytest

import slct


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
