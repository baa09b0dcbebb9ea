"""Finds the line of the user's code that has led to a command, such as `order.py:41`."""

import functools
import os
import sys
import traceback
from collections.abc import Iterable, Iterator
from types import CodeType, FrameType
from typing import Literal

from ..._errors import OWN_FOLDER, STANDARD_FOLDER

_EVENT_LOOP = os.path.join(OWN_FOLDER, "_workflows", "replay", "event_loop.py")


def here(otherwise: str | None = None) -> str | None:
    """A task of a library has no frame of the user, so `otherwise` should be the place that has started it."""
    # Each command needs its place, and `_first(stack(), …)` would take three times as long.
    frame: FrameType | None = sys._getframe(1)
    while frame is not None:
        file = (code := frame.f_code).co_filename
        if (owner := _owner(file)) == "user":
            return f"{_name(file)}:{frame.f_lineno}"
        if owner == "library":
            otherwise = f"{_name(file)}:{frame.f_lineno}" if otherwise is None else otherwise
        elif code.co_name == "_run_ready" and file == _EVENT_LOOP:
            break
        frame = frame.f_back
    return otherwise


def of_frames(innermost_first: Iterable[tuple[FrameType, int]]) -> str | None:
    return _first(innermost_first, None)


def of_error(error: BaseException) -> str | None:
    return _first(reversed(list(traceback.walk_tb(error.__traceback__))), None)


def is_of_user(code: CodeType) -> bool:
    return _owner(code.co_filename) == "user"


def is_of_python(code: CodeType) -> bool:
    """Whether it belongs to the standard library or to this package."""
    return _owner(code.co_filename) == "python"


def is_own(code: CodeType) -> bool:
    return code.co_filename.startswith(OWN_FOLDER)


def of_code(code: CodeType) -> str:
    return f"{_name(code.co_filename)}:{code.co_firstlineno}"


def stack() -> Iterator[tuple[FrameType, int]]:
    """The callers that belong to the user or to a library."""
    for frame in callers(sys._getframe(1)):
        if _owner(frame.f_code.co_filename) != "python":
            yield frame, frame.f_lineno


def callers(frame: FrameType | None) -> Iterator[FrameType]:
    """The innermost frame comes first. Those of the worker, below the event loop of the run, are left out."""
    while frame is not None:
        code = frame.f_code
        if code.co_name == "_run_ready" and code.co_filename == _EVENT_LOOP:
            return
        yield frame
        frame = frame.f_back


def _first(frames: Iterable[tuple[FrameType, int]], otherwise: str | None) -> str | None:
    """The user's own package may be installed like a library, so a line of a library is better than none."""
    for frame, line in frames:
        file = frame.f_code.co_filename
        if (owner := _owner(file)) == "user":
            return f"{_name(file)}:{line}"
        if owner == "library" and otherwise is None:
            otherwise = f"{_name(file)}:{line}"
    return otherwise


@functools.lru_cache(4096)
def _owner(file: str) -> Literal["user", "library", "python"]:
    if file.startswith(OWN_FOLDER):
        return "python"
    if "site-packages" in file or "dist-packages" in file:
        return "library"
    return "python" if file.startswith((STANDARD_FOLDER, "<frozen ", "<remote", "<string>")) else "user"


@functools.lru_cache(4096)
def _name(file: str) -> str:
    return os.path.basename(file).encode(errors="backslashreplace").decode()
