"""The queue in which the requests of a client wait for a connection. It runs in the I/O thread."""

import asyncio
import math
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from .._errors import SlctError


class Turns:
    def __init__(self, most: int) -> None:
        self._free = asyncio.Semaphore(most)
        self._served_at = -math.inf

    def note_served(self) -> None:
        self._served_at = time.monotonic()

    @asynccontextmanager
    async def take(self, patience: float) -> AsyncIterator[float]:
        """Yields the seconds that are left of `patience`. Time in the queue counts only while no request is served."""
        if not self._free.locked():
            async with self._free:
                yield patience
            return
        began = time.monotonic()
        turn = asyncio.create_task(self._free.acquire())
        try:
            while (left := max(began, self._served_at) + patience - time.monotonic()) > 0:
                if turn.done():
                    yield left
                    return
                await asyncio.wait([turn], timeout=left)
            raise SlctError("unreachable", f"The request was not sent: no node has served any for {patience:g} s")
        finally:
            if not turn.cancel():
                self._free.release()
