"""Requests to a test cluster. They have no limits in real time, and are never repeated: there is only one node."""

import asyncio
import contextvars
import math
import uuid
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any

from .. import _background
from .._errors import SlctError
from .._http.failover import Attempt, Failed, Response, _is_end_of_wait, read_response
from .._http.request import NodeResponse, Request, given, milliseconds
from .._http.settings import read_settings
from .._http.transport import Transport, _to_httpx

in_worker = contextvars.ContextVar("slct.testing.in_worker", default=False)
"""True in the steps and activities of a test's worker."""

# In seconds.
WATCH_EVERY = 0.25


class Plain(Transport):
    """Its requests wait for nothing but their response."""

    def __init__(self, url: str) -> None:
        super().__init__(read_settings(url, "", "", None, {}), math.inf)
        self._url = url
        self._open: set[asyncio.Task[Any]] = set()
        self._is_cut = False

    async def send(self, request: Request) -> NodeResponse:
        if self._is_cut:
            raise asyncio.CancelledError
        task = asyncio.current_task()
        assert task is not None
        self._open.add(task)
        try:
            response = await self._once(_with_id(request), min(request.wait, 45), 0)
        finally:
            self._open.discard(task)
        if isinstance(body := self._read(request, response), SlctError):
            raise body
        return NodeResponse(response.status, body, 0)

    def cut(self) -> None:
        """Cancels the tasks that send a request, now and later."""
        self._is_cut = True
        for task in self._open:
            task.cancel()

    async def _once(self, request: Request, wait: float, elapsed: float) -> Response:
        outcome = await self._exchange(
            self._url, _to_httpx(self._url, request, Attempt(self._url, wait, math.inf, elapsed), {})
        )
        if isinstance(outcome, Failed):
            raise outcome.error
        return outcome

    def _read(self, request: Request, response: Response) -> Any:
        body = read_response(self._url, response, is_download=request.is_download)
        return body.error if isinstance(body, Failed) else body


class Control(Plain):
    """Sends the requests of the test itself. The cluster is quiet after each one, and a wait moves its time."""

    def __init__(self, url: str, watch: Callable[[], Awaitable[None]] | None = None) -> None:
        """`watch` is called while a request takes long, and may raise."""
        super().__init__(url)
        self._watch = watch
        self._own = Transport(self.settings, 30)

    def call(self, route: str, **body: Any) -> Any:
        return _background.run(self._watched(super().send(Request("POST", f"/test/{route}", body=body)))).body

    async def report_real_time(self, seconds: float | None) -> bool:
        body = given(RealMs=None if seconds is None else milliseconds(seconds))
        return bool((await super().send(Request("POST", "/test/waited", body=body))).body["Moves"])

    async def send(self, request: Request) -> NodeResponse:
        if in_worker.get():
            # The cluster is not quiet while the caller runs.
            return await self._own.send(request)
        # A reader of a stream would ask again after each wait.
        wait = math.inf if request.wait and "/stream/" in request.path else request.wait
        request, waited = _with_id(request), 0.0
        while True:
            left = milliseconds(wait - waited)
            headers = {**request.headers, "slct-test-wait": "forever" if left is None else str(left)}
            response = await self._watched(self._once(replace(request, headers=headers), 0, waited))
            waited += int(response.headers.get("slct-test-waited", 0)) / 1000
            if not isinstance(body := self._read(request, response), SlctError):
                return NodeResponse(response.status, body, waited)
            is_early = "slct-test-waited" in response.headers and milliseconds(wait - waited) != 0
            if not (is_early and _is_end_of_wait(body)):
                raise body

    async def close(self) -> None:
        await super().close()
        await self._own.close()

    def close_now(self) -> None:
        _background.run(self.close())

    async def _watched(self, sending: Any) -> Any:
        task = asyncio.ensure_future(sending)
        try:
            while not (await asyncio.wait([task], timeout=WATCH_EVERY))[0]:
                if self._watch is not None:
                    await self._watch()
            return task.result()
        finally:
            task.cancel()


def _with_id(request: Request) -> Request:
    if request.method == "GET":
        return request
    return replace(request, headers={"request-id": uuid.uuid4().hex, **request.headers})
