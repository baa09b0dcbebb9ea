"""Finds the command `slct`, and runs `slct dev --test`."""

import json
import os
import shlex
import subprocess
import tempfile
import threading
from collections.abc import Sequence
from pathlib import Path

import slct_command

from .cluster import Cluster
from .transports import Control

# A node refuses to start with a variable SLCT_… that it does not know.
VARIABLE = "PYTEST_SLCT_COMMAND"
# In seconds.
START_MAX = 60
STOP_MAX = 5

_HELP = f"{slct_command.HELP}. Or set {VARIABLE} to the command."


class ServerError(RuntimeError):
    """The command `slct` is missing, or has not started."""


class Server:
    """One process that serves the clusters of many tests. It ends with this process at the latest.

    The pytest fixture starts one, with the command in `PYTEST_SLCT_COMMAND` if that is set. Without pytest, write `with
    slct.testing.Server() as server, server.cluster() as cluster:`.
    """

    def __init__(self, command: Sequence[str] | None = None, *, folders: Sequence[Path] = ()) -> None:
        """With the small wheel, it also looks for `node_modules/.bin/slct` from `folders` upwards."""
        command = [*(command or find_command(folders)), "dev", "--test"]
        env = {name: value for name, value in os.environ.items() if not name.startswith("SLCT_")}
        pipe = subprocess.PIPE
        with tempfile.TemporaryFile() as errors:
            try:
                # In a session of its own it outlasts a Ctrl-C in a debugger. The end of its input stops it.
                self._process = subprocess.Popen(
                    command, stdin=pipe, stdout=pipe, stderr=errors, env=env, start_new_session=True
                )
            except OSError as error:
                raise ServerError(f"`{shlex.join(command)}` cannot be run: {error}. {_HELP}") from None
            url = self._read_url()
            if url is None:
                self._end_process()
                errors.seek(0)
                said = errors.read().decode(errors="replace").strip()
                raise ServerError(f"`{shlex.join(command)}` has not started. Is it too old? {_HELP}\n{said}")
        self._control = Control(url)

    def cluster(self, *, seed: int = 1, large_values: bool = False) -> Cluster:
        """Makes an empty cluster.

        Args:
            seed: Decides which of several ready cases fires.
            large_values: It has a store in memory, as nodes with `--values-to` have one.
        """
        return Cluster(self._control, seed, large_values)

    def close(self) -> None:
        """Ends the process of the server."""
        self._control.close_now()
        self._end_process()

    def __enter__(self) -> "Server":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _read_url(self) -> str | None:
        urls: list[str] = []

        def read() -> None:
            assert self._process.stdout is not None
            with self._process.stdout as lines:
                if line := next((one for one in lines if one.startswith(b"READY ")), None):
                    urls.append(json.loads(line.removeprefix(b"READY "))["URL"])

        reader = threading.Thread(target=read, name="slct-test-server", daemon=True)
        reader.start()
        reader.join(START_MAX)
        return urls[0] if urls else None

    def _end_process(self) -> None:
        assert self._process.stdin is not None
        self._process.stdin.close()
        # A child of `fork` may keep the input open.
        self._process.terminate()
        try:
            self._process.wait(STOP_MAX)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()


def find_command(folders: Sequence[Path]) -> list[str]:
    if given := os.environ.get(VARIABLE, "").strip():
        return [given] if os.path.isfile(given) else shlex.split(given, posix=os.name != "nt")
    if found := slct_command.find_command(folders):
        return found
    raise ServerError(f"Tests of workflows need the command `slct`, which was not found. {_HELP}")
