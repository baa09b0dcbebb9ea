"""The Python programs of the manual pass `mypy --strict`, and those of docs/sdk/limits.md run."""

import os
import re
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import ModuleType

import httpx
import pytest

import slct
from programs import PATIENCE, ROOT, manual_blocks

# What a block takes for granted, if it does not begin with its own imports.
PRELUDE = """\
import asyncio, logging, os, re, httpx, slct
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import timedelta
from decimal import Decimal
"""
FROM_OTHER_PAGES = {
    "docs/sdk/activities.md": "from worker import Page, Scan",
    "docs/sdk/workers.md": "from docs_python_asyncio_md.program_0 import remind\nimport sentry_sdk  # type: ignore",
}
FROM_THE_GUIDE = "from docs_sdk_guide_md.program_0 import Approval, Order, charge, checkout, refund, render"


def programs_of(page):
    """The files of a page. A block that begins with `# name.py` or an import begins one, and others continue it."""
    files = {}
    for block in re.findall(r"^```python\n(.*?)^```$", (ROOT / page).read_text(), re.DOTALL | re.MULTILINE):
        if named := re.match(r"# (\w+)\.py\n", block):
            files[named[1]] = block
        elif block.startswith(("import ", "from ")):
            files[f"program_{len(files)}"] = block
        elif files:
            files[next(reversed(files))] += block
        else:
            files["program_0"] = "\n".join([PRELUDE, FROM_THE_GUIDE, FROM_OTHER_PAGES.get(page, ""), block])
    return files


def test_mypy_accepts_the_manual_and_finds_exactly_the_marked_mistakes(tmp_path):
    pytest.importorskip("mypy")
    pages = [path for path in (ROOT / "docs").rglob("*.md") if path.parent.name != "reference"]
    for path in [ROOT / "README.md", ROOT / "python/README.md", *pages]:
        page = path.relative_to(ROOT).as_posix()
        package, files = re.sub(r"\W", "_", page), programs_of(page)
        # The tests of testing.md import the first program of the guide.
        modules = {"shop": "docs_sdk_guide_md.program_0"} | {name: f"{package}.{name}" for name in files}
        for name, text in files.items():
            for short, whole in modules.items():
                text = text.replace(f"\nfrom {short} import", f"\nfrom {whole} import")
                text = text.replace(f"\nimport {short}\n", f"\nimport {whole} as {short}\n")
            (tmp_path / package).mkdir(exist_ok=True)
            (tmp_path / package / "__init__.py").touch()
            (tmp_path / package / f"{name}.py").write_text(text)
    examples = [*(ROOT / "examples/python").glob("*.py"), *(ROOT / "examples/invoices").glob("*.py")]
    checked = tmp_path, *examples, "tests/typed_workflows.py"
    command = sys.executable, "-m", "mypy", "--strict", "--cache-dir", ROOT / ".mypy_cache", *checked
    done = subprocess.run(command, cwd=ROOT / "python", capture_output=True, text=True)
    assert done.returncode == 0, done.stdout


@pytest.fixture
def limits(monkeypatch, cluster, name):
    """The programs of the page as a module. They continue the first program of the guide."""
    monkeypatch.setenv("SLCT_ENDPOINTS", ",".join(cluster.endpoints))
    monkeypatch.setenv("SLCT_NAMESPACE", name)
    monkeypatch.setitem(sys.modules, "limits", page := ModuleType("limits"))
    vars(page).update(os=os, httpx=httpx)
    exec("\n".join([manual_blocks("sdk/guide.md")[0], *manual_blocks("sdk/limits.md")]), vars(page))
    return page


@pytest.fixture
def limited_client(limits):
    """Runs the worker of the page."""
    (thread := threading.Thread(target=limits.worker.run)).start()
    with slct.Client() as client:
        yield client
    limits.worker.stop(at_once=True)
    thread.join(PATIENCE)


def test_the_exports_of_a_tenant_do_not_overlap(limits, limited_client):
    runs = [limits.export_first(limited_client, limits.Job("shop", file)) for file in "abc"]
    assert [run.result(timeout=PATIENCE) for run in runs] == [None] * 3
    mails = sorted(limited_client.list(type="mail"), key=lambda mail: mail.created_at)
    assert mails[0].ended_at <= mails[1].created_at <= mails[1].ended_at <= mails[2].created_at
    assert (mails[2].ended_at - mails[0].created_at).total_seconds() >= 1


def test_a_429_uses_up_no_attempt_of_an_activity(limits, limited_client, work, monkeypatch):
    statuses = [429, 429, 200]

    class Model(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["content-length"]))
            self.send_response(statuses.pop(0))
            self.send_header("retry-after", "0.01")
            self.end_headers()
            self.wfile.write(self.path.encode())

    @slct.workflow(version=1)
    async def ask() -> str:
        retry = slct.Retry(attempts=2, first=3600)
        return await slct.call("translate", limits.Prompt("hello", 1), queue="ai", retry=retry)

    with ThreadingHTTPServer(("127.0.0.1", 0), Model) as model:
        threading.Thread(target=model.serve_forever, args=(0.01,), daemon=True).start()
        monkeypatch.setenv("MODEL_URL", f"http://127.0.0.1:{model.server_port}")
        monkeypatch.setenv("no_proxy", "127.0.0.1")
        work(ask)
        assert limited_client.start(ask).result(timeout=PATIENCE) == "/translate"
        model.shutdown()


def test_a_take_gives_up_after_its_time(limits, slct_cluster):
    client = slct_cluster.client
    client.put_limit("db", 5)
    client.put_limit("tokens", 1000, per=60)
    slct_cluster.worker(workflows=[limits.limited])
    results = [client.start(limits.limited, limits.Order("acme", 1)).result() for _ in range(2)]
    assert [result.split()[0] for result in results] == ["receipt", "busy"]


def test_each_window_starts_one_run(limits, slct_cluster):
    client = slct_cluster.client
    slct_cluster.worker(workflows=[limits.index, limits.insert], batches=limits.batches)
    limits.edit(client)
    for row in "abcd":
        client.add_event("rows", "acme", row)
    slct_cluster.advance(2)
    results = {type: [client.run(run.id).result() for run in client.list(type=type)] for type in ("index", "insert")}
    assert (results["index"], sorted(results["insert"])) == (["abc"], [1, 3])
