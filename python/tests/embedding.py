"""`slct.embed`. Its name keeps this file out of other runs, and python-embedded.test.ts runs it."""

import asyncio
import inspect
import json
import os
import re
import signal
import socket
import subprocess
import sys
import threading
import time
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

import slct

ROOT = Path(__file__).parents[2]


@slct.step
async def double(n: int) -> int:
    return 2 * n


@slct.workflow(version=1)
async def twice(n: int) -> int:
    return await double(n)


@pytest.fixture
def project(tmp_path, monkeypatch):
    """A folder that has the command where npm puts it."""
    (tmp_path / "node_modules/.bin").mkdir(parents=True)
    (tmp_path / "node_modules/.bin/slct").symlink_to(ROOT / "dist/src/main.js")
    monkeypatch.chdir(tmp_path)
    return tmp_path


def endpoint_of(project):
    return json.loads((project / ".slct-data/endpoint.json").read_text())


def until(what, condition):
    end = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < end, what
        time.sleep(0.005)


@contextmanager
def working(client):
    worker = slct.Worker(client, workflows=[twice])
    (thread := threading.Thread(target=worker.run)).start()
    try:
        yield
    finally:
        worker.stop()
        thread.join()


def test_the_program_of_the_manual_ends_by_itself(project):
    [program] = re.findall(r"```python\n(.*?)```", (ROOT / "docs/embedded.md").read_text(), re.DOTALL)
    (project / "program.py").write_text(program)
    env = {**os.environ, "PYTHONPATH": str(ROOT / "python")}
    ran = subprocess.run([sys.executable, "program.py"], env=env, capture_output=True, timeout=120)
    assert (ran.returncode, ran.stdout, ran.stderr) == (0, b"42\n", b"")


def test_clients_and_workers_follow_a_killed_node_to_another_port(project):
    with slct.embed(waits_max=77) as node, working(client := node.client(namespace="shop")):
        assert client.start(twice, 1).result(timeout=30) == 2
        before = endpoint_of(project)
        assert before["settings"] == {"SLCT_WAITS_MAX": "77"}
        with closing(socket.socket()) as stranger:
            stranger.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)

            def has_port():
                try:
                    stranger.bind(("127.0.0.1", before["port"]))
                except OSError:
                    return False
                # Now the port is refused to the node, and clients that come to it are refused too.
                stranger.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 0)
                return True

            os.kill(before["pid"], signal.SIGKILL)
            until("the port is free", has_port)
            assert client.start(twice, 2).result(timeout=60) == 4
        assert node.endpoint == f"http://127.0.0.1:{endpoint_of(project)['port']}"
        assert endpoint_of(project)["port"] != before["port"]
        assert client._transport.settings.locate(f"http://127.0.0.1:{before['port']}").token != node.token

        async def start():
            return await (await node.async_client(namespace="shop").start(twice, 3)).result(timeout=30)

        assert asyncio.run(start()) == 6
    assert '"event":"stopped"' in (project / ".slct-data/node.log").read_text()


def test_a_client_takes_the_options_of_any_client(project):
    for make in (slct.Embedded.client, slct.Embedded.async_client):
        lacking = inspect.signature(slct.Client.__init__).parameters.keys() - inspect.signature(make).parameters.keys()
        assert lacking == {"endpoints", "token", "token_file", "verify"}
    written = []
    codec = slct.Codec("noting", lambda data: written.append(data) or data, bytes)
    with slct.embed() as node:
        node.client(codec=codec).start(twice, 4711)
    assert b"4711" in b"".join(written)


def test_a_killed_command_is_started_again(project):
    with slct.embed() as node:
        killed = node._keeper
        killed._process.kill()
        until("another command", lambda: node._keeper is not killed)
        os.kill(endpoint_of(project)["pid"], signal.SIGKILL)
        assert (client := node.client()).start(twice, 1).created
    with slct.embed():
        assert client.start(twice, 2).created


def test_the_errors_of_the_command_are_raised(project):
    with pytest.raises(slct.SlctError, match="Use retention_ms") as raised:
        slct.embed(retention_sm=1)
    assert raised.value.code == "bad_request"
    with pytest.raises(slct.SlctError, match=r"has failed: .*unknown command.*Install the wheel"):
        slct.embed(command=["sh", "-c", "echo unknown command $0; exit 64"])


def test_without_the_command_it_says_what_to_install(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "argv", ["program.py"])
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(slct.SlctError, match=r"needs the command `slct`.*wheel.*npm install \./slct"):
        slct.embed()
