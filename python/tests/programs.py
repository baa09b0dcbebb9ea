"""Real processes for the tests. Nodes run the build: `npm run build` comes first."""

import json
import os
import re
import signal
import socket
import subprocess
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

import httpx

ROOT = Path(__file__).resolve().parents[2]
# How long a test waits for anything, in seconds.
PATIENCE = 30


def wait_for(ask, within=PATIENCE):
    """Returns the first true value of `ask`."""
    end = time.monotonic() + within
    while not (response := ask()):
        assert time.monotonic() < end, f"waited {within} s in vain"
        time.sleep(0.02)
    return response


@contextmanager
def running(*command, env=None, **options):
    with subprocess.Popen(command, env={**os.environ, **(env or {})}, text=True, **options) as process:
        try:
            yield process
        finally:
            process.terminate()
            try:
                process.wait(PATIENCE)
            finally:
                process.kill()


def free_ports(count):
    """The first of so many free ports in a row, below those that the system gives to connections."""
    for first in range(20000 + os.getpid() % 10000, 32000, count):
        with ExitStack() as sockets:
            try:
                for port in range(first, first + count):
                    sockets.enter_context(socket.socket()).bind(("127.0.0.1", port))
            except OSError:
                continue
            return first
    raise OSError("no free ports")


class Cluster(ExitStack):
    """Nodes, started by the script of `npm start`."""

    def __init__(self, directory, *flags, nodes=3):
        super().__init__()
        self._directory = directory
        self._nodes = {}
        self._start("--nodes", str(nodes), "--port", str(free_ports(nodes)), *flags)
        self.endpoints = [node["api"] for node in self._nodes.values()]

    def leader(self):
        def ask():
            nodes = httpx.get(f"{self.endpoints[0]}/cluster", trust_env=False).json()["Nodes"]
            return next((node["ID"] for node in nodes if node["Role"] == "leader" and node["Reachable"]), None)

        return wait_for(ask)

    @contextmanager
    def killed(self, id):
        os.kill(self._nodes[id]["pid"], signal.SIGKILL)
        try:
            yield
        finally:
            self._start("--only", id)

    @contextmanager
    def frozen(self, *endpoints):
        pids = [node["pid"] for node in self._nodes.values() if node["api"] in endpoints]
        for pid in pids:
            os.kill(pid, signal.SIGSTOP)
        try:
            yield
        finally:
            for pid in pids:
                os.kill(pid, signal.SIGCONT)

    def _start(self, *flags):
        command = "node", ROOT / "scripts/cluster.ts", "--data", self._directory, *flags
        script = self.enter_context(running(*command, stdout=subprocess.PIPE))
        ready = next(line for line in script.stdout if line.startswith("READY "))
        self._nodes |= {node["id"]: node for node in json.loads(ready.removeprefix("READY "))["nodes"]}


def manual_blocks(*pages):
    """The blocks of Python in these pages of the manual."""
    text = "".join((ROOT / "docs" / page).read_text() for page in pages)
    return re.findall(r"```python\n(.*?)```", text, re.DOTALL)
