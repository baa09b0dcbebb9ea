"""A Python worker of the soak test: `worker.py DIR NAME ENDPOINT…`. It ends when its standard input does."""

import asyncio
import json
import os
import sys
import threading
import time
from dataclasses import dataclass
from pathlib import Path

import slct

WORK_SECONDS = 0.15


@dataclass
class Order:
    run: str
    amount: int


def add_effect(run: str, step: str, key: str) -> None:
    effect = {"run": run, "step": step, "key": key, "atMs": time.time() * 1000}
    with Path(sys.argv[1], "effects.jsonl").open("a") as effects:
        effects.write(json.dumps(effect) + "\n")


@slct.step
async def work(run: str, step: str) -> None:
    add_effect(run, step, slct.current_step().idempotency_key)
    await asyncio.sleep(WORK_SECONDS)


@slct.step(retry=slct.Retry(attempts=1))
def pay_out(run: str) -> None:
    add_effect(run, "pay", slct.current_step().idempotency_key)
    time.sleep(WORK_SECONDS)


@slct.step
async def write_letter(run: str) -> None:
    await work(run, "write")
    for word in ("Your", "claim", "is", "paid"):
        await slct.current_step().publish("letter", word)
        await asyncio.sleep(WORK_SECONDS)


@slct.workflow(version=1)
async def claim(amount: int) -> str:
    run = slct.info().id
    await work(run, "file")
    slct.defer(work, run, "withdraw")
    await slct.call("pack", run)
    await slct.map(lambda page: work(f"{run}/{page}", "scan"), range(4), concurrency=2)
    slct.set_vars(isScanned=True)

    async def collect(votes: list[str]) -> list[str] | slct.Done[list[str]]:
        async with asyncio.timeout(3600):
            votes = [*votes, await slct.inbox("approve", str)]
        return slct.Done(votes) if len(votes) == 2 else votes

    first: list[str] = []
    votes = await slct.loop(collect, first)
    try:
        await pay_out.aio(run)
    except slct.Failure as failure:
        if failure.code != "worker_died":
            raise
    await write_letter(run)
    return f"{amount}, approved by {' and '.join(votes)}"


@slct.workflow(version=1)
async def audit() -> None:
    run = slct.info().id
    request = await slct.request("amount", int)
    place = await slct.take("database")
    await work(run, "open")
    await work(run, "close")
    slct.free(place)
    request.reply(3 * request.value)


@slct.step
async def twice(data: bytes) -> bytes:
    return data + data


@slct.workflow(version=1)
async def double(data: bytes) -> bytes:
    return await twice(data)


worker = slct.Worker(slct.Client(sys.argv[3:]), workflows=[claim, audit, double], concurrency=8)


@worker.activity("python", "tax")
def tax(order: Order, task: slct.Task) -> int:
    add_effect(order.run, "tax", task.idempotency_key)
    time.sleep(0.3)
    return order.amount * 2


def end_with_parent() -> None:
    os.read(0, 1)
    os._exit(0)


threading.Thread(target=end_with_parent, daemon=True).start()
worker.run()
