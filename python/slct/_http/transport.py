"""Sends requests with failover, and notices a node that is frozen or cut off. It runs in the I/O thread.

httpx only builds the requests. Its client would log them and follow the proxy variables, and its transports are slow.
"""

import asyncio
import logging
import math
import os
import time
import uuid
import weakref
from collections import defaultdict
from collections.abc import AsyncIterator
from dataclasses import replace
from random import SystemRandom
from urllib.parse import quote, urlencode

import httpx

from .. import _background
from .._errors import SlctError
from .._release import RELEASE, is_too_old
from .._workflows.session.connection import Connection
from .failover import Attempt, Failed, Failover, Nodes, Response, is_served, read_response
from .request import NodeResponse, Request, to_bytes
from .settings import Settings
from .token_file import TokenFile
from .turns import Turns
from .unreachable import not_running, unreachable

log = logging.getLogger("slct")

# While a request waits, the client checks the health of its node. These are the interval and the timeout in seconds.
CHECK_EVERY = 1.0
CHECK_MAX = 0.75
# An election takes less time than this.
WARN_AFTER = 3.0
IDLE_CONNECTIONS_MAX = 64
# Requests that wait at a node do not count: they could hold up the request that they wait for.
REQUESTS_MAX = 64
CHUNK_BYTES = 256 * 1024


class Transport:
    def __init__(self, settings: Settings, retry_for: float) -> None:
        self.settings = settings
        self._random = SystemRandom()
        self.nodes = Nodes(settings.endpoints)
        # Each client begins with a random node, which spreads the load.
        self.nodes.prefer(self._random.choice(settings.endpoints))
        self._retry_for = retry_for
        self._has_warned = False
        self._knows_version = False
        self.restore: str | None = None
        """The last `Slct-Restore` of a node. It changes when the cluster is restored from a backup."""
        # These are by process ID: a child of `fork` must not use the sockets of its parent.
        self._idle: defaultdict[tuple[int, str], list[Connection]] = defaultdict(list)
        weakref.finalize(self, _close_soon, self._idle)
        self._checks: dict[tuple[int, str], tuple[float, asyncio.Task[bool]]] = {}
        self._turns: defaultdict[int, Turns] = defaultdict(lambda: Turns(REQUESTS_MAX))

    async def send(self, request: Request) -> NodeResponse:
        if request.delay > 0:
            await asyncio.sleep(request.delay)
        if request.wait or request.is_urgent:
            return await self._send(request)
        patience = min(request.retry_for or self._retry_for, request.limit)
        async with self._turns[os.getpid()].take(patience) as left:
            return await self._send(replace(request, retry_for=left))

    async def _send(self, request: Request) -> NodeResponse:
        headers = {} if request.method == "GET" else {"request-id": uuid.uuid4().hex}
        failover = Failover(request, self.nodes, self._retry_for, self._random, time.monotonic())
        failing_since = math.inf
        while True:
            attempt = failover.attempt(time.monotonic())
            outcome = await self._locate_and_attempt(attempt, request, headers)
            if isinstance(outcome, Response):
                self.restore = outcome.headers.get("slct-restore", self.restore)
            if is_served(outcome):
                self._turns[os.getpid()].note_served()
            step = failover.judge(outcome, time.monotonic())
            if isinstance(step, NodeResponse):
                self._has_warned = False
                return step
            failing_since = min(failing_since, time.monotonic()) if step.error else math.inf
            if step.error:
                self._log(request, step.error, time.monotonic() - failing_since)
            await asyncio.sleep(step.seconds)

    async def _locate_and_attempt(
        self, attempt: Attempt, request: Request, headers: dict[str, str]
    ) -> Response | Failed:
        address = self.settings.locate(attempt.endpoint)
        if address is None:
            return not_running(attempt.endpoint)
        common = address.headers() | {"slct-release": RELEASE}
        # A node that is too old must not get a write. A poll takes leases, so it counts as one.
        if not self._knows_version and (request.method != "GET" or request.path.endswith("/poll")):
            health = await self._attempt(attempt, httpx.Request("GET", f"{address.url}/healthz", headers=common))
            if isinstance(health, Failed) or is_too_old(health.headers):
                return health
            # A proxy that does not pass `/healthz` must not stop all writes. One without a node is asked again.
            self._knows_version = health.status < 500
        outcome = await self._attempt(attempt, _to_httpx(address.url, request, attempt, common | headers))
        if isinstance(outcome, Response) and "slct-index" in outcome.headers:
            self._knows_version = not is_too_old(outcome.headers)
        if isinstance(outcome, Response) and self.settings.is_outdated(attempt.endpoint, outcome.status):
            return not_running(attempt.endpoint)
        if isinstance(outcome, Response) and outcome.status == 401 and isinstance(self.settings.token, TokenFile):
            return _after_refused_token(attempt.endpoint, outcome, self.settings.token)
        return outcome

    async def close(self) -> None:
        for endpoint in self.settings.endpoints:
            for connection in self._idle.pop((os.getpid(), endpoint), []):
                connection.close()

    def _log(self, request: Request, error: SlctError, failing_for: float) -> None:
        log.debug("%s %s is sent again: %s", request.method, request.path, error)
        if failing_for >= WARN_AFTER and not self._has_warned:
            self._has_warned = True
            log.warning("No node serves requests, which are sent again: %s", error)

    async def _attempt(self, attempt: Attempt, request: httpx.Request) -> Response | Failed:
        endpoint = attempt.endpoint
        exchange = asyncio.create_task(self._exchange(endpoint, request))
        silence = asyncio.create_task(self._until_unfit(endpoint))
        try:
            await asyncio.wait([exchange, silence], timeout=attempt.limit, return_when=asyncio.FIRST_COMPLETED)
            if exchange.done():
                return exchange.result()
            if silence.done():
                return Failed(SlctError("unreachable", f"{endpoint} is frozen, or cut off from the other nodes"))
            return Failed(SlctError("timeout", f"{endpoint} did not answer in time"))
        finally:
            exchange.cancel()
            silence.cancel()

    async def _exchange(self, endpoint: str, request: httpx.Request) -> Response | Failed:
        idle = self._idle[os.getpid(), endpoint]
        while idle and not idle[-1].can_send(request):
            idle.pop().close()
        connection = idle.pop() if idle else Connection(endpoint, self.settings)
        is_kept = False
        try:
            response = await connection.exchange(request)
            if is_kept := len(idle) < IDLE_CONNECTIONS_MAX:
                idle.append(connection)
            return response
        except SlctError as error:
            return Failed(SlctError("unreachable", error.message))
        except OSError as error:
            return unreachable(endpoint, error, self.settings.authority)
        finally:
            if not is_kept:
                connection.close()

    async def _until_unfit(self, endpoint: str) -> None:
        """All requests that wait at a node share its checks."""
        key = os.getpid(), endpoint
        while True:
            await asyncio.sleep(CHECK_EVERY)
            began, check = self._checks.get(key, (0, None))
            if check is None or (check.done() and time.monotonic() - began >= CHECK_EVERY):
                check = asyncio.create_task(self._is_fit(endpoint))
                self._checks[key] = time.monotonic(), check
            if not await asyncio.shield(check):
                return

    async def _is_fit(self, endpoint: str) -> bool:
        """Returns false only if another node is ready. It asks twice: nodes learn of a leader at different times."""
        others = [one for one in self.settings.endpoints if one != endpoint]
        if not others or await self._is_ready(endpoint):
            return True
        return not any(await asyncio.gather(*map(self._is_ready, others))) or await self._is_ready(endpoint)

    async def _is_ready(self, endpoint: str) -> bool:
        try:
            asked = self._exchange(endpoint, httpx.Request("GET", f"{endpoint}/healthz"))
            outcome = await asyncio.wait_for(asked, CHECK_MAX)
        except asyncio.TimeoutError:
            return False
        return isinstance(outcome, Response) and outcome.headers.get("slct-ready") != "false"


def _close_soon(idle: dict[tuple[int, str], list[Connection]]) -> None:
    """The event loop would keep the connections of a client that the program has dropped."""
    for (pid, _), connections in idle.items():
        for connection in connections if pid == os.getpid() else ():
            _background.loop().call_soon_threadsafe(connection.close)


def _after_refused_token(endpoint: str, response: Response, file: TokenFile) -> Response | Failed:
    """Raises the refusal, unless the file has another token now, or the nodes may still learn of this one."""
    refusal = read_response(endpoint, response)
    if not isinstance(refusal, SlctError) or refusal.code != "unauthorized":
        return response
    file.read_again()
    error = SlctError(refusal.code, f"{refusal.message.removesuffix('.')}. {file.origin}", status=401)
    if file.is_new:
        return Failed(error)
    raise error


async def _chunks(content: bytes) -> AsyncIterator[bytes]:
    """Each layer below would copy the whole of an upload."""
    for at in range(0, len(content), CHUNK_BYTES):
        yield content[at : at + CHUNK_BYTES]


def _to_httpx(url: str, request: Request, attempt: Attempt, headers: dict[str, str]) -> httpx.Request:
    wait = {"wait": f"{attempt.wait:.3f}"} if attempt.wait else {}
    query = urlencode({**request.query, **wait}, doseq=True, quote_via=quote)
    target = f"{url}{request.path}{query and '?'}{query}"
    if request.content is not None:
        about = {"content-type": "application/octet-stream", "content-length": str(len(request.content))}
        return httpx.Request(request.method, target, headers=headers | about, content=_chunks(request.content))
    body = request.body(attempt.elapsed) if callable(request.body) else request.body
    return httpx.Request(
        request.method,
        target,
        headers={
            "slct-forms": "1",
            **headers,
            **request.headers,
            **({} if body is None else {"content-type": "application/json"}),
        },
        content=None if body is None else to_bytes(body),
    )
