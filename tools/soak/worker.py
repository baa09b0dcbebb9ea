"""A Python worker of the soak test: `worker.py DIR ENDPOINT…`. It ends when its standard input does."""

import json
import os
import sys
import threading
import time
from dataclasses import dataclass
from pathlib import Path

import slct

worker = slct.Worker(slct.Client(sys.argv[2:]), concurrency=8)


@dataclass
class Order:
    run: str
    amount: int


@worker.activity("python", "tax")
def tax(order: Order, task: slct.Task) -> int:
    effect = {"run": order.run, "step": "tax", "key": task.idempotency_key, "atMs": time.time() * 1000}
    with Path(sys.argv[1], "effects.jsonl").open("a") as effects:
        effects.write(json.dumps(effect) + "\n")
    time.sleep(0.3)
    return order.amount * 2


def end_with_parent() -> None:
    os.read(0, 1)
    os._exit(0)


threading.Thread(target=end_with_parent, daemon=True).start()
worker.run()
