"""One session with a host: reads its lines, sends messages in batches, and keeps it alive. It runs in the I/O thread.

One upgraded connection carries both directions. Where that is not possible, each batch is a request of its own.
"""

import asyncio
import functools
import logging
import time
from collections import deque
from collections.abc import Awaitable, Callable
from typing import NoReturn
from urllib.parse import quote

from ..._errors import SlctError
from ..._http.failover import Failed, read_response
from ..._http.settings import Settings
from ..._values.forms import from_json, to_json
from .connection import UPGRADED_BYTES_MAX, Connection
from .wire import Wire

log = logging.getLogger("slct.worker")

# In seconds. The first line may take longer than the others, because the host starts with its first session.
SILENCE_MAX = 5.0
OPENING_MAX = 15.0
# A host that still sends lines may be busy with a large turn. Its node ends it after 40 s at most.
REQUEST_MAX = 60.0
TICK = 0.5
KEEP_ALIVE_AFTER = 1.0
# A proxy may leave an upgrade unanswered, which must not delay each new session.
PLAIN_FOR = 60.0

_plain_until: dict[str, float] = {}

_LEVELS = {"debug": logging.DEBUG, "info": logging.INFO, "warn": logging.WARNING, "error": logging.ERROR}


class Session:
    def __init__(self, endpoint: str, settings: Settings, worker: str) -> None:
        self.endpoint = endpoint
        self.bytes_max = 0
        self._connect = functools.partial(Connection, endpoint, settings, worker)
        self._settings = settings
        self._token = settings.current_token
        self._lines = self._connect()
        self._requests = self._connect()
        self._is_reached = False
        self._path: bytes | None = None
        self._partial: list[bytes] = []
        self._outbox: deque[bytes] = deque()
        self._is_due = asyncio.Event()
        self._sent_at = time.monotonic()
        self._end: SlctError | None = None
        self._on_message: Callable[[Wire], object] = lambda _: None

    @property
    def has_opened(self) -> bool:
        return self._path is not None

    @property
    def is_cut(self) -> bool:
        """It was open, and the host has not said why it ended."""
        return self.has_opened and self._end is None

    @property
    def has_old_token(self) -> bool:
        """A host uses the token with which the session was opened, so a new token needs a new session."""
        return self._settings.current_token != self._token

    def send(self, message: bytes) -> None:
        """A session that has ended drops it."""
        self._outbox.append(message)
        self._is_due.set()

    def stop(self, grace: float) -> None:
        """The host takes no new work, and releases the rest after this many seconds."""
        self.send(to_json({"Is": "stop", "Grace": round(grace * 1000)}))

    async def run(
        self,
        declaration: Wire,
        on_message: Callable[[Wire], object],
        until: Callable[[], Awaitable[None]] | None = None,
    ) -> SlctError:
        """Returns why the session has ended, or could not begin. After `stop` the code is `stopped`.

        The worker leaves the session if `until` raises an SlctError.
        """
        self._on_message = on_message
        first, began = to_json(declaration), time.monotonic()
        if len(first) > UPGRADED_BYTES_MAX or began < _plain_until.get(self.endpoint, 0):
            return await self._run(first, until, upgrades=False)
        error = await self._run(first, until, upgrades=True)
        # A node that has no sessions on upgraded connections responds with 400.
        if self.has_opened or not self._is_reached or (self._lines.is_upgraded and error.status not in (None, 400)):
            return error
        self._lines, self._requests = self._connect(), self._connect()
        error = await self._run(first, until, upgrades=False)
        if self.has_opened:
            _plain_until[self.endpoint] = began + PLAIN_FOR
        return error

    async def _run(self, first: bytes, until: Callable[[], Awaitable[None]] | None, *, upgrades: bool) -> SlctError:
        tasks: list[asyncio.Future[None]] = []
        try:
            await self._lines.open()
            self._is_reached = True
            if upgrades and not await self._lines.upgrade():
                raise SlctError("unreachable", f"{self.endpoint} has not upgraded the connection")
            lines = self._lines.post(b"/session", first, self._read)
            tasks = [lines, asyncio.ensure_future(self._send_all()), asyncio.ensure_future(self._watch())]
            if until is not None:
                tasks.append(asyncio.ensure_future(until()))
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            if tasks[1] in done:
                # A host that refuses a request may be about to say why it ends the session.
                await asyncio.wait([lines], timeout=TICK)
            for task in tasks:
                if task.done():
                    task.result()
            self._check(self._lines)
            raise SlctError("unreachable", f"{self.endpoint} has ended the session")
        except SlctError as error:
            return self._end or error
        finally:
            for task in tasks:
                if not task.cancel() and not task.cancelled():
                    task.exception()
            self._lines.close()
            self._requests.close()

    def _read(self, data: bytes) -> None:
        *lines, rest = data.split(b"\n")
        if lines:
            lines[0] = b"".join([*self._partial, lines[0]])
            self._partial.clear()
        self._partial.append(rest)
        for line in lines:
            if line.strip():
                self._take(from_json(line))

    def _take(self, message: Wire) -> None:
        match message["Is"]:
            case "session":
                self._path = b"/session/" + quote(message["Session"], safe="").encode()
                self.bytes_max = message["BytesMax"]
            case "log":
                log.log(_LEVELS.get(message.get("Level", ""), logging.WARNING), "%s", message.get("Text"))
            case "end":
                reason = message.get("Reason") or "no reason is given"
                self._end = SlctError(message["Code"], f"{self.endpoint} has ended the session: {reason}")
        self._on_message(message)

    async def _send_all(self) -> NoReturn:
        if not self._lines.is_upgraded:
            await self._requests.open()
        while True:
            await self._is_due.wait()
            self._is_due.clear()
            if self._path is None:
                continue
            if self._lines.is_upgraded:
                self._lines.send_part(self._batch())
                await self._lines.has_room.wait()
            else:
                await self._post(self._path)
            self._sent_at = time.monotonic()

    async def _post(self, path: bytes) -> None:
        if self._requests.is_closed:
            self._requests = self._connect()
            await self._requests.open()
        await self._requests.post(path, self._batch())
        self._check(self._requests)

    def _batch(self) -> bytes:
        messages, size = [], 2
        while self._outbox and (size == 2 or size + len(self._outbox[0]) < self.bytes_max):
            messages.append(self._outbox.popleft())
            size += len(messages[-1]) + 1
        if self._outbox:
            self._is_due.set()
        return b"[%b]" % b",".join(messages)

    async def _watch(self) -> NoReturn:
        awake_at = time.monotonic()
        while True:
            before = time.monotonic()
            await asyncio.sleep(TICK)
            now = time.monotonic()
            if now - before > 2 * TICK + 1:
                # This process has stood still, which is no silence of the host.
                awake_at = now
            if now - max(awake_at, self._lines.heard_at) > (SILENCE_MAX if self.has_opened else OPENING_MAX):
                raise SlctError("unreachable", f"{self.endpoint} is silent")
            if self.has_old_token:
                raise SlctError("unauthorized", "The token file has changed")
            quiet = now - self._sent_at
            if self.has_opened and min(quiet, now - awake_at) > REQUEST_MAX:
                raise SlctError("timeout", f"{self.endpoint} did not answer in time")
            if quiet >= KEEP_ALIVE_AFTER:
                self._is_due.set()

    def _check(self, connection: Connection) -> None:
        if connection.response.status >= 300:
            refusal = read_response(self.endpoint, connection.received)
            raise refusal.error if isinstance(refusal, Failed) else refusal
