"""Serves the activity that workflow.ts calls. SLCT_ENDPOINTS names the nodes; the default is the local one."""

import logging
import re
from dataclasses import dataclass
from decimal import Decimal

import slct


@dataclass
class Page:
    name: str
    text: str


@dataclass
class Scan:
    total: Decimal
    lines: int


worker = slct.Worker(slct.Client(), concurrency=8)


@worker.activity("ocr", "scan")
def scan(page: Page, task: slct.Task) -> Scan:
    amounts = [Decimal(amount) for amount in re.findall(r"\d+\.\d\d", page.text)]
    if not amounts:
        raise slct.Failure(f"{page.name} has no amounts", code="unreadable")
    return Scan(total=sum(amounts, Decimal()), lines=len(amounts))


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO)
    worker.run()
