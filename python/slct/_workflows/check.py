"""`slct.check`: replays the stored runs with new code before a deployment. It only reads, and runs no step."""

import asyncio
import os
import re
import secrets
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from queue import SimpleQueue
from typing import Any, Literal

from .. import _background
from .._client.client import AsyncClient, Client
from .._errors import SlctError
from .._http.request import given
from .._http.settings import Settings, read_hosts
from .._values.large import Large
from .._worker.transfers import Recent, Transfers
from .definitions import Batch, Debounce, Definitions, Workflow
from .replay.executions import Executions
from .session.exchange import Exchange
from .session.service import is_refusal
from .session.session import Session
from .session.wire import Wire


@dataclass(frozen=True)
class Finding:
    """A problem that `count` runs share, or code that only old runs need. `runs` has up to ten IDs."""

    verdict: Literal["breaks", "warn", "keep", "remove"]
    code: str
    workflow: str
    version: str
    count: int
    runs: Sequence[str]
    message: str
    place: str | None = None


@dataclass(frozen=True)
class Checked:
    """How many runs a check has looked at. `skipped` are open runs that are not for this code."""

    open: int
    completed: int
    failed: int
    skipped: int


@dataclass(frozen=True)
class CheckReport:
    """`ok` is false if a finding has the verdict `breaks`. `raw` is the report as JSON."""

    ok: bool
    findings: Sequence[Finding]
    checked: Checked
    raw: Mapping[str, Any] = field(repr=False, compare=False)


def check(
    client: Client | AsyncClient,
    *,
    workflows: Sequence[Workflow[Any, Any]],
    batches: Sequence[Batch | Debounce] = (),
    types: Sequence[str] = (),
    ignore: Sequence[str] = (),
    samples: int | None = None,
    hosts: str | Sequence[str] | None = None,
) -> CheckReport:
    """Blocks until the stored runs are replayed. Raises SlctError if no host can make the check.

    `python -m slct check shop.py` does the same with the variables `workflows`, `batches` and `codec` of a module. See
    docs/sdk/changing-code.md#check-before-you-deploy.

    Args:
        types: Checks only the workflows with these names.
        ignore: Leaves out workflows that other workers run. Otherwise they count as dropped.
        samples: How many completed runs of each version are replayed. Default: 100.
        hosts: The URLs of the hosts, as for a Worker.
    """
    if asyncio._get_running_loop() is not None:
        raise RuntimeError("An event loop runs in this thread: use `await asyncio.to_thread(slct.check, …)`")
    definitions = Definitions(workflows, batches=batches)
    settings = read_hosts(hosts, client._transport.settings, client._verify, os.environ)
    options = given(Types=_names(types), Ignore=_names(ignore), Samples=samples)
    declaration = definitions.declare() | given(Namespace=settings.namespace or None, Check=options)
    transfers = _Downloads(client._transport, client._namespace)
    for endpoint in settings.endpoints:
        outcome = _replay(endpoint, settings, definitions, declaration, transfers)
        if not isinstance(outcome, SlctError):
            return _read(outcome)
        if is_refusal(error := outcome):
            break
    raise error


class _Downloads(Transfers):
    """A check may only read. The host stores nothing of it, so a reference needs no object."""

    async def put(
        self,
        large: Large,
        gives_up: Callable[[], bool] = lambda: False,
        recent: Recent | None = None,
        *,
        is_result: bool = False,
    ) -> Any:
        return large.encoded(self.codecs).reference(f"slctv1~check~~0~{'0' * 24}~{large.sha256}")


def _names(names: Sequence[str]) -> list[str] | None:
    return ([names] if isinstance(names, str) else list(names)) or None


def _replay(
    endpoint: str, settings: Settings, definitions: Definitions, declaration: Wire, transfers: Transfers
) -> Wire | SlctError:
    session = Session(endpoint, settings, f"check#{secrets.token_hex(4)}")
    messages: SimpleQueue[Wire | None] = SimpleQueue()
    exchange = Exchange(transfers, messages.put, session.send)

    def take(message: Wire) -> None:
        (exchange.take if message["Is"] in ("turns", "forget") else messages.put)(message)

    running = _background.submit(session.run(declaration, take))
    running.add_done_callback(lambda _: messages.put(None))
    executions = None
    try:
        while (message := messages.get()) is not None:
            if message["Is"] == "session":
                executions = Executions(definitions, session.bytes_max, "pause", codecs=transfers.codecs, is_check=True)
            elif message["Is"] == "report":
                report: Wire = message["Report"]
                for finding in report["findings"]:
                    finding["message"] = re.sub(
                        r"^p\.since\(", "slct.since(", transfers.codecs.reveal(finding["message"])
                    )
                return report
            elif message["Is"] in ("turns", "forget") and executions is not None:
                for answer in executions.take(message):
                    _background.loop().call_soon_threadsafe(exchange.answer, answer)
        return running.result()
    finally:
        running.cancel()
        _background.loop().call_soon_threadsafe(exchange.close)
        if executions is not None:
            executions.forget_all()


def _read(report: Wire) -> CheckReport:
    def known(kind: Any, wire: Wire) -> Any:
        return kind(**{name: value for name, value in wire.items() if name in kind.__dataclass_fields__})

    findings = [known(Finding, one) for one in report["findings"]]
    return CheckReport(report["ok"], findings, known(Checked, report["checked"]), report)
