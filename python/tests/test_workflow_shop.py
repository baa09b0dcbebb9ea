"""examples/python under uvicorn, with the commands of its README."""

import json
import re
import shutil
import socket
import subprocess
import sys

import httpx
import pytest

from programs import PATIENCE, ROOT, running, wait_for

for package in ("agents", "fastapi", "uvicorn"):
    pytest.importorskip(package)

EXAMPLE = ROOT / "examples/python"
COMMANDS = re.findall(r"^\$ (.*)\n(\{.*)?", (EXAMPLE / "README.md").read_text(), re.MULTILINE)
INBOX = re.compile("approve-[0-9a-f]+")


@pytest.fixture
def web(cluster, name, tmp_path):
    env = {
        "SLCT_ENDPOINTS": ",".join(cluster.endpoints),
        "SLCT_NAMESPACE": name,
        "PYTHONPATH": f"{ROOT}/python",
        "OPENAI_AGENTS_DISABLE_TRACING": "1",
        "MODEL": "",
    }
    folder = shutil.copytree(EXAMPLE, tmp_path / "shop", ignore=shutil.ignore_patterns("shop.db"))
    with socket.create_server(("127.0.0.1", 0)) as listening:
        command = sys.executable, "-m", "uvicorn", "shop:app", "--fd", str(listening.fileno())
        url = f"http://127.0.0.1:{listening.getsockname()[1]}"
        with (
            running(*command, env=env, cwd=folder, pass_fds=[listening.fileno()]),
            httpx.Client(base_url=url, timeout=2 * PATIENCE, trust_env=False) as web,
        ):
            yield web


def texts_of(lines):
    return (json.loads(line.removeprefix("data: ")).get("text") for line in lines if line.startswith("data: "))


def test_a_refund_as_the_readme_shows_it(web):
    def follow(commands, inbox=""):
        for command, shown in commands:
            here = INBOX.sub(inbox, command).replace("localhost:8000", f"--noproxy '*' {web.base_url}")
            wait_for(lambda here=here, shown=shown: INBOX.sub("", subprocess.getoutput(here)) == INBOX.sub("", shown))

    assert [web.get(path).status_code for path in ("/tickets/7", "/tickets/7/text", "/orders/1")] == [404] * 3
    follow(COMMANDS[:2])
    with web.stream("GET", "/tickets/7/text") as events:
        texts = texts_of(events.iter_lines())
        assert [next(texts) for _ in range(3)] == ["Let ", "me ", "ask. "]
        follow(COMMANDS[2:], web.get("/tickets/7").json()["to_approve"]["inbox"])
        assert list(texts) == ["We ", "have ", "refunded ", "30 ", "EUR.", None]
    again = web.get("/tickets/7/text", headers={"Last-Event-ID": "6"})
    assert list(texts_of(again.iter_lines())) == ["EUR.", None]
    assert web.post("/tickets/7/approve", json={"by": "finance"}).json() == {"error": "ended"}
