"""The Python worker of all-disks.test.ts. It prints each payment with its idempotency key."""

import json
import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[3] / "python"))

import slct


@slct.step
async def read(scan: str) -> str:
    return scan.upper()


@slct.step
async def pay(run: str, amount: int) -> int:
    print(json.dumps([run, amount, slct.current_step().idempotency_key]), flush=True)
    return amount


@slct.workflow(version=1, name="python", idempotency_keys="id")
async def payout(scan: str) -> list:
    text = await read(scan)
    amount = await slct.inbox("amount")
    await slct.inbox("approve")
    return [await pay(slct.info().id, amount), text]


codec = slct.encrypted(bytes.fromhex(os.environ["RUN_KEY"]))
slct.Worker(slct.Client(codec=codec), workflows=[payout]).run()
