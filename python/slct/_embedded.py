"""A node of the program's own, with no server to start.

The command `slct embed` does all the work: it finds or starts the node, and starts it again after a crash. This module
runs that command, and reads from it where the node is.
"""

import json
import logging
import os
import re
import shlex
import subprocess
import sys
import threading
from collections import deque
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, TypeAlias, TypeVar

from slct_command import HELP, find_command

from ._client.client import AsyncClient, BaseClient, Client
from ._errors import SlctError
from ._http.request import Duration
from ._http.settings import Address
from ._interceptors import Interceptor
from ._values.codec import Codec

log = logging.getLogger("slct")

Option: TypeAlias = str | int | float | bool | os.PathLike[str] | Sequence[str] | None
C = TypeVar("C", bound=BaseClient)

# In seconds. The command itself gives up on a start after 60 s, and on a stop after 30 s.
START_MAX = 90
STOP_MAX = 40
EXIT_MAX = 1
RESTART_PAUSE_FIRST = 0.5
RESTART_PAUSE_MAX = 10.0
# An error shows this many of the command's last lines.
LINES_MAX = 5


def embed(
    dir: str | os.PathLike[str] = ".slct-data", *, command: Sequence[str] | None = None, **options: Option
) -> "Embedded":
    """Finds the node of a folder, or starts it. Blocks until the node serves, which takes about a second.

    See docs/embedded.md.

    Args:
        dir: The folder of the node's data. It is created if it is missing.
        command: How to run `slct`. Default: the one of the wheel for your platform. With the small wheel, the one in
            `node_modules/.bin` here or above, or on the PATH.
        options: Options of the node: `backup_to="s3://…"` is `--backup-to`. `release=True` ends the hold with
            which a restored folder begins.

    Raises SlctError: `bad_request` for a wrong option or folder, and `unreachable` if the command is missing,
    or the node cannot start.
    """
    for name in options.keys() & {"client", "namespace", "retry_for", "interceptors", "codec"}:
        raise SlctError("bad_request", f"{name} is not an option of a node. Give a client's options to node.client()")
    named = {re.sub("_(.)", lambda found: found[1].upper(), name): value for name, value in options.items()}
    given = {name: value for name, value in named.items() if value is not None}
    return Embedded(command or _find_command(), json.dumps({**given, "dir": os.path.abspath(dir)}, default=_text_of))


def _text_of(value: object) -> str:
    if isinstance(value, os.PathLike):
        return os.fsdecode(value)
    raise SlctError("bad_request", f"An option of embed is a string, number, boolean, path or list, not {type(value)}")


def _with_own_names(message: str) -> str:
    """The command names options as TypeScript does."""
    if not message.startswith("The options of embed"):
        return message
    message = message.replace("belong into `client`", "go to node.client()")
    return re.sub("(?<=[a-z])[A-Z](?=[a-z])", lambda found: f"_{found[0].lower()}", message)


def _find_command() -> list[str]:
    found = find_command([Path(sys.argv[0]).absolute().parent] if sys.argv else [])
    if found is None:
        raise SlctError("unreachable", f"embed needs the command `slct`, which was not found. {HELP}")
    return found


class Embedded:
    """A running node, from `embed`. As a context manager it calls `close` at the end."""

    def __init__(self, command: Sequence[str], options: str) -> None:
        self._command = [*command, "embed"]
        self._options = options
        self._pid = os.getpid()
        self._closed = threading.Event()
        # It keeps `close` from missing a command that is being started again.
        self._starting = threading.Lock()
        self._keeper = _Keeper(self._command, options)
        self._first, self._token = self._keeper.first["Endpoint"], self._keeper.first["Token"]
        self._address: Address | None = None
        self._note(self._keeper.first)
        threading.Thread(target=self._follow, name="slct-embedded", daemon=True).start()

    @property
    def endpoint(self) -> str:
        """The current base URL of the node, for other clients."""
        return self._endpoint

    @property
    def token(self) -> str:
        """The token for other clients. It has all rights."""
        return str(self._token)

    def client(
        self,
        *,
        namespace: str | None = None,
        retry_for: Duration = 30,
        interceptors: Sequence[Interceptor] = (),
        codec: Codec | Sequence[Codec] | None = None,
    ) -> Client:
        """A client that follows the node through restarts. The arguments are those of `Client`."""
        return self._connect(Client, namespace=namespace, retry_for=retry_for, interceptors=interceptors, codec=codec)

    def async_client(
        self,
        *,
        namespace: str | None = None,
        retry_for: Duration = 30,
        interceptors: Sequence[Interceptor] = (),
        codec: Codec | Sequence[Codec] | None = None,
    ) -> AsyncClient:
        """`client` for asyncio."""
        return self._connect(
            AsyncClient, namespace=namespace, retry_for=retry_for, interceptors=interceptors, codec=codec
        )

    def close(self) -> None:
        """Stops the node in order, unless another program uses it. In a child of `fork` it does nothing."""
        if os.getpid() != self._pid or self._closed.is_set():
            return
        self._closed.set()
        with self._starting:
            self._keeper.close()

    def __enter__(self) -> "Embedded":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _connect(self, kind: type[C], **options: Any) -> C:
        client = kind(self._first, token=self._token, **options)
        client._transport.settings = replace(client._transport.settings, embedded={self._first: self._locate})
        return client

    def _locate(self) -> Address | None:
        """After `close` no command reports a new node, so a client gets the last one that the folder has had."""
        if not self._closed.is_set():
            return self._address
        with suppress(OSError, ValueError, KeyError):
            last = json.loads(Path(json.loads(self._options)["dir"], "endpoint.json").read_bytes())
            if last["token"] == self._token:
                return Address(f"http://127.0.0.1:{last['port']}", last.get("processToken", self._token))
        return None

    def _follow(self) -> None:
        while True:
            report: dict[str, Any] | None = self._keeper.first
            while report is not None:
                self._note(report)
                report = self._keeper.read()
            # Without the command, this program would not learn of the end of the node.
            self._address = None
            self._keeper.end()
            if not self._restart():
                return

    def _note(self, report: dict[str, Any]) -> None:
        self._endpoint: str = report["Endpoint"]
        token = report["ProcessToken"]
        self._address = None if token is None else Address(self._endpoint, token)

    def _restart(self) -> bool:
        """Starts the command again after it was killed, or the node would stop. Returns false after `close`."""
        pause = RESTART_PAUSE_FIRST
        while not self._closed.wait(pause):
            try:
                with self._starting:
                    if not self._closed.is_set():
                        self._keeper = _Keeper(self._command, self._options)
                        return True
            except SlctError as error:
                log.warning("%s", error)
                if error.code == "bad_request":
                    break
            pause = min(2 * pause, RESTART_PAUSE_MAX)
        return False


class _Keeper:
    """One process of `slct embed`. It ends when its input does, so with this program at the latest."""

    def __init__(self, command: Sequence[str], options: str) -> None:
        pipe = subprocess.PIPE
        env = {**os.environ, "SLCT_EMBED_FOLLOW": "yes"}
        # In a session or group of its own it does not get the Ctrl-C of the program, whose workers can then finish.
        apart: dict[str, Any] = {"start_new_session": True}
        if sys.platform == "win32":
            apart = {"creationflags": subprocess.CREATE_NEW_PROCESS_GROUP}
        try:
            self._process = subprocess.Popen(
                command, bufsize=0, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT, env=env, **apart
            )
        except OSError as error:
            raise SlctError("unreachable", f"`{shlex.join(command)}` cannot be run: {error}. {HELP}") from None
        self._said: deque[str] = deque(maxlen=LINES_MAX)
        self._is_serving = False
        limit = threading.Timer(START_MAX, self._process.kill)
        limit.start()
        try:
            self._write(options)
            first = self.read()
            if first is None:
                said = " ".join(self._said) or f"no response within {START_MAX} s"
                raise SlctError("unreachable", f"`{shlex.join(command)}` has failed: {said}. {HELP}")
            if "Error" in first:
                raise SlctError(first["Code"], _with_own_names(first["Error"]))
        except BaseException:
            self.end()
            raise
        finally:
            limit.cancel()
        self.first = first
        self._is_serving = True

    def read(self) -> dict[str, Any] | None:
        """The next report, or None when the command has ended. Other lines are its warnings."""
        assert self._process.stdout is not None
        while line := self._process.stdout.readline():
            if line.startswith((b'{"Endpoint"', b'{"Code"')):
                return dict(json.loads(line))
            self._said.append(line.decode(errors="replace").strip())
            if self._is_serving:
                log.warning("%s", self._said[-1])
        return None

    def close(self) -> None:
        self._write("close")
        try:
            self._process.wait(STOP_MAX)
        except subprocess.TimeoutExpired:
            self._process.kill()

    def end(self) -> None:
        """Frees the process and its pipes. Only the thread that reads may call it."""
        assert self._process.stdin is not None and self._process.stdout is not None
        self._process.stdin.close()
        self._process.stdout.close()
        try:
            self._process.wait(EXIT_MAX)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()

    def _write(self, line: str) -> None:
        assert self._process.stdin is not None
        # If the command has ended, its output says why.
        with suppress(OSError, ValueError):
            self._process.stdin.write(f"{line}\n".encode())
