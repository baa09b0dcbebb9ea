"""The workflows of definitions.ts in Python, with default options: `python_worker.py ENDPOINT…`.

It ends when its standard input does.
"""

import asyncio
import os
import sys
import threading
from dataclasses import dataclass

import slct


@dataclass
class Input:
    seed: int
    count: int


@slct.step
async def advance(value: int) -> int:
    return value * 16_807 % 2_147_483_647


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


def end_with_parent() -> None:
    os.read(0, 1)
    os._exit(0)


threading.Thread(target=end_with_parent, daemon=True).start()
slct.Worker(slct.Client(sys.argv[1:]), workflows=[chain, fan_out, signalled]).run()
