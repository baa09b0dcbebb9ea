"""A replay gets the values of the first execution, and notices if the code gives a step other arguments."""

import asyncio
import collections
import contextlib
import dataclasses
import io
import math
import os
import subprocess
import sys
import threading
import time
import uuid
from datetime import UTC, date, datetime, timedelta
from typing import Annotated

import pytest

import slct
from programs import ROOT
from slct._values.forms import plain, revive
from slct._workflows.steps.arguments import Arguments
from slct._workflows.steps.plain_data import hash_of
from turns import Played, echo, error, value

pydantic = pytest.importorskip("pydantic")

pytestmark = pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")

PAST = "2020-01-01T00:00:00Z"
effects = []


@slct.step
async def effect(what: str) -> str:
    effects.append(what)
    return what


@pytest.fixture(autouse=True)
def no_effects():
    effects.clear()


# ---- accepted values


class Booking(pydantic.BaseModel):
    starts: pydantic.FutureDatetime
    guest: Annotated[str, pydantic.AfterValidator(str.title)] = "nobody"


class Trip(pydantic.BaseModel):
    bookings: list[Booking]


@dataclasses.dataclass
class Stay:
    starts: Annotated[datetime, pydantic.FutureDatetime]
    ends: pydantic.FutureDate


def receiving(source, hint):
    """Gives a function that plays code which gets some JSON from this source, and returns the last command."""

    async def produce():
        pass

    async def body(state):
        return slct.Done(state)

    async def of_input(given):
        return given

    produce.__annotations__["return"] = body.__annotations__["state"] = of_input.__annotations__["given"] = hint

    async def code():
        match source:
            case "signal":
                return await slct.inbox("go", hint)
            case "request":
                return (await slct.request("go", hint)).value
            case "promise":
                return await (await slct.promise(hint))
            case "child":
                return await slct.call("child", returns=hint)
            case "answer":
                return await slct.ask("other/1", "what", None, hint)
            case "step":
                return await slct.step(produce)()
            case "loop":
                return await slct.loop(body, None)

    def play(given, **message):
        if source == "input":
            return shown(Played(of_input, start={"Input": given}, **message).last)
        run = Played(code, **message)
        if source == "promise":
            run(value("1", "id"))
        event = value("2" if source in ("promise", "child") else "1", given)
        run(event | {"Branch": "1@0", "At": 1} if source == "loop" else event | {"At": 1})
        return shown(run.last)

    return play


def shown(command):
    return plain(revive(command))


SOURCES = ["input", "signal", "request", "promise", "child", "answer", "step", "loop"]


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize(
    ("hint", "given", "part"),
    [
        (pydantic.FutureDatetime, PAST, "2020"),
        (Trip, {"bookings": [{"starts": PAST, "guest": "ada"}]}, "Ada"),
        (Stay, {"starts": PAST, "ends": "2020-01-02"}, "2020-01-02"),
    ],
)
def test_a_time_that_has_passed_stays_accepted(source, hint, given, part):
    play = receiving(source, hint)
    assert part in str(play(given, Replay=True)["Value"])
    assert ("Value" in play(given)) == (source == "loop")


def test_a_replay_repeats_the_refusal_of_a_result():
    async def code():
        try:
            await slct.result("other/1", pydantic.FutureDatetime)
        except slct.SlctError as refusal:
            return refusal.code

    run = Played(code, Replay=True)
    run(value("1", PAST) | {"At": 1_700_000_000_000})
    assert run.last["Value"] == "invalid_value"


def changing(factory, is_model):
    if is_model:
        return pydantic.create_model("Note", mark=(object, pydantic.Field(default_factory=factory)))
    return dataclasses.make_dataclass("Note", [("mark", object, dataclasses.field(default_factory=factory))])


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("factory", [uuid.uuid4, lambda: int(time.time()), date.today])
@pytest.mark.parametrize("is_model", [True, False])
def test_a_default_that_changes_is_refused(source, factory, is_model):
    play = receiving(source, dict[str, list[changing(factory, is_model)]])
    last = play({"notes": [{}]})
    assert last["Do"] == {"input": "end", "signal": "refuse", "request": "refuse"}.get(source, "bug")
    assert "default changes" in last.get("Error", last)["Message"]
    assert play({"notes": [{"mark": 1}]})["Value"] == {"notes": [{"mark": 1}]}


@pytest.mark.parametrize("source", ["input", "promise"])
def test_a_run_that_has_gone_on_with_such_a_default_continues(source):
    assert "mark" in receiving(source, changing(date.today, False))({}, Replay=True)["Value"]


@pytest.mark.parametrize("factory", [list, slct.uuid, slct.now])
def test_a_default_that_a_replay_repeats_is_accepted(factory):
    assert "mark" in receiving("promise", changing(factory, False))({})["Value"]


def test_an_input_that_no_longer_fits_pauses_its_run_which_then_owes(slct_cluster):
    is_open = True

    @dataclasses.dataclass
    class Offer:
        def __post_init__(self):
            assert is_open

    @slct.step(retry=slct.Retry(first=3600))
    async def hold():
        raise ConnectionError

    @slct.workflow(version=1)
    async def rent(_: Offer):
        slct.defer(effect, "release")
        await hold()

    slct_cluster.worker([rent], cached=0)
    run = slct_cluster.client.start(rent, {})
    is_open = False
    with pytest.raises(slct.SlctError, match="has accepted its input, but its type refuses it now"):
        run.result()
    run.cancel()
    is_open = True
    run.retry()
    assert effects == ["release"]


def test_an_input_is_accepted_before_its_first_step(slct_cluster):
    is_open, has_begun = True, threading.Event()

    @dataclasses.dataclass
    class Offer:
        def __post_init__(self):
            assert is_open

    @slct.step
    async def hold():
        has_begun.set()
        await asyncio.Event().wait()

    @slct.workflow(version=1)
    async def rent(_: Offer):
        await hold()

    worker = slct_cluster.worker([rent])
    id = slct_cluster.plain_client.start(rent, {}).id
    assert has_begun.wait(30)
    worker.kill()
    is_open = False
    slct_cluster.worker([rent])
    with pytest.raises(slct.SlctError, match="has accepted its input"):
        slct_cluster.client.run(id).result()


def test_a_refused_input_fails_again_in_a_retry(slct_cluster):
    @slct.workflow(version=1)
    async def rent(_: Booking):
        pass

    slct_cluster.worker([rent])
    run = slct_cluster.client.start(rent, {"starts": PAST})
    run.retry()
    with pytest.raises(slct.Failure, match="future"):
        run.result()


def test_a_run_with_a_wrong_promise_owes_after_a_cancellation(slct_cluster):
    hint = int

    @slct.workflow(version=1)
    async def refund():
        slct.defer(effect, "release")
        decision = await slct.promise(hint)
        slct.set_vars(id=decision.id)
        await decision
        await slct.inbox("go")

    slct_cluster.worker([refund])
    run = slct_cluster.client.start(refund)
    slct_cluster.client.resolve(run.vars()["id"], "yes")
    assert run.get().status == "paused"
    run.cancel()
    hint = str
    run.retry()
    assert effects == ["release"]


def test_a_finally_with_a_step_does_not_keep_a_signal_from_being_refused(slct_cluster):
    @slct.workflow(version=1)
    async def careful():
        try:
            return await slct.inbox("count", int)
        finally:
            await effect("unlock")

    slct_cluster.worker([careful])
    run = slct_cluster.client.start(careful)
    run.tell("count", "many")
    run.tell("count", 3)
    assert (run.result(), effects) == (3, ["unlock"])


# ---- the arguments of steps


@dataclasses.dataclass
class Basket:
    items: list


class Bank:
    pass


@dataclasses.dataclass
class Services:
    bank: Bank
    calls: list


Pair = collections.namedtuple("Pair", ["name", "items"])


@pytest.mark.parametrize(
    ("make", "items_of"),
    [
        (lambda items: items, lambda one: one),
        (lambda items: {"a": (Bank(), items)}, lambda one: one["a"][1]),
        (lambda items: collections.defaultdict(list, a=items), lambda one: one["a"]),
        (lambda items: collections.deque([Pair("a", items)]), lambda one: one[0].items),
        (Basket, lambda one: one.items),
        (lambda items: Trip.model_construct(bookings=items), lambda one: one.bookings),
    ],
)
def test_each_attempt_gets_the_data_of_the_call_and_the_last_one_writes_back(make, items_of):
    items = [1]
    arguments = Arguments((), {"data": make(items)})
    items.append("of the workflow")
    for attempt in ("first", "second"):
        seen = items_of(arguments.for_attempt()[1]["data"])
        assert seen == [1]
        seen.append(attempt)
    assert arguments.write_back()
    assert items == [1, "of the workflow", "second"]
    arguments.for_attempt()
    assert not arguments.write_back()


def test_objects_and_constants_are_passed_as_they_are():
    objects = (Bank(), Services(Bank(), []), type("Own", (dict,), {})(), print, slct.Retry(attempts=1))
    cycle = [*objects]
    cycle.append(cycle)
    (*direct, listed), _ = Arguments((*objects, cycle), {}).for_attempt()
    assert [*map(id, direct)] == [*map(id, listed[:-1])] == [*map(id, objects)]
    assert listed[-1] is listed is not cycle


@pytest.mark.parametrize("make", [lambda: zip("a", "b", strict=True), lambda: (n for n in "a"), io.BytesIO])
@pytest.mark.parametrize("wrap", [lambda one: one, lambda one: {"rows": [one]}, Basket])
def test_an_iterator_is_no_argument(make, wrap):
    async def code():
        await echo(wrap(make()))

    run = Played(code)
    assert (run.first, Played(code, Replay=True).first) == ("bug", "step 1")
    assert run.last["Message"].startswith("The step echo gets an iterator")


def test_a_view_of_a_dict_is_that_of_the_call():
    prices = {"a": 1}
    arguments = Arguments((prices.items(),), {})
    prices.clear()
    assert list(arguments.for_attempt()[0][0]) == [("a", 1)]


def test_a_task_gives_its_step_the_list_of_the_call(slct_cluster):
    @slct.workflow(version=1)
    async def flush():
        buffer = [1]
        sent = asyncio.create_task(echo(buffer))
        buffer.clear()
        return await sent

    slct_cluster.worker([flush])
    assert slct_cluster.client.start(flush).result() == [1]


def test_a_hash_is_the_same_in_every_process():
    data = "[{'b', 'a', 'c'}, {'y': 1.5, 'x': None}, b'1', '\\U0001fae8', object(), date(2020, 1, 2), UUID(int=1)]"
    imports = "from datetime import date; from uuid import UUID; from slct._workflows.steps.plain_data import hash_of"
    command = [sys.executable, "-c", f"{imports}; print(hash_of({data}, 'salt'))"]
    environment = os.environ | {"PYTHONPATH": str(ROOT / "python"), "PYTHONHASHSEED": "random"}
    assert subprocess.check_output(command, env=environment, text=True).strip() == "9105768b"


def test_a_hash_has_the_data_and_its_salt_but_no_object_and_no_secret():
    different = [1, "1", 1.0, True, [1], {1}, {1: 1}, [[1]], Basket([1]), Basket([2]), timedelta(1), datetime.now(UTC)]
    assert len({hash_of(one, salt) for one in different for salt in "ab"}) == 2 * len(different)
    assert len({hash_of(one, "") for one in (Bank(), Services(Bank(), [1]), pydantic.SecretStr("key"))}) == 1


def shipping(orders, version=1):
    """A workflow that ships each order, and then waits."""

    @slct.workflow(name="ship", version=version, migrate=True)
    async def ship():
        for order in orders:
            await effect(what=order)
            await slct.inbox("next")

    return ship


@pytest.mark.parametrize(
    ("stored", "replayed", "version", "problem"),
    [
        ("ab", "abcd", 1, None),
        ("ab", "axcd", 1, "gets other arguments"),
        ("ab", "axcd", 2, None),
        ("ab", "bacd", 2, "belongs to the call that is now"),
        ("aab", "baabc", 2, None),
    ],
)
def test_other_arguments_need_a_higher_version(slct_cluster, stored, replayed, version, problem):
    client, worker = slct_cluster.client, slct_cluster.worker([shipping(stored)])
    run = client.start("ship")
    for _ in stored[1:]:
        run.tell("next")
    worker.kill()
    assert slct.check(client, workflows=[shipping(replayed, version)], hosts=slct_cluster.url).ok == (not problem)
    slct_cluster.worker([shipping(replayed, version)], cached=0)
    run.tell("next")
    run.tell("next")
    if problem:
        found = run.get().problem
        assert (found.code, problem in found.message, "".join(effects)) == ("code_changed", True, stored)
    else:
        assert "".join(effects) == stored + replayed[-2:]


@pytest.mark.slct_large_values
def test_a_replay_notices_another_large_input_of_a_child(slct_cluster):
    letter = "a"

    @slct.workflow(version=1)
    async def parent():
        await slct.spawn("child", letter * 300_000)
        await slct.inbox("go")
        await slct.inbox("go")

    slct_cluster.worker([parent], cached=0)
    run = slct_cluster.client.start(parent)
    assert not slct.check(slct_cluster.client, workflows=[parent], ignore="child", hosts=slct_cluster.url).findings
    letter = "b"
    run.tell("go")
    assert '"spawn child" gets other arguments' in run.get().problem.message


# ---- mistakes, and their messages


@slct.workflow(version=1)
async def child(_: int):
    pass


async def too_many():
    await echo(1, 2)


async def calls_a_workflow():
    await child(1)


async def defers_a_workflow():
    slct.defer(child, 1)


async def retries_a_child():
    with contextlib.suppress(Exception):
        await slct.call(child, 1, retry=slct.Retry(attempts=1))


async def only_builds_its_sends():
    return len([slct.send("jobs", job) for job in (1, 2)])


@pytest.mark.parametrize(
    ("code", "message"),
    [
        (retries_a_child, "Only the call of an activity has retry"),
        (only_builds_its_sends, "is never awaited"),
        (too_many, "echo cannot take these arguments"),
        (calls_a_workflow, "slct.call"),
        (defers_a_workflow, "slct.call"),
    ],
)
def test_a_wrong_call_pauses_the_run_at_once(code, message):
    run = Played(code)
    assert run.first == "bug"
    assert message in run.last["Message"]


def test_an_uncaught_timeout_fails_the_run():
    async def code():
        await asyncio.wait_for(asyncio.Event().wait(), 5)

    run = Played(code)
    assert run(value("1")) == "end"
    assert (run.last["Error"]["Code"], run.last["Causes"]) == ("timeout", ["1"])


def test_a_method_is_no_workflow_until_it_is_bound():
    class Orders:
        async def run(self):
            return str(self)

        async def ship(self, order):
            return order

    for method in (Orders.run, Orders.ship):
        with pytest.raises(TypeError, match="is a method"):
            slct.workflow(version=1)(method)
    assert Played(Orders().ship, start={"Input": 17}).last["Value"] == 17


class Unreachable(slct.Failure, ConnectionError):
    pass


def test_a_failure_can_have_a_builtin_base():
    async def code():
        try:
            await echo()
        except ConnectionError as failure:
            return str(failure)

    run = Played(code)
    run(error("1", {"Message": "down", "Class": "Unreachable"}))
    assert run.last["Value"] == "down"


def test_a_policy_can_be_unlimited_and_a_timeout_has_a_unit(slct_cluster):
    @slct.step(retry=slct.Retry(attempts=math.inf))
    async def stubborn() -> int:
        assert slct.current_step().attempt > 12
        return slct.current_step().attempt

    @slct.workflow(version=1)
    async def patient():
        attempts = await stubborn()
        try:
            await slct.call("scan", queue="nobody", within=3)
        except slct.Failure as failure:
            return attempts, failure.message

    slct_cluster.worker([patient])
    attempts, message = slct_cluster.client.start(patient).result()
    assert (attempts, "within 3 s" in message) == (13, True)


def test_a_chain_of_tasks_can_be_long(slct_cluster):
    @slct.workflow(version=1)
    async def chain():
        done = asyncio.Event()

        async def link(left):
            if left % 100 == 0:
                await asyncio.sleep(1)
            asyncio.create_task(link(left - 1)) if left else done.set()

        await link(300)
        await done.wait()

    slct_cluster.worker([chain], cached=0)
    assert slct_cluster.client.start(chain).result() is None


@pytest.mark.parametrize(("change", "result"), [(lambda xs: xs.append(9), [1, 2, 3, 9]), (list.pop, [3, 1])])
def test_a_step_that_sorts_its_list_keeps_what_the_workflow_has_changed(change, result):
    numbers = [3, 1, 2]
    arguments = Arguments((numbers,), {})
    change(numbers)
    arguments.for_attempt()[0][0].sort()
    assert (arguments.write_back(), numbers) == (True, result)
