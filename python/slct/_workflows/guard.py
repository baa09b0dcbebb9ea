"""Detects workflow code that reads the clock, draws random numbers or does blocking I/O. A replay would hardly show it.

It uses a profile function, so it replaces nothing, and also sees `from time import time` and `datetime.now()`.
"""

import os
import random
import sys
import time
from collections import Counter
from collections.abc import Hashable, Iterator
from contextlib import contextmanager
from datetime import date
from types import FrameType
from typing import Any, Literal, TypeAlias

from . import effects, places
from .execution import Execution, Profile, current

GuardMode: TypeAlias = Literal["warn", "pause", "off"]

# A profile function makes code several times slower. So a worker that only warns watches the first events of each
# kind, and then one in so many.
WATCHED_FIRST = 3
WATCHED_EVERY = 1000
# The most kinds of event that it counts.
KINDS_MAX = 10_000

_CLOCK = "reads the clock of the machine", "slct.now()"
_CHANCE = "draws a random number", "slct.random() or slct.uuid()"
_NAMES = frozenset({"time", "time_ns", "now", "utcnow", "today", "random", "getrandbits", "urandom"})
# These call the functions above for their caller. Other libraries may, as logging and tracing do.
_GO_BETWEENS = frozenset({"random", "secrets", "uuid"})
_SHARED_RANDOM = random.random.__self__  # type: ignore[attr-defined]
_WATCHED = _NAMES | effects.NAMES


class Guard:
    """Decides which events of a worker's executions are watched."""

    def __init__(self, mode: GuardMode) -> None:
        self._mode = mode
        self._counts: Counter[Hashable] = Counter()

    @contextmanager
    def watching(self, execution: Execution, kind: Hashable) -> Iterator[None]:
        """Watches the code that runs for one event. Events of the same `kind` usually lead to the same lines."""
        execution.is_guarded = self._mode != "off"
        profile = execution.profile = self._profile_for(kind)
        if profile is not None:
            sys.setprofile(profile)
        try:
            yield
        finally:
            if profile is not None:
                sys.setprofile(None)

    def _profile_for(self, kind: Hashable) -> Profile | None:
        # A thread has only one profile function, and that of a profiler cannot be set again from Python.
        if self._mode == "off" or sys.getprofile() is not None:
            return None
        if self._mode == "pause":
            return _pause
        if len(self._counts) >= KINDS_MAX:
            self._counts.clear()
        count = self._counts[kind] = self._counts[kind] + 1
        return _warn if count <= WATCHED_FIRST or count % WATCHED_EVERY == 0 else None


def _new_profile(*, pauses: bool) -> Profile:
    def profile(frame: FrameType, event: str, function: Any) -> None:
        if event == "c_call":
            if function.__name__ in _WATCHED:
                _check_call(frame, function, pauses)
        elif event == "call" and frame.f_code.co_name in effects.METHODS:
            _check_method(frame)

    return profile


_pause = _new_profile(pauses=True)
_warn = _new_profile(pauses=False)


def _check_call(frame: FrameType, function: Any, pauses: bool) -> None:
    if function.__name__ not in _NAMES:
        if effects.is_effect(function):
            _warn_of_effect(frame)
    elif found := _mistake_in(frame, function):
        execution, message = found
        if pauses:
            execution.pause_here(RuntimeError(message))
        else:
            execution.warn_once(f"{message} ({places.here()})")


def _check_method(frame: FrameType) -> None:
    """A method of the user's own class is no driver. The I/O that it leads to has its own event."""
    name = frame.f_code.co_name
    if name in effects.QUERIES:
        is_driver = not places.is_of_user(frame.f_code) and effects.is_of_database(frame.f_locals.get("self"))
    else:
        is_driver = effects.is_of_library(frame.f_globals.get("__name__", ""), name)
    if is_driver and frame.f_back is not None:
        _warn_of_effect(frame.f_back)


def warn_of_thread(frame: FrameType) -> None:
    """The profile function does not see what another thread does, so the line that gives it work gets the warning."""
    if (branch := current.get()) is not None and branch.execution.is_guarded:
        _warn_of_effect(frame, effects.THREAD_WARNING)


def _warn_of_effect(frame: FrameType, warning: str = effects.WARNING) -> None:
    """It never pauses the run, because some I/O is safe to repeat."""
    if (branch := current.get()) is not None and effects.is_asked_by_code(frame):
        place = places.of_frames((one, one.f_lineno) for one in places.callers(frame))
        branch.execution.warn_once(f"{warning} ({place})")


def _mistake_in(frame: FrameType, function: Any) -> tuple[Execution, str] | None:
    caller: FrameType | None = frame
    while caller is not None and caller.f_globals.get("__name__") in _GO_BETWEENS:
        caller = caller.f_back
    branch, found = current.get(), _mistake(function)
    if branch is None or found is None or caller is None or not places.is_of_user(caller.f_code):
        return None
    does, instead = found
    return branch.execution, f"Workflow code {does}, which a replay cannot repeat. Use {instead}"


def is_unrepeatable(function: Any) -> bool:
    """Whether this function in C reads the clock or draws a random number."""
    return function.__name__ in _NAMES and _mistake(function) is not None


def _mistake(function: Any) -> tuple[str, str] | None:
    owner = getattr(function, "__self__", None)
    if owner is time or (isinstance(owner, type) and issubclass(owner, date)):
        return _CLOCK
    return _CHANCE if owner is _SHARED_RANDOM or function is os.urandom else None
