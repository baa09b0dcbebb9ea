"""Only for `mypy --strict`, which also fails if a line with `type: ignore` has no mistake."""

import asyncio
from dataclasses import dataclass
from typing import Any, Literal

from typing_extensions import assert_type

import slct


@dataclass
class Order:
    total: int


@slct.step(retry=slct.Retry(attempts=5, first=1), timeout=30)
async def charge(order: Order) -> int:
    await slct.current_step().publish("log", "charging")
    return order.total


@slct.step
def resize(width: int) -> str:
    return str(width)


class Bank:
    @slct.step
    async def pay(self, cents: int) -> bool:
        return cents > 0


@slct.workflow(version=1)
async def report() -> list[str]:
    return []


@slct.workflow(version=1)
def plain(width: int) -> str:
    assert_type(slct.block(slct.inbox("go", Order)), Order)
    return resize(width)


async def count(n: int) -> int | slct.Done[str]:
    return slct.Done("many") if n > 9 else n + 1


@slct.workflow(version=1, concurrency=slct.Limit(2, key="tenant"))
async def checkout(order: Order) -> str:
    assert_type(await asyncio.gather(charge(order), resize.aio(1)), tuple[int, str])
    assert_type(await Bank().pay(1), bool)
    assert_type(await slct.map(count, [1]), list[int | slct.Done[str]])
    assert_type(await charge.aio(order), int)
    assert_type(await slct.call(plain, 5), str)
    assert_type(await slct.call("triple", 5, returns=int, queue="math"), int)
    assert_type(await slct.recv("jobs", list[Order]), list[Order])
    assert_type((await slct.request("add", int)).value, int)
    assert_type(await (await slct.spawn(report)).result(), list[str])
    assert_type(await (await slct.promise(bool)), bool)
    assert_type(await slct.loop(count, 0), str)
    assert_type(await slct.map(charge, [order]), list[int])
    assert_type(await slct.map(Bank().pay, [1]), list[bool])
    await slct.map(charge, [5])  # type: ignore[arg-type]
    assert_type(await slct.map(resize, [1]), list[str])
    slct.defer(charge, order)
    await charge("order")  # type: ignore[call-overload]
    await resize.aio("wide")  # type: ignore[arg-type]
    await Bank().pay("much")  # type: ignore[call-overload]
    await slct.call(plain, "wide")  # type: ignore[misc]
    slct.defer(charge, 5)  # type: ignore[arg-type]
    return ""


async def start(client: slct.Client, other: slct.AsyncClient) -> slct.Run:
    assert_type(client.start(checkout, Order(1), id="17").result(), str)
    assert_type(client.start(report).result(timeout=1), list[str])
    assert_type(client.start("checkout", {}).result(), Any)
    assert_type(client.start_and_tell(plain, 1, id="1", inbox="go").result(), str)
    assert_type(await (await other.start(checkout, Order(1))).result(), str)
    client.start(checkout, "order")  # type: ignore[misc]
    client.start(checkout)  # type: ignore[arg-type]
    client.start(report, ids="17")  # type: ignore[call-overload]
    slct.Worker(client, workflows=[checkout, report], steps={resize: str})
    return client.start(report)


async def receipts() -> None:
    sent = await slct.send("jobs", 1, receipt=True)
    assert_type(await sent.receiver, str | None)
    assert_type(await slct.send("jobs", 1), None)


async def computed(fleets: list[str], may_tip: bool) -> None:
    r = await slct.select(fleet=[slct.send(name, 1) for name in fleets], tip=slct.inbox("tip") if may_tip else None)
    assert_type(r.index, int | None)
    await slct.select(tip=may_tip and slct.inbox("tip"))  # type: ignore[arg-type]


async def hints(run: slct.Run, other: slct.AsyncRun) -> None:
    assert_type(await slct.inbox("order", Order | None), Order | None)
    assert_type(await slct.recv("votes", Literal["yes", "no"]), Literal["yes", "no"])
    assert_type(await slct.call("find", returns=Order | str), Order | str)
    assert_type(await slct.inbox("any"), Any)
    assert_type(run.result(Order | None), Order | None)
    assert_type(next(run.subscribe("text", str)).value, str)
    assert_type((await anext(other.subscribe("text", str))).value, str)


async def selects(client: slct.Client, other: slct.AsyncClient) -> None:
    assert_type((await slct.select(a=slct.inbox("a", Order), late=slct.after(1))).value, Order | None)
    r = await slct.select(a=slct.inbox("a", Order), b=[slct.recv("b", int)], c=slct.call(plain, 1), d=slct.after(1))
    assert_type(r.value, Order | int | str | None)
    assert_type(r.error, slct.Failure | None)
    match r:
        case slct.Selected("a", Order() as order):
            assert_type(order, Order)
    assert_type(client.select(a=slct.recv("a", Order), b=slct.take("b")).value, Order | slct.Place | None)
    assert_type((await other.select(a=slct.recv("a", Order), late=slct.after(1))).value, Order | None)


async def handles(client: slct.Client, other: slct.AsyncClient) -> None:
    assert_type(client.run(checkout, "17").result(), str)
    assert_type(await other.run(report, "17").result(), list[str])
    assert_type(client.start(report, id="17", if_ended="restart").result(), list[str])
    assert_type(client.run("checkout/17").result(), Any)
    client.run(checkout)  # type: ignore[call-overload]
    workflows = [checkout, report, plain]
    slct.Worker(client, workflows=workflows)
