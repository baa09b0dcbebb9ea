"""What the steps of an agent's tools write to its context, and which keys they get if the model repeats a call."""

import asyncio
import json
from dataclasses import dataclass, field
from decimal import Decimal

import pytest

import slct

pytest.importorskip("agents")

import agents
from agents import Agent, RunContextWrapper, Runner, function_tool
from pydantic import BaseModel

from scripted_agents import Scripted, call
from slct.openai import Durable
from turns import Played, value

ONCE = slct.Retry(attempts=1)


class Rounds(Scripted):
    """Asks for one list of calls after the other, and then repeats their outputs."""

    def __init__(self, *rounds):
        self._rounds = rounds

    async def get_response(self, system_instructions, input, *_, **__):
        answered = sum(item.get("type") == "function_call_output" for item in input)
        for calls in self._rounds:
            if answered == 0:
                return await Scripted(*calls).get_response(None, [])
            answered -= len(calls)
        return await Scripted().get_response(None, input)


async def converse(tools, *rounds, context=None):
    agent = Agent(name="agent", model=Durable(Rounds(*rounds)), tools=tools)
    return (await Runner.run(agent, "Hello", context=context)).final_output


@pytest.fixture
def start(slct_cluster):
    """Starts a run of this function. Every wake-up is a replay."""
    agents.set_trace_processors([])

    def start(function, cached=0):
        workflow = slct.workflow(name="agent", version=1)(function)
        slct_cluster.worker([workflow], cached=cached)
        return slct_cluster.client.start(workflow)

    return start


@slct.step
async def echo(value: object) -> object:
    return value


async def before_and_after_a_replay(read):
    before = await echo(read())
    await asyncio.sleep(3600)
    return before, read()


class Line(BaseModel):
    count: int = 0


@dataclass
class Cart:
    total: int = 0
    lines: list[Line] = field(default_factory=list)
    notes: dict[int, set[str]] = field(default_factory=dict)


class Deps:
    def __init__(self, cart):
        self.cart, self.client = cart, object()


@function_tool
@slct.step(retry=slct.Retry(first=0.01))
async def add(ctx: RunContextWrapper[Cart], amount: int, failures: int) -> str:
    ctx.context.total += amount
    if slct.current_step().attempt <= failures:
        raise ConnectionError
    return "added"


@function_tool
async def add_in_workflow(ctx: RunContextWrapper[Cart]) -> str:
    ctx.context.total += 80
    return "added"


@pytest.mark.parametrize("cached", [0, 10])
def test_only_the_last_attempt_writes_to_the_context(start, cached):
    async def code():
        rounds = [call("add", amount=500, failures=2)], [call("add", amount=80, failures=0)]
        await converse([add], *rounds, context=(cart := Cart()))
        return await before_and_after_a_replay(lambda: cart.total)

    assert start(code, cached).result() == (580, 580)


@pytest.mark.parametrize("other", [call("add", amount=500, failures=0), call("add_in_workflow")], ids=["step", "code"])
def test_two_tools_that_set_one_field_at_once_pause_the_run(start, other):
    async def code():
        await converse([add, add_in_workflow], [call("add", amount=500, failures=0), other], context=Cart())

    problem = start(code).get().problem
    assert "The step add and other code have both changed context.total" in problem.message


def test_parallel_steps_can_extend_one_list_and_one_set(start):
    @function_tool
    @slct.step
    async def order(ctx: RunContextWrapper[Cart], count: int) -> str:
        ctx.context.lines.append(Line(count=count))
        ctx.context.notes[1].add(str(count))
        return "ordered"

    async def code():
        cart = Cart(notes={1: set()})
        await converse([order], [call("order", count=1), call("order", count=2)], context=cart)
        return await before_and_after_a_replay(lambda: (sorted(one.count for one in cart.lines), cart.notes[1]))

    assert start(code).result() == (([1, 2], {"1", "2"}),) * 2


def test_a_step_that_only_reads_may_run_while_other_code_writes(start):
    @function_tool
    @slct.step
    async def read(ctx: RunContextWrapper[Cart]) -> str:
        return str(ctx.context.total)

    async def code():
        return await converse([read, add_in_workflow], [call("read"), call("add_in_workflow")], context=Cart())

    assert start(code).result() == "0 / added"


@pytest.mark.parametrize("kind", [Deps, lambda cart: {"cart": cart}], ids=["object", "dict"])
def test_the_variables_of_the_workflow_have_the_nested_writes(start, kind):
    @function_tool
    @slct.step
    def fill(ctx: RunContextWrapper[Deps]) -> str:
        cart = ctx.context["cart"] if isinstance(ctx.context, dict) else ctx.context.cart
        cart.total = Decimal("1.5")
        cart.lines[0].count += 1
        cart.lines.append(Line(count=7))
        cart.notes[1].remove("old")
        cart.notes[3] = {"new"}
        del cart.notes[2]
        return "filled"

    async def code():
        cart = Cart(0, [line := Line()], {1: (notes := {"old", "kept"}), 2: set()})
        await converse([fill], [call("fill")], context=kind(cart))
        return await before_and_after_a_replay(
            lambda: (cart.total, line.count, cart.lines[1].count, sorted(notes), sorted(cart.notes))
        )

    assert start(code).result() == ((Decimal("1.5"), 1, 7, ["kept"], [1, 3]),) * 2


def test_a_step_that_changes_a_part_of_the_context_as_its_argument_pauses_the_run(start):
    @slct.step
    async def raise_total(cart: Cart) -> str:
        cart.total += 500
        return "added"

    @function_tool
    async def book(ctx: RunContextWrapper[Deps]) -> str:
        return await raise_total(ctx.context.cart)

    async def code():
        await converse([book], [call("book")], context=Deps(Cart()))

    assert "in the variable ctx.context" in start(code).get().problem.message


def test_a_replay_sets_the_whole_fields_of_a_stored_step():
    @slct.step
    async def fill(ctx: RunContextWrapper[dict]) -> None: ...

    async def code():
        await fill(RunContextWrapper(context := {"total": 0, "items": (items := []), "old": 1}))
        slct.set_vars(seen=[context, items])
        await slct.inbox("go")

    run = Played(code, Replay=True)
    run(value("1") | {"Writes": json.dumps({"set": {"total": 500, "items": ["a"]}, "removed": ["old"]})})
    [seen] = [one["Value"]["seen"] for one in run.commands if one["Do"] == "vars"]
    assert seen == [{"total": 500, "items": ["a"]}, ["a"]]


@pytest.mark.xfail(strict=True, raises=AssertionError, reason="A step gets such an object itself, as it gets a client.")
def test_a_replay_has_a_write_to_an_object_of_a_plain_class_in_the_context(start):
    class Budget:
        spent = 0

    @function_tool
    @slct.step
    async def spend(ctx: RunContextWrapper[dict]) -> str:
        ctx.context["budget"].spent += 500
        return "spent"

    async def code():
        await converse([spend], [call("spend")], context={"budget": (budget := Budget())})
        await asyncio.sleep(3600)
        return budget.spent

    run = start(code)
    assert run.get().status == "paused" or run.result() == 500


def numbered(keys):
    return [list(dict.fromkeys(keys)).index(key) for key in keys]


@pytest.mark.parametrize(
    "error, retry, expected",
    [
        (ConnectionError(), ONCE, [0, 0, 0, 1]),
        (KeyError(), slct.Retry(attempts=2), [0, 0, 0, 1]),
        (slct.Failure("declined"), None, [0, 1, 2, 3]),
    ],
)
def test_a_repeated_call_keeps_its_key_while_its_effect_is_unknown(start, error, retry, expected):
    keys = []

    @slct.step(retry=retry)
    async def charge() -> str:
        keys.append(slct.current_step().idempotency_key)
        if len(keys) <= 2:
            raise error
        return "paid"

    @function_tool
    async def pay(order: int) -> str:
        await asyncio.sleep(3600)
        return await charge()

    async def code():
        await converse([pay], *[[call("pay", order=7)]] * (3 if isinstance(error, KeyError) else 4))

    start(code).result()
    assert numbered(keys) == expected


@pytest.mark.xfail(strict=True, raises=AssertionError, reason="Only the steps in the tool's own scope keep their keys.")
@pytest.mark.parametrize("place", ["child", "map"])
def test_a_repeated_call_keeps_the_keys_of_its_children_and_maps(slct_cluster, start, place):
    keys = []

    @slct.step(retry=ONCE)
    async def charge(order: int) -> None:
        keys.append(slct.current_step().idempotency_key)
        raise ConnectionError

    @slct.workflow(version=1)
    async def payment(order: int) -> None:
        await charge(order)

    @function_tool
    async def pay(order: int) -> str:
        await (slct.call(payment, order) if place == "child" else slct.map(charge, [order]))
        return "paid"

    async def code():
        await converse([pay], *[[call("pay", order=7)]] * 2)

    slct_cluster.worker([payment])
    start(code).result()
    assert numbered(keys) == [0, 0]


def test_other_arguments_a_twin_call_and_another_conversation_get_new_keys(start):
    keys = []

    @function_tool
    @slct.step(retry=ONCE)
    async def pay(order: int) -> str:
        keys.append(slct.current_step().idempotency_key)
        raise ConnectionError

    async def code():
        await converse([pay], [call("pay", order=7)], [call("pay", order=8)], [call("pay", order=7)] * 2)
        await converse([pay], [call("pay", order=7)])

    start(code).result()
    assert numbered(keys) == [0, 1, 0, 2, 3]


@pytest.mark.parametrize("end, is_kept", [("timeout", True), ("lost", True), ("caught", False)])
def test_a_completed_step_keeps_its_key_if_its_tool_ends_without_an_outcome(start, end, is_kept):
    keys = []

    @slct.step
    async def charge() -> None:
        keys.append(slct.current_step().idempotency_key)

    @slct.step(retry=ONCE)
    async def mail() -> None:
        raise ConnectionError

    @function_tool(timeout=60)
    async def pay() -> str:
        await charge()
        try:
            await (asyncio.sleep(3600) if end == "timeout" else mail())
        except ConnectionError:
            if end != "caught":
                raise
        return "paid"

    async def code():
        await converse([pay], [call("pay")], [call("pay")])

    start(code).result()
    assert numbered(keys) == [0, 0 if is_kept else 1]


@pytest.mark.parametrize("arguments", [[{"amount": 1}], '{"amount": 1}', 7])
def test_the_model_is_told_of_arguments_that_are_no_object(start, arguments):
    async def code():
        return await converse([add], [call("add") | {"arguments": json.dumps(arguments)}])

    assert "must be a JSON object" in start(code).result()


def test_the_model_gets_no_password_from_the_error_of_a_step(start):
    @function_tool
    @slct.step(retry=ONCE)
    async def query() -> str:
        raise ConnectionError("postgres://shop:hunter2@db/orders is down")

    async def code():
        return await converse([query], [call("query")])

    assert start(code).result().endswith("postgres://shop:…@db/orders is down")
