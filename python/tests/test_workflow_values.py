"""Values on their way through a run: each place gives them back as they were, or the run is paused."""

import random
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Any, TypeVar

import pytest

import slct
from random_values import Price, described, draw
from turns import Played, value

T = TypeVar("T")


@pytest.mark.parametrize("codec", [None, slct.Codec("same", bytes, bytes)], ids=["plain", "encoded"])
@pytest.mark.parametrize("seed", range(3))
def test_random_values_pass_every_place(slct_cluster, seed, codec):
    dice = random.Random(seed)
    values = [draw(dice) for _ in range(40)]
    seen = {}

    @slct.step
    async def produce():
        step = slct.current_step()
        if step.attempt == 1:
            step.heartbeat(values)
            raise ConnectionError
        seen["heartbeat"] = step.last_details
        step.publish("all", values)
        return values

    @slct.step
    async def decline():
        raise slct.Failure("no", details=values)

    def same(given):
        return given

    async def body(state):
        return slct.Done(state[1]) if state[0] else (True, state[1])

    @slct.workflow(version=1)
    async def child(given):
        return given

    @slct.workflow(version=1)
    async def main(given):
        seen.update(input=given, step=await produce(), loop=await slct.loop(body, (False, values)))
        seen.update(child=await slct.call(child, values), activity=await slct.call("same", values, queue="math"))
        try:
            await decline()
        except slct.Failure as failure:
            seen["details"] = failure.details
        promise = await slct.promise()
        slct.set_vars(all=values, promise=promise.id)
        seen.update(promise=await promise, signal=await slct.inbox("all"), channel=await slct.recv("in"))
        await slct.send("out", values)
        request = await slct.request("all")
        request.reply(seen.setdefault("request", request.value))
        return values

    slct_cluster.set_codec(codec)
    slct_cluster.worker([main, child], activities={"math": [same]}, cached=0)
    client = slct_cluster.client
    run = client.start(main, values)
    variables = run.vars(until="promise")
    client.resolve(variables["promise"], values)
    run.tell("all", values)
    client.send("in", values)
    read = {"vars": variables["all"], "receive": client.recv("out").value, "reply": run.ask("all", values)}
    read |= {"result": run.result(), "stream": next(iter(run.subscribe("all"))).value}
    read |= {"shown input": run.get().input, "shown output": run.get().output}
    assert len(seen) == 11
    assert [place for place, got in (seen | read).items() if described(got) != described(values)] == []


def test_a_generic_step_gives_the_class_that_it_has_returned(slct_cluster):
    @slct.step
    async def extract(model: type[T]) -> T:
        return model(euros=3)

    @slct.workflow(version=1)
    async def read(given: Price):
        price = await extract(Price)
        await slct.after(1)
        return price.cents, given.model_dump(exclude_unset=True)

    slct_cluster.worker([read], cached=0)
    assert slct_cluster.client.start(read, Price(euros=1)).result() == (300, {"cents": 100})


@pytest.mark.parametrize("result", [object, lambda: "x" * 5_000_000], ids=["object", "large"])
@pytest.mark.parametrize("is_activity", [False, True])
def test_a_result_that_cannot_be_stored_pauses_the_run(slct_cluster, result, is_activity):
    effects = []

    def charge():
        effects.append("charge")
        return result()

    @slct.workflow(version=1)
    async def order():
        slct.defer(slct.step(lambda: effects.append("release"), name="release"))
        try:
            await (slct.call("charge", queue="bank") if is_activity else slct.step(charge).aio())
        except Exception:
            return "caught"

    slct_cluster.worker([order], activities={"bank": [charge]})
    run = slct_cluster.client.start(order)
    with pytest.raises(slct.SlctError, match=r"is paused: .* is lost, although its work is done"):
        run.result()
    run.resume()
    assert (run.get().status, effects) == ("paused", ["charge"])


def test_the_hint_none_gives_up_a_lost_result():
    @slct.step
    async def charge() -> None:
        raise NotImplementedError

    async def code():
        return await charge()

    assert Played(code)(value("1", {"$slct": "lost", "value": "a socket"})) == "end"


@dataclass
class Signup:
    name: str
    is_admin: bool = field(init=False, default=False)


@pytest.mark.parametrize(
    ("quirks", "is_replay", "is_admin"),
    [([], True, False), (["sentFields"], False, False), (["sentFields"], True, True)],
)
def test_json_sets_a_field_without_init_only_where_a_stored_run_has_seen_that(quirks, is_replay, is_admin):
    async def code(form: Signup) -> Any:
        return form.is_admin

    start = {"Input": {"name": "eve", "is_admin": True}, "Quirks": quirks}
    assert Played(code, start=start, Replay=is_replay).last["Value"] is is_admin


def test_a_limit_and_a_label_read_the_plain_view(slct_cluster):
    @slct.workflow(version=1, concurrency=slct.Limit(1, key="name"), labels=["price"])
    async def greet(_: Signup) -> None:
        slct.set_vars(price=Decimal("1.10"))
        await slct.inbox("go")

    slct_cluster.worker([greet])
    runs = [slct_cluster.client.start(greet, Signup(name)) for name in ("ada", "ada", "bob")]
    assert [run.get().labels.get("price") for run in runs] == ["1.10", None, "1.10"]
