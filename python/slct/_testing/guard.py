"""Pauses a run whose code reads the clock or draws random numbers. A replay alone would show that only by chance.

It is a profile function, so it replaces nothing, and also sees `from time import time` and `datetime.now()`.
"""

import os
import random
import time
from datetime import date
from types import FrameType
from typing import Any

from .._workflows.execution import current
from .._workflows.places import _owner

_CLOCK = "reads the clock of the machine", "slct.now()"
_CHANCE = "draws a random number", "slct.random() or slct.uuid()"
_NAMES = frozenset({"time", "time_ns", "now", "utcnow", "today", "random", "getrandbits", "urandom"})
# These call the functions above for their caller. Other libraries may, as logging and tracing do.
_GO_BETWEENS = frozenset({"random", "secrets", "uuid"})
_SHARED_RANDOM = random.random.__self__  # type: ignore[attr-defined]


def watch(frame: FrameType, event: str, function: Any) -> None:
    if event != "c_call" or function.__name__ not in _NAMES or (branch := current.get()) is None:
        return
    caller: FrameType | None = frame
    while caller is not None and caller.f_globals.get("__name__") in _GO_BETWEENS:
        caller = caller.f_back
    if caller is None or _owner(caller.f_code.co_filename) != "user" or (found := _mistake(function)) is None:
        return
    does, instead = found
    branch.execution.pause_here(RuntimeError(f"Workflow code {does}, which a replay cannot repeat. Use {instead}"))


def _mistake(function: Any) -> tuple[str, str] | None:
    owner = getattr(function, "__self__", None)
    if owner is time or (isinstance(owner, type) and issubclass(owner, date)):
        return _CLOCK
    return _CHANCE if owner is _SHARED_RANDOM or function is os.urandom else None
