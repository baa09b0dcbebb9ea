"""The workflow of payments.ts: `payments.py DIR ENDPOINT…`."""

import sys
from pathlib import Path

import slct

folder = Path(sys.argv[1])


def add_effect(line: str) -> None:
    with (folder / "effects").open("a") as effects:
        effects.write(f"{line}\n")


@slct.step
async def hold(account: str) -> None:
    add_effect(f"hold {account}")


@slct.step
async def wire(account: str) -> None:
    if not (folder / f"account-{account}").exists():
        raise slct.Failure("the account is locked")
    add_effect(f"wire {account}")


@slct.workflow(version=1)
async def payout(account: str) -> str:
    await hold(account)
    await wire(account)
    return await slct.inbox("receipt", str)


slct.Worker(slct.Client(sys.argv[2:]), workflows=[payout], grace=3).run()
