"""Saves the value of a receive whose caller is cancelled. It runs in the I/O thread.

The service remembers what a request has taken, so a repetition with the same Request-Id finds a value that was on its
way. The next receive of the client gets that value, which keeps the order. If none comes soon, the value is sent back.
"""

import asyncio
import atexit
import logging
import math
import os
import uuid
from collections.abc import Awaitable, Callable, Coroutine
from dataclasses import replace
from typing import Any, TypeVar

from .. import _background
from .._errors import SlctError
from .._http.request import Namespace, NodeResponse, Request

log = logging.getLogger("slct")

# In seconds: how long a value is kept for the next receive, and how long a client that closes waits for its return.
KEPT_FOR = 1.0
CLOSE_MAX = 5.0
# A repetition that waits joins the first request, and withdraws it at its own end.
REPETITION_WAIT = 0.05
_RECV = 1
_NEVER_READY = {"Cases": [{"Op": "recv"}]}

T = TypeVar("T")
Result = dict[str, Any]

# These clients may still have a value when the program exits.
_busy: set["Receives"] = set()


class Receive:
    """One request of a caller."""

    def __init__(self, request: Request) -> None:
        self.request = replace(request, headers={"request-id": uuid.uuid4().hex, **request.headers})
        self.task: asyncio.Task[Any] | None = None
        self.is_sent = False
        self.response: NodeResponse | None = None


class Receives:
    """The receives of one client in one process."""

    def __init__(self, send: Callable[[Request], Awaitable[NodeResponse]]) -> None:
        self.pid = os.getpid()
        self._send = send
        # The oldest is first.
        self._kept: list[Result] = []
        self._searches: dict[asyncio.Task[None], Receive] = {}
        self._returns: dict[asyncio.Task[None], Result] = {}

    async def receive(self, one: Receive) -> NodeResponse:
        one.task = asyncio.current_task()
        cases = one.request.receives
        if earlier := [task for task, other in self._searches.items() if cases.keys() & other.request.receives.keys()]:
            await asyncio.wait(earlier)
        if result := next((kept for kept in self._kept if kept["Chan"] in cases), None):
            self._take(result)
            one.response = NodeResponse(200, {**result, "Case": cases[result["Chan"]]}, 0)
        else:
            one.is_sent = True
            one.response = await self._send(one.request)
        return one.response

    def abandon(self, one: Receive) -> None:
        """The caller will not get the response. Any thread may call this."""
        _busy.add(self)
        _background.loop().call_soon_threadsafe(lambda: self._start(self._search(one), self._searches, one))

    async def close(self) -> None:
        """Returns the kept values to their channels."""
        if self._searches:
            await asyncio.wait(list(self._searches), timeout=CLOSE_MAX)
        for result in list(self._kept):
            self._return(result)
        if self._returns:
            await asyncio.wait(list(self._returns), timeout=CLOSE_MAX)
        for result in [*self._kept, *self._returns.values()]:
            log.error("A cancelled receive has taken a value from %s, and that has not taken it back", result["Chan"])

    async def _search(self, one: Receive) -> None:
        if one.task is not None:
            one.task.cancel()
            await asyncio.wait([one.task])
        response = one.response or (await self._repeat(one.request) if one.is_sent else None)
        if response is not None and response.body["Ok"] and response.body["Op"] == _RECV:
            self._kept.insert(len(self._kept) if one.is_sent else 0, response.body)
            asyncio.get_running_loop().call_later(KEPT_FOR, self._return, response.body)

    async def _repeat(self, request: Request) -> NodeResponse | None:
        # The cases of a select must not fire now.
        body = request.body and _NEVER_READY
        try:
            return await self._send(replace(request, body=body, wait=REPETITION_WAIT))
        except SlctError as error:
            if error.code != "not_ready":
                log.error("A cancelled receive from %s may have taken a value: %s", ", ".join(request.receives), error)
            return None

    def _take(self, result: Result) -> None:
        self._kept = [kept for kept in self._kept if kept is not result]

    def _return(self, result: Result) -> None:
        if any(kept is result for kept in self._kept):
            self._take(result)
            self._start(self._send_back(result), self._returns, result)
        self._note_idle()

    async def _send_back(self, result: Result) -> None:
        path = Namespace("").path("channel", result["Chan"], "send")
        try:
            response = await self._send(Request("POST", path, body={"Data": result.get("Data")}, wait=math.inf))
        except SlctError:
            response = None
        if response is None or not response.body["Ok"]:
            # Only the next receive of this client can still get it.
            self._kept.append(result)

    def _start(self, work: Coroutine[Any, Any, None], tasks: dict[asyncio.Task[None], T], about: T) -> None:
        def end(task: asyncio.Task[None]) -> None:
            del tasks[task]
            self._note_idle()

        task = asyncio.get_running_loop().create_task(work)
        tasks[task] = about
        task.add_done_callback(end)
        _busy.add(self)

    def _note_idle(self) -> None:
        if not (self._kept or self._searches or self._returns):
            _busy.discard(self)


@atexit.register
def _close_all() -> None:
    for receives in list(_busy):
        if receives.pid == os.getpid():
            _background.run(receives.close())
