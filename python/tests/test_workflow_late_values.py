"""No worker runs while a value comes and a timeout or a cancellation ends the wait for it."""

import asyncio
import contextlib

import httpx
import pytest

import slct

accepted = []
findings = []


@slct.step
async def accept(value: object) -> None:
    accepted.append(value)


@slct.step
async def decline() -> None:
    await asyncio.sleep(0)


async def receive():
    return await slct.inbox("pay")


async def passes_on():
    await accept(await slct.inbox("pay"))


async def passes_on_from_helper():
    signal = await receive()
    await accept(signal)


async def passes_on_from_wait_for():
    await accept(await asyncio.wait_for(slct.inbox("pay"), 9000))


async def passes_on_from_channel():
    await accept(await slct.recv("pay"))


async def decides():
    if signal := await slct.inbox("pay"):
        await accept(signal)


async def decides_and_gathers():
    if signal := await slct.inbox("pay"):
        await asyncio.gather(accept(signal))


async def collects():
    while True:
        accepted.append(await slct.inbox("pay"))


async def forwards():
    while signal := await slct.inbox("pay"):
        await slct.tell("other/1", "pay", signal)


async def in_timeout(code):
    async with asyncio.timeout(10):
        return await code()


async def in_wait_for(code):
    return await asyncio.wait_for(code(), 10)


async def in_task(code):
    return await asyncio.create_task(in_timeout(code))


async def in_task_that_continues(code):
    async def task():
        with contextlib.suppress(TimeoutError):
            await in_timeout(code)
        await decline()

    await asyncio.create_task(task())


async def in_group(code):
    async def fail():
        await asyncio.sleep(10)
        raise TimeoutError

    with contextlib.suppress(Exception):
        async with asyncio.TaskGroup() as group:
            group.create_task(fail())
            await code()


@pytest.fixture
def outcome(slct_server):
    """Returns what the limited code has returned, what a later receive has got, and the unread signals."""

    def play(limit, code, *, sent_after=3600):
        @slct.workflow(version=1)
        async def order() -> list:
            first = None
            with contextlib.suppress(TimeoutError):
                first = await limit(code)
            await decline()
            later = await slct.select(signal=slct.inbox("pay"), value=slct.recv("pay"), none=slct.after(50))
            await asyncio.sleep(50)
            return [first, later.value]

        accepted.clear()
        with slct_server.cluster() as cluster:
            cluster.client.make_channel("pay", 1)
            worker, run = cluster.worker([order]), cluster.client.start(order)
            cluster.advance(1)
            worker.kill()
            cluster.advance(sent_after)
            if code is passes_on_from_channel:
                cluster.client.send("pay", 7)
            else:
                run.tell("pay", 7)
            cluster.advance(60)
            cluster.worker([order], cached=0)
            cluster.advance(200)
            run.result()
            findings[:] = httpx.get(f"{cluster.url}/findings", trust_env=False).json()["Findings"]
            return *run.get().output, dict(run.get().unread)

    return play


@pytest.mark.parametrize("limit", [in_timeout, in_wait_for, in_task, in_group])
@pytest.mark.parametrize("code", [passes_on, passes_on_from_helper, passes_on_from_channel])
def test_a_late_value_stays_for_the_next_receive(outcome, limit, code):
    assert (outcome(limit, code), accepted) == ((None, 7, {}), [])


def test_a_late_value_comes_for_a_wait_for_within_a_timeout(outcome):
    assert outcome(in_timeout, passes_on_from_wait_for) == (None, 7, {})


@pytest.mark.parametrize("limit", [in_timeout, in_wait_for])
@pytest.mark.parametrize("code", [receive, decides, decides_and_gathers, collects, forwards])
def test_no_code_gets_a_late_signal(outcome, limit, code):
    assert (outcome(limit, code), accepted) == ((None, 7, {}), [])


@pytest.mark.parametrize(("is_early", "expected"), [(True, ("completed", {})), (False, ("cancelled", {"pay": 1}))])
def test_the_earlier_one_of_a_signal_and_a_cancellation_wins(slct_server, is_early, expected):
    @slct.workflow(version=1)
    async def order() -> object:
        return await receive()

    with slct_server.cluster() as cluster:
        worker, run = cluster.worker([order]), cluster.client.start(order)
        cluster.advance(1)
        worker.kill()
        cluster.advance(60)
        events = [lambda: run.tell("pay", 7), run.cancel]
        for event in events if is_early else reversed(events):
            event()
        cluster.worker([order], cached=0)
        cluster.advance(200)
        assert (run.get().status, dict(run.get().unread)) == expected


@pytest.mark.parametrize("limit", [in_timeout, in_wait_for, in_task_that_continues])
def test_an_early_value_is_unread_if_its_step_never_begins(outcome, limit):
    assert (outcome(limit, passes_on, sent_after=2), accepted) == ((None, None, {"pay": 1}), [])


async def waits_for_address():
    await accept([await slct.inbox("pay"), await slct.inbox("address")])


async def waits_a_day():
    signal = await slct.inbox("pay")
    await asyncio.sleep(86400)
    await accept(signal)


async def gathers_more():
    await accept([await slct.inbox("pay"), await asyncio.gather(slct.inbox("address"), slct.inbox("name"))])


async def has_time_for_address():
    signal = await slct.inbox("pay")
    with contextlib.suppress(TimeoutError):
        await in_timeout(lambda: slct.inbox("address"))
    await accept(signal)


async def without_limit(code):
    return await code()


@pytest.mark.parametrize(
    ("limit", "code", "is_listed"),
    [
        (in_timeout, waits_for_address, True),
        (in_wait_for, waits_for_address, True),
        (in_task, waits_for_address, True),
        (in_timeout, waits_a_day, True),
        (in_timeout, gathers_more, True),
        (without_limit, has_time_for_address, False),
    ],
)
def test_a_finding_lists_an_early_value_that_the_code_may_have_dropped(outcome, limit, code, is_listed):
    assert outcome(limit, code, sent_after=2) == (None, None, {})
    assert [one["Kind"] for one in findings] == ["unread"] * is_listed


def test_an_early_value_returns_if_the_timeout_ends_its_task(outcome):
    assert (outcome(in_task, passes_on, sent_after=2), accepted) == ((None, 7, {}), [])


def test_an_early_value_does_not_return_if_its_task_has_sent_it_on(slct_server):
    async def sends_on():
        await slct.send("other/1/~in/out", await slct.inbox("pay"))

    @slct.workflow(version=1)
    async def order() -> object:
        with contextlib.suppress(TimeoutError):
            await in_task(sends_on)
        return (await slct.select(signal=slct.inbox("pay"), none=slct.after(50))).value

    with slct_server.cluster() as cluster:
        cluster.client.make_channel("other/1/~in/out", 0)
        worker, run = cluster.worker([order]), cluster.client.start(order)
        run.tell("pay", 7)
        cluster.advance(1)
        worker.kill()
        cluster.advance(60)
        cluster.client.recv("other/1/~in/out")
        cluster.worker([order], cached=0)
        cluster.advance(200)
        assert (run.get().status, run.get().output) == ("completed", None)


def test_a_late_request_stays_for_the_next_receive(slct_server):
    @slct.workflow(version=1)
    async def order() -> None:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(10):
                (await slct.request("pay")).reply("first")
        (await slct.request("pay")).reply("second")

    @slct.workflow(version=1)
    async def buyer(id: str) -> object:
        return await slct.ask(id, "pay", 7)

    with slct_server.cluster() as cluster:
        worker, run = cluster.worker([order]), cluster.client.start(order)
        cluster.advance(1)
        worker.kill()
        cluster.advance(60)
        cluster.worker([buyer])
        asking = cluster.client.start(buyer, run.id)
        cluster.advance(1)
        cluster.worker([order], cached=0)
        cluster.advance(60)
        assert asking.get().output == "second"


@pytest.mark.parametrize("cached", [0, 10])
def test_a_run_that_returns_when_it_is_idle_leaves_no_signal(slct_cluster, cached):
    @slct.workflow(version=1)
    async def basket() -> list:
        items = []
        while (got := await slct.select(quiet=slct.idle(60), item=slct.inbox("item", int))).tag == "item":
            items.append(got.value)
        return items

    worker = slct_cluster.worker([basket], cached=cached)
    run = slct_cluster.client.start(basket)
    for item in (1, "refused", 2):
        slct_cluster.advance(50 if item == 1 else 20)
        run.tell("item", item)
    worker.kill()
    slct_cluster.advance(3600)
    run.tell("item", 3)
    slct_cluster.worker([basket], cached=cached)
    assert (run.result(), run.get().unread) == ([1, 2, 3], {})
