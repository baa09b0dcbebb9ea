"""The activity of support.ts: `support.py DIR ENDPOINT…`."""

import sys
from pathlib import Path

import slct

folder = Path(sys.argv[1])
worker = slct.Worker(slct.Client(sys.argv[2:]), concurrency=16, grace=3)


@worker.activity("python", "translate")
def translate(ticket: str, task: slct.Task) -> str:
    """Keeps running until the customer creates the file of its ticket."""
    (folder / f"begun-{ticket}").touch()
    while not (folder / f"dictionary-{ticket}").exists():
        if task.wait_cancelled(0.05):
            return "cancelled"
    with (folder / "effects").open("a") as effects:
        effects.write(f"translate {ticket}\n")
    return f"translated {ticket}"


worker.run()
