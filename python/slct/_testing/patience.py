"""Measures the real time of steps, for which virtual time waits. A step that hangs times out, or ends the test."""

import sys
import time
import traceback
from collections.abc import Awaitable, Callable, Iterable

from .._errors import SlctError

# They are on the stack of a thread that is stopped at a breakpoint.
_STOPPED_IN = frozenset({"interaction", "do_wait_suspend", "_do_wait_suspend"})
# After a longer gap between two looks, the test has done something else or the process has stood still.
GAP_MAX = 2.0

Report = Callable[[float | None], Awaitable[bool]]
"""Tells the cluster of real seconds, or with None of any number. Returns whether virtual time goes on."""


class Patience:
    def __init__(self) -> None:
        self._since: dict[object, float] = {}
        self._looked_at = 0.0

    async def check(self, running: Iterable[tuple[object, str]], seconds: float, report: Report) -> None:
        now, attempts = time.monotonic(), dict(running)
        passed, self._looked_at = now - self._looked_at, now
        if passed > GAP_MAX or _is_in_debugger():
            self._since = {}
        has_waited = any(attempt in self._since for attempt in attempts)
        self._since = {attempt: self._since.get(attempt, now) for attempt in attempts}
        late = next((attempt for attempt, since in self._since.items() if now - since >= seconds), None)
        if has_waited and await report(passed if late is None else None):
            self._since = {}
        elif late is not None:
            raise SlctError(
                "timeout",
                f"{attempts[late]} has run for {seconds:g} s of real time, and the test waits for it. Replace "
                "it with `steps=`, or raise `slct_cluster.patience`. To act while it runs, use `plain_client`",
            )


def _is_in_debugger() -> bool:
    frames = (frame for top in sys._current_frames().values() for frame, _ in traceback.walk_stack(top))
    return any(frame.f_code.co_name in _STOPPED_IN for frame in frames)
