"""`slct_cluster.explore`: what it finds, and what it says."""

import asyncio
import gc
import re
import time
from contextlib import suppress

import pytest

import slct
from slct._workflows.replay.execution import Execution
from slct.testing import ExplorationFailed


class Refused(slct.Failure):
    pass


@slct.step(retry=slct.Retry(attempts=2))
async def pick(item: str) -> str:
    return item.upper()


@slct.workflow(version=1)
async def pack(item: str) -> str:
    picked = await pick(item)
    if not await slct.inbox("approve", bool):
        raise Refused("no", "refused")
    return picked


def test_it_finds_a_step_that_changes_an_object_and_plays_that_plan_again(slct_cluster):
    class Box:
        count = 0

    @slct.step
    async def add(box: Box) -> None:
        box.count += 1

    @slct.workflow(version=1)
    async def forgetful() -> int:
        box = Box()
        await add(box)
        await add(box)
        return box.count

    with pytest.raises(
        ExplorationFailed, match=r'"step add" of forgetful/1 \(test_workflow_explore.py:\d+\)'
    ) as raised:
        slct_cluster.explore(forgetful, expect=2)
    assert str(raised.value.__cause__) == "forgetful/1 has returned 1, but 2 was expected"
    [plan] = re.findall(r'plan="(.*?)"', str(raised.value))
    with pytest.raises(ExplorationFailed, match="as asked for"):
        slct_cluster.explore(forgetful, expect=2, plan=plan)


def test_it_finds_the_clock_and_bugs(slct_cluster):
    @slct.workflow(version=1)
    async def hasty(divisor: int) -> float:
        return 1 / divisor + time.time()

    with pytest.raises(ExplorationFailed, match=r"slct.now\(\).*explore.py:\d+"):
        slct_cluster.explore(hasty, 1)
    with pytest.raises(ExplorationFailed, match="ZeroDivisionError") as raised:
        slct_cluster.explore(hasty, 0)
    assert isinstance(raised.value.__cause__.__cause__, ZeroDivisionError)


@pytest.mark.parametrize(
    ("approves", "expect", "fits"),
    [
        (True, "A", True),
        (True, Refused, False),
        (True, str.islower, False),
        (False, Refused, True),
        (False, slct.Failure("", "refused"), True),
        (False, slct.Failure("", "other"), False),
        (False, lambda outcome: outcome.code == "refused", True),
        (False, "A", False),
    ],
)
def test_expectations(slct_cluster, approves, expect, fits):
    try:
        assert slct_cluster.explore(pack, "a", signals={"approve": approves}, expect=expect, plan="0") == 1
    except ExplorationFailed:
        assert not fits
    else:
        assert fits


def test_wrong_arguments_and_a_run_that_waits(slct_cluster):
    with pytest.raises(ExplorationFailed, match=r"Nothing more can happen: pack/1 .*approve"):
        slct_cluster.explore(pack, "a")
    with pytest.raises(slct.SlctError, match="not a plan"):
        slct_cluster.explore(pack, "a", plan="3x")
    with pytest.raises(TypeError, match="takes no input"):
        slct_cluster.explore(pack, "a", scenario=print)


def test_failing_steps_and_cancellations(slct_cluster):
    outcomes = set()

    def note(outcome):
        outcomes.add(getattr(outcome, "code", outcome))
        return True

    options = {"signals": [("approve", True)], "steps": {pick: str.title}}
    slct_cluster.explore(pack, "ab", expect=note, fail_steps=[pick], cancel=True, runs=0, **options)
    assert {"Ab", "cancelled"} < outcomes


def test_a_scenario_with_a_child_and_an_activity_leaves_no_executions(slct_cluster):
    @slct.workflow(version=1)
    async def parent() -> str:
        child = await slct.spawn(pack, await slct.call("read", queue="ocr"))
        await child.tell("approve", await slct.inbox("go"))
        return await child.result()

    def scenario(cluster):
        assert cluster.client.list() == []
        run = cluster.client.start(parent)
        cluster.advance(60)
        run.tell("go", True)
        assert run.result() == "PAGE"

    def count(cluster):
        scenario(cluster)
        workers = [worker._parts[0] for worker in cluster._workers]
        held.extend(len(one._executions._all) + len(one._attempts._asked) for one in workers)

    held, activities = [], {"ocr": {"read": lambda: "page"}}
    assert slct_cluster.explore(parent, scenario=count, workflows=[pack], activities=activities, runs=2) > 15
    assert max(held) <= 6
    gc.collect()
    assert not [one for one in gc.get_objects() if type(one) is Execution and one.info.workflow == "parent"]


def test_a_deployment_that_breaks_open_runs(slct_cluster):
    @slct.workflow(version=2, name="pack", migrate=True)
    async def careless(item: str) -> str:
        await asyncio.sleep(1)
        return await pack.function(item)

    @slct.workflow(version=2, name="pack", migrate=True)
    async def careful(item: str) -> str:
        if slct.since(2):
            await asyncio.sleep(1)
        return await pack.function(item)

    options = {"signals": {"approve": True}, "expect": "A", "runs": 0}
    slct_cluster.explore(pack, "a", deploy=careful, **options)
    with pytest.raises(ExplorationFailed, match=r"pack/1 is paused.*explore.py:\d+"):
        slct_cluster.explore(pack, "a", deploy=careless, **options)


def test_a_step_with_one_attempt_never_executes_twice(slct_cluster):
    keys = []

    @slct.step(retry=slct.Retry(attempts=1))
    async def send() -> None:
        keys.append(slct.current_step().idempotency_key)

    @slct.workflow(version=1)
    async def mail() -> int:
        keys.clear()
        with suppress(slct.Failure):
            await send()
        return max(1, len(keys))

    slct_cluster.explore(mail, expect=1, plan="0!1s")
