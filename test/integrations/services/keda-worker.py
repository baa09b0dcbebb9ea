"""A Python worker for the types of deploy/keda.yaml. Its step and its activity each wait for a line on stdin."""

import asyncio
import os
import sys

import slct


def hold(name: str) -> None:
    print(name, flush=True)
    sys.stdin.readline()


@slct.step
async def pack() -> None:
    await asyncio.to_thread(hold, "step")


@slct.workflow(version=1)
async def order() -> None:
    await pack()


worker = slct.Worker(slct.Client(namespace=os.environ["SLCT_NAMESPACE"]), workflows=[order])


@worker.activity("mail", "send")
def send(_: None, __: slct.Task) -> None:
    hold("activity")


worker.run()
