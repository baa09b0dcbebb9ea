"""A workflow that waits for two signals: `ledger.py ENDPOINT`. It runs with the package of 0.4.0 and later ones."""

import sys

import slct


@slct.step
async def book(entry: str) -> str:
    print(entry, flush=True)
    return entry.upper()


@slct.workflow(version=1)
async def ledger(opening: str) -> list[str]:
    booked = [await book(opening)]
    for _ in range(2):
        booked.append(await book(await slct.inbox("entry", str)))
    return booked


slct.Worker(slct.Client(sys.argv[1]), workflows=[ledger]).run()
