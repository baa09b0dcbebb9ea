"""Notices that the event loop of the program makes no progress, and logs the code that blocks it.

The session, the leases and the heartbeats have other threads, so they would keep a blocked worker alive for ever.
"""

import asyncio
import logging
import os
import sys
import threading
import time
import traceback
from collections.abc import Callable
from contextlib import suppress
from types import FrameType
from typing import NoReturn

log = logging.getLogger("slct.worker")

# In seconds. A longer lease replaces the limit.
BLOCKED_MAX = 30.0
TICK = 0.5
# After this share of the limit, a worker takes no new work and renews no leases. Those last for the rest of that time.
STALLED_SHARE = 1 / 3
FRAMES_MAX = 12
# A stall of the process begins some time after the last sign of life, so this share of a lease can already end it.
SILENCE_SHARE = 0.7


async def warn_of_stalls(silence_max: float, has_work: Callable[[], bool]) -> NoReturn:
    """Notices that the whole process has stood still. It runs in the I/O thread."""
    while True:
        began, had_work = time.monotonic(), has_work()
        await asyncio.sleep(TICK / 2)
        stall = time.monotonic() - began
        if stall >= SILENCE_SHARE * silence_max and (had_work or has_work()):
            log.warning(
                "The worker could not run for %.1f s. After %g s of silence it loses its work, which runs again. "
                "If a function holds the interpreter lock, set `lease` of the Worker to a longer time than that "
                "takes, or move the work to a child process. Otherwise the process was suspended or short of CPU",
                stall,
                silence_max,
            )


class Progress:
    """Make it in the event loop of the program. Its coroutines run in the I/O thread."""

    def __init__(self, lease: float | None) -> None:
        self.limit = max(BLOCKED_MAX, lease or 0)
        # The time is counted in ticks, because a process that stands still as a whole is not blocked.
        self.blocked_for = 0.0
        self._loop = asyncio.get_running_loop()
        self._thread = threading.get_ident()
        self._count = 0
        self._is_asked = False
        # It gives a value that changes while one long piece of work advances.
        self.probe: Callable[[], object] = lambda: None

    @property
    def is_stalled(self) -> bool:
        return self.blocked_for >= self.limit * STALLED_SHARE

    @property
    def is_over_limit(self) -> bool:
        return self.blocked_for >= self.limit

    @property
    def may_end_process(self) -> bool:
        """A long lease does not delay the end that a signal asks for."""
        return self.blocked_for >= BLOCKED_MAX * STALLED_SHARE

    def note(self) -> None:
        """The loop has begun another piece of work. One round of the loop can have thousands of them."""
        self._count += 1

    async def watch(self) -> NoReturn:
        last: object = None
        while True:
            self._ask()
            await asyncio.sleep(TICK)
            position = self._count, asyncio.current_task(self._loop), self.probe()
            if position == last:
                self._on_blocked()
            else:
                self._on_moved()
            last = position

    async def until(self, condition: Callable[[], bool]) -> None:
        while not condition():
            await asyncio.sleep(TICK)

    async def until_moving(self) -> None:
        await self.until(lambda: not self.is_stalled)

    def frames(self) -> list[tuple[FrameType, int]]:
        """The stack of the code that the loop runs now, the innermost frame first."""
        stacks = sys._current_frames()
        frame = stacks.get(self._thread)
        # While a workflow that is a plain `def` runs, the loop waits for its thread. So that thread has the blocking
        # frame.
        if frame is not None and frame.f_globals.get("__name__") == "slct._workflows.replay.blocking":
            frame = stacks.get(getattr(frame.f_locals.get("thread"), "ident", 0), frame)
        return [] if frame is None else list(traceback.walk_stack(frame))

    def end_process(self) -> NoReturn:
        """A worker that has stopped cannot return through a loop that is blocked."""
        self._log(logging.CRITICAL, "The worker has stopped, and ends the process")
        for stream in (sys.stdout, sys.stderr):
            with suppress(Exception):
                stream.flush()
        os._exit(1)

    def _ask(self) -> None:
        if not self._is_asked:
            self._is_asked = True
            # A closed loop never responds, so it rightly counts as blocked.
            with suppress(RuntimeError):
                self._loop.call_soon_threadsafe(self._respond)

    def _respond(self) -> None:
        self._is_asked = False
        self.note()

    def _on_moved(self) -> None:
        if self.is_stalled:
            log.warning("The event loop runs again after %.0f s, and the worker takes work again", self.blocked_for)
        self.blocked_for = 0

    def _on_blocked(self) -> None:
        was_stalled, was_over_limit = self.is_stalled, self.is_over_limit
        self.blocked_for += TICK
        if self.is_over_limit and not was_over_limit:
            self._log(logging.ERROR, "The worker has given up its runs and tasks")
        elif self.is_stalled and not was_stalled:
            advice = "Move blocking calls into a step that is a plain `def`, or give the Worker a longer `lease`"
            self._log(logging.WARNING, f"After {self.limit:g} s the worker gives up its runs and tasks. {advice}")

    def _log(self, level: int, consequence: str) -> None:
        stack = traceback.StackSummary.extract(reversed(self.frames()[:FRAMES_MAX]))
        lines = "".join(stack.format()).rstrip()
        log.log(level, "The event loop is blocked for %.0f s. %s. It is at:\n%s", self.blocked_for, consequence, lines)
