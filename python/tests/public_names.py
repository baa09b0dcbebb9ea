"""The main forms of the API, as an application writes them. test_workflow_wheel.py runs this file with the wheel."""

import asyncio
import threading
from dataclasses import dataclass
from datetime import timedelta

import pytest

import slct


@dataclass
class Order:
    tenant: str
    total: int


@dataclass
class Receipt:
    total: int
    key: str


@dataclass
class Approval:
    by: str


class NotApproved(slct.Failure):
    pass


refunded = []


@slct.step(retry=slct.Retry(attempts=5, first=1), timeout=30)
async def charge(order: Order) -> Receipt:
    return Receipt(order.total, key=slct.current_step().idempotency_key)


@slct.step
async def reserve(order: Order) -> None:
    slct.current_step().publish("progress", "reserved")


@slct.step
async def refund(receipt: Receipt) -> None:
    refunded.append(receipt)


@slct.workflow(version=1)
async def ship(order: Order) -> str:
    return f"shipped to {order.tenant}"


@slct.workflow(version=1)
async def report() -> None:
    slct.log.info("%s %s %s", slct.now(), slct.uuid(), slct.random())
    slct.set_vars(done=True)


@slct.workflow(version=1, concurrency=slct.Limit(2, key="tenant"))
async def checkout(order: Order) -> str:
    receipt, _ = await asyncio.gather(charge(order), reserve(order))
    slct.defer(refund, receipt)
    match await slct.select(
        ok=slct.inbox("approve", Approval), stop=slct.recv("recall"), late=slct.after(timedelta(days=3))
    ):
        case slct.Selected("ok", Approval(by=by)):
            slct.set_vars(by=by)
            await asyncio.sleep(3600)
            return await slct.call(ship, order)
        case slct.Selected(tag):
            raise NotApproved(tag)


@slct.step
def resize(image: str) -> str:
    return f"small {image}"


@slct.workflow(version=1)
async def pack(order: Order) -> str:
    await resize.aio("label")
    return "packed"


order = Order("acme", 30)


def test_the_wheel_is_imported():
    assert "site-packages" in slct.__file__


def test_a_worker_with_a_schedule():
    client = slct.Client()
    worker = slct.Worker(client, workflows=[checkout, report], schedules=[slct.Schedule("hourly", report, every=3600)])
    (thread := threading.Thread(target=worker.run)).start()
    try:
        run = client.start(checkout, order, id="17")
        client.send("recall", None, timeout=30)
        with pytest.raises(slct.Failure, match="stop"):
            run.result(timeout=30)
    finally:
        worker.stop()
        thread.join()


def test_an_approval(slct_cluster):
    slct_cluster.worker(workflows=[checkout, ship])
    run = slct_cluster.client.start(checkout, order, id="17")
    run.tell("approve", Approval("finance"))
    assert run.result() == "shipped to acme"


def test_nobody_approves(slct_cluster):
    async def fake_charge(order):
        return Receipt(0, "fake")

    slct_cluster.worker(workflows=[checkout], steps={charge: fake_charge})
    run = slct_cluster.client.start(checkout, order)
    slct_cluster.advance(timedelta(days=3))
    assert run.get().status == "failed"
    assert refunded[-1] == Receipt(0, "fake")


def test_any_crash(slct_cluster):
    slct_cluster.explore(pack, order, expect="packed", runs=2)


def test_plain_def_calls_and_loops(slct_cluster):
    @slct.workflow(version=1)
    def triple(n: int) -> int:
        resize("image")
        return 3 * n + slct.block(slct.inbox("go"))

    @slct.workflow(version=1)
    async def caller() -> tuple[int, str, int]:
        async def body(state: int) -> int | slct.Done[int]:
            return slct.Done(state) if state == 2 else state + 1

        tripled = slct.call("triple", 5, returns=int, id="1")
        await slct.tell("triple/1", "go", 0)
        return await tripled, await slct.call("scan", "page", queue="ocr"), await slct.loop(body, 0)

    slct_cluster.worker(workflows=[caller, triple], activities={"ocr": {"scan": lambda page: page.upper()}})
    assert slct_cluster.client.start(caller).result() == (15, "PAGE", 2)


def test_an_agent(slct_cluster):
    agents = pytest.importorskip("agents")
    from scripted_agents import Scripted, call, look_up

    @slct.step
    async def pay_back(approval: Approval) -> str:
        return f"refunded by {approval.by}"

    @agents.function_tool
    async def refund() -> str:
        return await pay_back(await slct.inbox("approve", Approval))

    @slct.workflow(version=1)
    async def support(question: str) -> str:
        model = slct.openai.Durable(Scripted(call("look_up"), call("refund")))
        agent = agents.Agent(name="support", model=model, tools=[look_up, refund])
        return (await agents.Runner.run(agent, question)).final_output

    slct_cluster.worker(workflows=[support])
    run = slct_cluster.client.start(support, "Please refund")
    run.tell("approve", Approval("finance"))
    assert run.result() == "looked up / refunded by finance"


def test_the_concepts(slct_cluster):
    from concepts import refund

    slct_cluster.worker(workflows=[refund])
    approved, late = (slct_cluster.client.start(refund, 30) for _ in range(2))
    approved.tell("approve", "finance")
    assert [approved.result(), late.result()] == ["paid 30 EUR, approved by finance", "nobody approved"]
