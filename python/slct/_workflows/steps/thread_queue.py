"""Decides which attempt of a `def` step gets the next thread. It runs in the I/O thread.

A run without a thread gets one even if all shared threads are busy. Otherwise the steps of one run could hold them all
while they wait for another run.
"""

import asyncio
import logging
from collections import Counter
from collections.abc import Callable

from .context import StepContext

log = logging.getLogger("slct.worker")

# In seconds. If steps wait and none gets a thread for this time, the worker logs a warning.
STANDSTILL_MAX = 30


class ThreadQueue:
    """It has at most as many attempts as the runs of the worker have open steps."""

    def __init__(self, *, shared: int, runs: int) -> None:
        self._shared = shared
        self._threads_max = shared + runs
        # The attempts that have a thread. The value is false for a cancelled one, which no longer counts for its run.
        self._running: dict[StepContext, bool] = {}
        self._threads_of: Counter[str] = Counter()
        # The runs take turns, in this order.
        self._waiting: dict[str, dict[StepContext, Callable[[], object]]] = {}
        self._warning: asyncio.TimerHandle | None = None

    def add(self, step: StepContext, begin: Callable[[], object]) -> None:
        """Calls `begin` when the attempt has a thread, which may be at once."""
        self._waiting.setdefault(step.run_id, {})[step] = begin
        self._fill()

    def is_waiting(self, step: StepContext) -> bool:
        return step in self._waiting.get(step.run_id, ())

    def cancel(self, step: StepContext) -> None:
        """An attempt that waits never begins. One that has begun keeps its thread."""
        if self.is_waiting(step):
            self._remove(step)
        elif self._running.get(step):
            self._running[step] = False
            self._discount(step.run_id)
        # Attempts are cancelled in groups, and the next one of this group must not begin.
        asyncio.get_running_loop().call_soon(self._fill)

    def end(self, step: StepContext) -> None:
        if self._running.pop(step):
            self._discount(step.run_id)
        self._fill()

    def begin(self, step: StepContext) -> None:
        """Gives a waiting attempt a thread, whatever the limits are."""
        self._running[step] = True
        self._threads_of[step.run_id] += 1
        self._remove(step)()

    def _discount(self, run: str) -> None:
        self._threads_of[run] -= 1
        if not self._threads_of[run]:
            del self._threads_of[run]

    def _remove(self, step: StepContext) -> Callable[[], object]:
        others = self._waiting.pop(step.run_id)
        begin = others.pop(step)
        if others:
            self._waiting[step.run_id] = others
        if self._warning is not None:
            self._warning.cancel()
            self._warning = None
        return begin

    def _fill(self) -> None:
        while self._waiting and len(self._running) < self._threads_max:
            next_in_turn = next(iter(self._waiting)) if len(self._running) < self._shared else None
            run = next((one for one in self._waiting if one not in self._threads_of), next_in_turn)
            if run is None:
                break
            self.begin(next(iter(self._waiting[run])))
        if self._waiting and self._warning is None:
            self._warning = asyncio.get_running_loop().call_later(STANDSTILL_MAX, self._warn)

    def _warn(self) -> None:
        log.warning(
            "Steps have waited %d s for a thread, because %d others have not ended. If those are slow, or wait for "
            "each other, raise `threads` of the Worker",
            STANDSTILL_MAX,
            len(self._running),
        )
