"""The workflows of definitions.ts in Python, with default options: `python_worker.py ENDPOINT…`.

It ends when its standard input does.
"""

import asyncio
import os
import sys
import threading
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from itertools import accumulate

import slct


@dataclass
class Input:
    seed: int
    count: int


@dataclass
class Parcel:
    city: str
    seed: int


@dataclass
class Shift:
    city: str
    fleet: str
    count: int


@dataclass
class Page:
    value: int
    text: str


@dataclass
class Address:
    city: str
    zip: str


@dataclass
class Customer:
    id: str
    address: Address


@dataclass
class Price:
    cents: int
    currency: str


@dataclass
class CartLine:
    sku: str
    quantity: int
    price: Price
    tags: list[str]


@dataclass
class Cart:
    value: int
    customer: Customer
    lines: list[CartLine]


def after(value: int) -> int:
    return value * 16_807 % 2_147_483_647


BOOK = "".join(f"{value:08x}" for value in accumulate(range(149_999), lambda last, _: after(last), initial=after(1)))


@slct.step
async def advance(value: int) -> int:
    return after(value)


@slct.step
async def page_after(value: int, length: int) -> Page:
    start = after(value) % (len(BOOK) - length)
    return Page(after(value), BOOK[start : start + length])


@slct.step
async def fetch_cart(value: int) -> Cart:
    await asyncio.sleep(0.02)
    items = (after(value + n) for n in range(20))
    lines = [CartLine(f"sku-{i:x}", 1 + i % 5, Price(i % 10_000, "EUR"), ["stock", f"aisle-{i % 40}"]) for i in items]
    return Cart(after(value), Customer(f"customer-{value}", Address("Lisbon", str(value % 10_000))), lines)


async def paged_result(given: Input, next_page: Callable[[int], Awaitable[Page]]) -> int:
    value, length = given.seed, 0
    for _ in range(given.count):
        found = await next_page(value)
        value, length = found.value, length + len(found.text)
    return value + length


@slct.workflow(version=1)
async def chain(given: Input) -> int:
    value = given.seed
    for _ in range(given.count):
        value = await advance(value)
    return value


@slct.workflow(version=1, name="fanOut")
async def fan_out(given: Input) -> list[int]:
    return await asyncio.gather(*(slct.call(chain, Input(given.seed + n, 1)) for n in range(given.count)))


@slct.workflow(version=1)
async def signalled(seed: int) -> int:
    return seed + await slct.inbox("signal", int)


@slct.workflow(version=1)
async def page(value: int) -> Page:
    return await page_after(value, 1000)


@slct.workflow(version=1, name="inTurn")
async def in_turn(given: Input) -> int:
    return await paged_result(given, lambda value: slct.call(page, value))


@slct.workflow(version=1, name="atOnce")
async def at_once(given: Input) -> list[int]:
    return await asyncio.gather(*(advance(given.seed + n) for n in range(given.count)))


@slct.workflow(version=1)
async def paged(given: Input) -> int:
    return await paged_result(given, lambda value: page_after(value, 16_000))


@slct.workflow(version=1, concurrency=100)
async def queued(seed: int) -> int:
    return await advance(seed)


@slct.workflow(version=1)
async def order(seed: int) -> int:
    reserved = await fetch_cart(seed)
    charged = await fetch_cart(reserved.value)
    await asyncio.sleep(0.2)
    shipped = await fetch_cart(charged.value)
    lines = reserved.lines + charged.lines + shipped.lines
    return shipped.value + sum(line.quantity * line.price.cents for line in lines)


@slct.workflow(version=1)
async def poll(given: Input) -> int:
    value = given.seed
    for _ in range(given.count):
        value = await advance(value)
        await asyncio.sleep(0.01)
    return value


@slct.workflow(version=1)
async def parcel(given: Parcel) -> str:
    sends = {fleet: slct.send(f"{given.city}-{fleet}", given.seed) for fleet in ("bike", "car", "van", "truck")}
    return (await slct.select(**sends)).tag


@slct.workflow(version=1)
async def courier(given: Shift) -> int:
    async def trip(before: tuple[int, int]) -> tuple[int, int] | slct.Done[int]:
        total = before[1] + await advance(await slct.recv(f"{given.city}-{given.fleet}", int))
        return (before[0] + 1, total) if before[0] + 1 < given.count else slct.Done(total)

    return await slct.loop(trip, (0, 0))


def end_with_parent() -> None:
    os.read(0, 1)
    os._exit(0)


threading.Thread(target=end_with_parent, daemon=True).start()
WORKFLOWS = [chain, fan_out, signalled, page, in_turn, at_once, paged, queued, order, poll, parcel, courier]
slct.Worker(slct.Client(sys.argv[1:]), workflows=WORKFLOWS).run()
