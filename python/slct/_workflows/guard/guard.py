"""Refuses workflow code that reads the clock, draws random numbers or does blocking I/O. A replay would hardly show it.

It watches calls, so it replaces nothing, and also sees `from time import time` and `datetime.now()`. `sys.monitoring`
costs almost nothing. Python 3.11 has only a profile function, which makes code several times slower. So there it
watches a sample of the events, and all events of a workflow after one finding. An audit hook adds most I/O.
"""

import functools
import os
import random
import sys
import time
from collections import Counter
from collections.abc import Hashable, Iterator
from contextlib import contextmanager, suppress
from datetime import date
from types import BuiltinFunctionType, CodeType, FrameType, MethodDescriptorType
from typing import Any, Literal, TypeAlias

from ..replay.execution import Execution, Profile, current
from . import effects, places

GuardMode: TypeAlias = Literal["pause", "off"] | None
"""With `"pause"`, Python 3.11 watches every event too."""

# A sample has the first events of each kind, and then one in so many.
WATCHED_FIRST = 3
WATCHED_EVERY = 1000
# The most kinds of event that it counts.
KINDS_MAX = 10_000

_CLOCK = "reads the clock of the machine", "slct.now()"
_CHANCE = "draws a random number", "slct.random() or slct.uuid()"
_NAMES = frozenset({"time", "time_ns", "now", "utcnow", "today", "random", "getrandbits", "urandom"})
# These call the functions above for their caller. Other libraries may call them, as logging and tracing do.
_GO_BETWEENS = ("random.", "secrets.", "uuid.", "pydantic.", "django.utils.", "arrow.", "pendulum.")
_SHARED_RANDOM = random.random.__self__  # type: ignore[attr-defined]
_WATCHED = _NAMES | effects.NAMES
# Python reserves the other IDs for debuggers, profilers and the like.
_TOOL_IDS = (4, 3)

# The names of the workflows in which this process has found something.
_suspects: set[str] = set()


class Guard:
    """Decides which events of a worker's executions are watched."""

    def __init__(self, mode: GuardMode) -> None:
        self._mode = mode
        self._counts: Counter[Hashable] = Counter()
        self._needs_profile = mode != "off" and not _install()

    @contextmanager
    def watching(self, execution: Execution, kind: Hashable) -> Iterator[None]:
        """Watches the code that runs for one event. Events of the same `kind` usually lead to the same lines."""
        execution.is_guarded = self._mode != "off" and execution.heeds_refusals
        profile = execution.profile = self._profile_for(execution, kind)
        if profile is not None:
            sys.setprofile(profile)
        try:
            yield
        finally:
            if profile is not None:
                sys.setprofile(None)

    def _profile_for(self, execution: Execution, kind: Hashable) -> Profile | None:
        # A thread has only one profile function, and that of a profiler cannot be set again from Python.
        if not (self._needs_profile and execution.is_guarded) or sys.getprofile() is not None:
            return None
        if self._mode == "pause" or execution.info.workflow in _suspects:
            return _profile
        if len(self._counts) >= KINDS_MAX:
            self._counts.clear()
        count = self._counts[kind] = self._counts[kind] + 1
        return _profile if count <= WATCHED_FIRST or count % WATCHED_EVERY == 0 else None


@functools.cache
def _install() -> bool:
    """Returns whether `sys.monitoring` reports the calls."""
    sys.addaudithook(_on_audit)
    monitoring: Any = getattr(sys, "monitoring", None)
    for tool in _TOOL_IDS if monitoring else ():
        with suppress(ValueError):
            monitoring.use_tool_id(tool, "slct")
            monitoring.register_callback(tool, monitoring.events.CALL, _on_call)
            monitoring.register_callback(tool, monitoring.events.PY_START, _on_start)
            monitoring.set_events(tool, monitoring.events.CALL | monitoring.events.PY_START)
            return True
    return False


_DISABLE = getattr(getattr(sys, "monitoring", None), "DISABLE", None)


def _on_call(code: CodeType, _: int, function: Any, first: Any) -> object:
    """Python stops reporting a line that calls something else. Only a line of workflow code may call many things."""
    kind, is_in_workflow = type(function), current.get() is not None
    if (kind is not BuiltinFunctionType and kind is not MethodDescriptorType) or function.__name__ not in _WATCHED:
        return None if is_in_workflow and places.is_of_user(code) else _DISABLE
    if is_in_workflow and (kind is BuiltinFunctionType or isinstance(first, function.__objclass__)):
        _check_call(sys._getframe(1), function if kind is BuiltinFunctionType else function.__get__(first))
    return None


def _on_start(code: CodeType, _: int) -> object:
    if code.co_name not in effects.METHODS:
        return _DISABLE
    if current.get() is not None:
        _check_method(sys._getframe(1))
    return None


def _profile(frame: FrameType, event: str, function: Any) -> None:
    if event == "c_call":
        if function.__name__ in _WATCHED:
            _check_call(frame, function)
    elif event == "call" and frame.f_code.co_name in effects.METHODS:
        _check_method(frame)


def _on_audit(event: str, args: tuple[Any, ...]) -> None:
    if event in effects.EVENTS and current.get() is not None and effects.is_audited_effect(event, args):
        _refuse_effect(sys._getframe(1))


def _check_call(frame: FrameType, function: Any) -> None:
    if function.__name__ not in _NAMES:
        if effects.is_effect(function):
            _refuse_effect(frame)
    elif (mistake := _mistake(function)) and (execution := _guarded()) and _is_called_by_code(frame, execution):
        does, instead = mistake
        _refuse(execution, f"Workflow code {does}, which a replay cannot repeat. Use {instead}")


def _check_method(frame: FrameType) -> None:
    """A method of the user's own class is no driver. The I/O that it leads to has its own event."""
    name = frame.f_code.co_name
    if name in effects.QUERIES:
        is_driver = not places.is_of_user(frame.f_code) and effects.is_of_database(frame.f_locals.get("self"))
    else:
        is_driver = effects.is_of_library(frame.f_globals.get("__name__", ""), name)
    if is_driver and frame.f_back is not None:
        _refuse_effect(frame.f_back)


def refuse_thread(frame: FrameType) -> None:
    """Nothing sees what another thread does, so the line that gives it work is refused."""
    _refuse_effect(frame, effects.THREAD_REFUSAL)


def _refuse_effect(frame: FrameType, refusal: str = effects.REFUSAL) -> None:
    if (execution := _guarded()) is not None and effects.is_asked_by_code(frame):
        _refuse(execution, refusal)


def _guarded() -> Execution | None:
    branch = current.get()
    return branch.execution if branch is not None and branch.execution.is_guarded else None


def _refuse(execution: Execution, message: str) -> None:
    """The exception keeps Python from making the call."""
    _suspects.add(execution.info.workflow)
    execution.refuse_if_new(message)


def _is_called_by_code(frame: FrameType, execution: Execution) -> bool:
    """The package of the workflow may be installed like a library.

    The defaults of a received value have a check of their own.
    """
    frames = list(places.callers(frame))
    if any(effects.is_exempt(one) or one.f_globals.get("__name__") == "slct._values.decode" for one in frames):
        return False
    caller = next((one for one in frames if not _is_go_between(one)), None)
    if caller is None or places.is_of_python(caller.f_code):
        return False
    return places.is_of_user(caller.f_code) or _module_of(caller).startswith(f"{execution.package}.")


def _is_go_between(frame: FrameType) -> bool:
    """The constructor of a dataclass has no file."""
    return _module_of(frame).startswith(_GO_BETWEENS) or frame.f_code.co_filename == "<string>"


def _module_of(frame: FrameType) -> str:
    return f"{frame.f_globals.get('__name__')}."


def is_unrepeatable(function: Any) -> bool:
    """Whether this function in C reads the clock or draws a random number."""
    return function.__name__ in _NAMES and _mistake(function) is not None


def _mistake(function: Any) -> tuple[str, str] | None:
    owner = getattr(function, "__self__", None)
    if owner is time or (isinstance(owner, type) and issubclass(owner, date)):
        return _CLOCK
    return _CHANCE if owner is _SHARED_RANDOM or function is os.urandom else None
