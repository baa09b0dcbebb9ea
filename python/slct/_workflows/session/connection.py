"""A connection to a node, plain or upgraded. A request through httpx costs more than several steps."""

import asyncio
import time
from collections.abc import Callable
from contextlib import suppress
from typing import cast

import httpx

from ..._errors import SlctError
from ..._http.failover import Response
from ..._http.settings import Address, Settings
from ..._http.unreachable import not_running, unreachable
from .responses import PartReader, ResponseReader

CONNECT_MAX = 3.0
UPGRADE_MAX = 2.0
# After so many seconds, the next address of a name is tried too (RFC 8305).
NEXT_ADDRESS_AFTER = 0.25
# A node closes a connection after 120 s.
IDLE_MAX = 60.0
# A larger request needs plain HTTP.
UPGRADED_BYTES_MAX = 64 * 1024


class Connection(asyncio.Protocol):
    """It has one request at a time. Every problem is an SlctError."""

    def __init__(self, endpoint: str, settings: Settings, worker: str = "") -> None:
        self._endpoint = endpoint
        self._settings = settings
        self._address = settings.locate(endpoint)
        address = self._address or Address(endpoint, "")
        self._url = httpx.URL(address.url)
        self._prefix = self._url.raw_path.rstrip(b"/")
        token = f"Authorization: Bearer {address.token}\r\n" if address.token else ""
        host = self._url.netloc.decode()
        self._head = f"Host: {host}\r\nSlct-Worker: {worker}\r\n{token}Content-Type: application/json\r\n".encode()
        self._transport: asyncio.Transport | None = None
        self._ended: asyncio.Future[None] | None = None
        self._on_body: Callable[[bytes], object] | None = None
        self.response = ResponseReader()
        # The parts of the body that `on_body` has not got.
        self._parts: list[bytes] = []
        self.heard_at = time.monotonic()
        self.is_closed = False
        self.is_upgraded = False
        self.has_room = asyncio.Event()
        self.has_room.set()

    @property
    def received(self) -> Response:
        return Response(self.response.status, self.response.headers, b"".join(self._parts))

    def can_send(self, request: httpx.Request) -> bool:
        """Whether this idle connection is fit for the request. An embedded node has another port after each start."""
        return not self.is_closed and time.monotonic() - self.heard_at < IDLE_MAX and request.url.port == self._url.port

    async def open(self) -> None:
        if self._address is None or self._address != self._settings.locate(self._endpoint):
            raise not_running(self._endpoint).error
        try:
            await asyncio.wait_for(self._connect(), CONNECT_MAX)
        except (OSError, asyncio.TimeoutError) as error:
            raise unreachable(self._endpoint, error, self._settings.authority).error from None

    async def _connect(self) -> None:
        url, loop = self._url, asyncio.get_running_loop()
        tls = self._settings.tls if url.scheme == "https" else None
        host, port = url.raw_host.decode(), url.port or (443 if tls else 80)
        await loop.create_connection(lambda: self, host, port, ssl=tls, happy_eyeballs_delay=NEXT_ADDRESS_AFTER)

    async def exchange(self, request: httpx.Request) -> Response:
        """Sends a whole request by plain HTTP. It connects if necessary, and then can also raise OSError."""
        lines = [
            b"%b %b HTTP/1.1" % (request.method.encode(), request.url.raw_path),
            *map(b": ".join, request.headers.raw),
        ]
        if b"\n" in (joined := b"".join(lines)) or b"\r" in joined:
            raise ConnectionError("a header of the request has a line break")
        if self._transport is None:
            await self._connect()
        head = b"\r\n".join([*lines, b"\r\n"])
        if isinstance(request.stream, httpx.ByteStream):
            await self._ask(head + request.content, None)
        else:
            await self._upload(self._ask(head, None), cast(httpx.AsyncByteStream, request.stream))
        response, self._parts = self.received, []
        return response

    async def _upload(self, ended: "asyncio.Future[None]", chunks: httpx.AsyncByteStream) -> None:
        """A refusal can come before the end of the body."""
        ended.add_done_callback(lambda _: self.has_room.set())
        async for chunk in chunks:
            if ended.done() or self._transport is None or self._transport.is_closing():
                break
            self._transport.write(chunk)
            await self.has_room.wait()
        await ended
        if self.response.status >= 300:
            self.close()

    async def upgrade(self) -> bool:
        """Returns false if the node or a proxy does not take the upgrade. The connection is then closed."""
        head = b"GET %b/connection HTTP/1.1\r\n%bConnection: upgrade\r\nUpgrade: slct/2\r\n\r\n"
        with suppress(SlctError, asyncio.TimeoutError):
            await asyncio.wait_for(self._ask(head % (self._prefix, self._head), None), UPGRADE_MAX)
            self.is_upgraded = self.response.status == 101
        if not self.is_upgraded:
            self.close()
        return self.is_upgraded

    def post(
        self, path: bytes, body: bytes, on_body: Callable[[bytes], object] | None = None
    ) -> "asyncio.Future[None]":
        """The future is done with the response. `on_body` gets the parts of a success."""
        if self.is_upgraded:
            head = b'[%d,"request",1,"POST","%b",{}]\n' % (len(body), path)
        else:
            head = b"POST %b%b HTTP/1.1\r\n%bContent-Length: %d\r\n\r\n" % (self._prefix, path, self._head, len(body))
        return self._ask(head + body, on_body)

    def send_part(self, body: bytes) -> None:
        """Adds to the open request of an upgraded connection."""
        if self._transport is not None and not self.is_closed:
            self._transport.write(b'[%d,"part",1]\n%b' % (len(body), body))

    def _ask(self, request: bytes, on_body: Callable[[bytes], object] | None) -> "asyncio.Future[None]":
        assert self._transport is not None
        self.response = PartReader() if self.is_upgraded else ResponseReader()
        self._parts, self._on_body = [], on_body
        self.heard_at = time.monotonic()
        self._ended = asyncio.get_running_loop().create_future()
        if self.is_closed:
            self._fail("it has closed the connection")
        else:
            self._transport.write(request)
        return self._ended

    def close(self) -> None:
        self.is_closed = True
        if self._ended is not None and not self._ended.cancel() and not self._ended.cancelled():
            self._ended.exception()
        if self._transport is not None:
            self._transport.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def pause_writing(self) -> None:
        self.has_room.clear()

    def resume_writing(self) -> None:
        self.has_room.set()

    def data_received(self, data: bytes) -> None:
        if self._ended is None or self._ended.done():
            self.close()
            return
        self.heard_at, response = time.monotonic(), self.response
        try:
            body = response.feed(data)
            if response.status >= 300 or self._on_body is None:
                self._parts.append(body)
            elif body:
                self._on_body(body)
        except (ValueError, LookupError, TypeError) as error:
            self._fail(f"its response is not the service's: {error!r}", "bad_answer")
            return
        if self._settings.is_outdated(self._endpoint, response.status):
            self._fail("the embedded node has stopped")
        elif response.is_complete:
            self._ended.set_result(None)
            if response.headers.get("connection", "").lower() == "close":
                self.close()

    def connection_lost(self, exc: Exception | None) -> None:
        self.is_closed = True
        is_whole = self.response.status >= 300 or (self.response.ends_with_connection and exc is None)
        if is_whole and self._ended is not None and not self._ended.done():
            self._ended.set_result(None)
        self._fail(str(exc or "it has closed the connection"))

    def _fail(self, reason: str, code: str = "unreachable") -> None:
        if self._ended is not None and not self._ended.done():
            self._ended.set_exception(SlctError(code, f"{self._endpoint} is lost: {reason}"))
