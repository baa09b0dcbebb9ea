"""The Python worker that test_workflow_large.py kills. python-callers.ts has the same workflows in TypeScript."""

from dataclasses import dataclass
from typing import Any

import slct


@dataclass
class Order:
    text: str
    log: str
    queue: str


@slct.step
async def render(log: str) -> bytes:
    with open(log, "a") as file:
        file.write("render\n")
    return b"\x07" * 8 * 2**20


@slct.workflow(version=1)
async def measure(scan: bytes) -> int:
    return len(scan)


@slct.workflow(version=1)
async def report(order: Order) -> dict[str, Any]:
    scan = await render(order.log)
    size = await slct.call(measure, scan)
    await slct.inbox("go")
    inverted = (await slct.call("invert", scan, queue=order.queue))["inverted"]
    return {"text": len(order.text), "size": size, "isBytes": isinstance(inverted, bytes), "inverted": inverted}


slct.Worker(slct.Client(), workflows=[report, measure]).run()
