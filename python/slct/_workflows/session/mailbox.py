"""Passes calls to the event loop of another thread. It wakes that loop once for all calls that have queued up."""

import asyncio
import contextvars
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from typing import Any


class Mailbox:
    """The calls run in their order, in the context in which the mailbox was made, and outside of any task."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self._context = contextvars.copy_context()
        self._calls: deque[tuple[Callable[..., object], tuple[Any, ...]]] = deque()
        self._is_woken = False
        self._is_due = False

    def post(self, function: Callable[..., object], *args: Any) -> None:
        """A loop that is closed drops the call."""
        self._calls.append((function, args))
        self._wake()

    def post_soon(self, function: Callable[..., object], *args: Any) -> None:
        """Posts after the current round of the caller's event loop, because a wake-up yields the interpreter lock."""
        self._calls.append((function, args))
        if not self._is_due:
            self._is_due = True
            asyncio.get_running_loop().call_soon(self._wake_due)

    def _wake_due(self) -> None:
        self._is_due = False
        self._wake()

    def _wake(self) -> None:
        if not self._is_woken:
            self._is_woken = True
            with suppress(RuntimeError):
                self.loop.call_soon_threadsafe(self._run, context=self._context)

    def _run(self) -> None:
        self._is_woken = False
        for _ in range(len(self._calls)):
            function, args = self._calls.popleft()
            try:
                function(*args)
            except Exception as error:
                self.loop.call_exception_handler({"message": f"{function!r} has failed", "exception": error})
