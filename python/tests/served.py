"""The worker that test_crashes.py runs as a process. Its arguments are the queue and the grace."""

import sys
import threading

import slct

queue, grace = sys.argv[1:]
client = slct.Client()
worker = slct.Worker(client, concurrency=16, grace=float(grace))


@worker.activity(queue)
def square(n: int, task: slct.Task) -> int:
    sys.stdout.write(f"{n} {task.idempotency_key}\n")
    return n * n


@worker.activity(queue)
def receive(chan: str) -> str:
    return client.recv(chan, str).value


@worker.activity(queue)
def hang(task: slct.Task) -> int:
    if task.attempt == 1:
        client.send(f"{queue}.hangs", None)
        threading.Event().wait()
    return task.attempt


worker.run()
