"""Tells the coroutines that the code has forgotten to await from those that have become needless.

A cancelled task drops the calls that it has not reached, such as those behind a semaphore. So does code that
gets a failure. That is no mistake.
"""

import inspect
from typing import Any
from weakref import WeakSet

from .places import is_own


def is_unbegun(value: object) -> bool:
    return inspect.iscoroutine(value) and inspect.getcoroutinestate(value) == inspect.CORO_CREATED


class Calls:
    """The calls of steps, maps and loops in one execution. Python does not report the calls of other functions."""

    def __init__(self) -> None:
        self._since_cancellation: WeakSet[Any] = WeakSet()
        # These are IDs, because Python clears weak references before it reports a dropped coroutine.
        self._before_cancellation: set[int] = set()
        self._has_cancelled = False
        # The sends that no select has got yet, each with its branch and its line. Each case has its key.
        self._sends: dict[object, tuple[object, str | None]] = {}

    def add_send(self, case: object, branch: object, place: str | None) -> None:
        """It keeps no reference, so that `must_be_awaited` sees a line that drops the case."""
        self._sends[vars(case).setdefault("__key", object())] = branch, place

    def note_selected(self, case: object) -> None:
        self._sends.pop(getattr(case, "__dict__", {}).get("__key"), None)

    def unused_sends(self, branch: object) -> list[str | None]:
        """Returns the lines of the sends that this branch has made since the last cancellation, and not used."""
        return [place for maker, place in self._sends.values() if maker is branch]

    def add(self, coroutine: Any) -> None:
        self._since_cancellation.add(coroutine)
        self._before_cancellation.discard(id(coroutine))

    def note_cancellation(self) -> None:
        """Call it also for a failure that the code gets."""
        self._before_cancellation.update(map(id, self.unbegun()))
        self._since_cancellation.clear()
        self._sends.clear()
        self._has_cancelled = True

    def note_compensation(self) -> None:
        """The code that has failed has ended before a compensation begins."""
        self.note_cancellation()
        self._has_cancelled = False

    def unbegun(self) -> list[Any]:
        """Returns the calls since the last cancellation that nothing has awaited or closed."""
        return [one for one in self._since_cancellation if is_unbegun(one)]

    def may_be_cancelled(self, coroutine: Any) -> bool:
        return id(coroutine) in self._before_cancellation if is_own(coroutine.cr_code) else self._has_cancelled
