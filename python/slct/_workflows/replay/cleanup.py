"""Tells whether a task waits in a `finally`, or at the end of a `with`.

Python compiles such code twice: for the normal path, and inside an exception handler. So an `await`, or a call of a
plain `def`, is cleanup if it has a copy at another depth of handlers. The source is not read, because its file can
change under a running worker.
"""

import asyncio
import dis
import functools
import sys
from collections.abc import Iterator
from types import CodeType, FrameType
from typing import Any

from ..guard.places import callers, is_own

_AWAITS = ("GET_AWAITABLE", "GET_ANEXT")
_CALLS = ("CALL", "CALL_KW", "CALL_FUNCTION_EX")


def is_cleaning_up(task: Any) -> bool:
    frames = list(frames_of(task))
    # The end of a group waits for its tasks, and those need the cancellation.
    if any(frame.f_code is asyncio.TaskGroup.__aexit__.__code__ for frame in frames):
        return False
    if any(_is_in_cleanup(frame, _AWAITS) for frame in frames):
        return True
    in_thread = callers(sys._current_frames().get(task.thread)) if getattr(task, "thread", None) else ()
    return any(frame.f_code.co_name == "__exit__" or _is_in_cleanup(frame, _CALLS) for frame in in_thread)


def frames_of(task: Any) -> Iterator[FrameType]:
    """Yields the outermost frame first. A running coroutine does not show what it awaits, so the stack tells that."""
    coroutine = task.get_coro()
    if getattr(coroutine, "cr_running", False):
        stack = [sys._getframe()]
        while stack[-1] is not coroutine.cr_frame and (caller := stack[-1].f_back) is not None:
            stack.append(caller)
        yield from reversed(stack)
        return
    while (frame := getattr(coroutine, "cr_frame", None)) is not None:
        yield frame
        coroutine = coroutine.cr_await


def _is_in_cleanup(frame: FrameType, waits: tuple[str, ...]) -> bool:
    found = () if is_own(frame.f_code) else _waits_in(frame.f_code, waits)
    passed = [is_cleanup for offset, is_cleanup in found if offset <= frame.f_lasti]
    return bool(passed) and passed[-1]


@functools.lru_cache(maxsize=1024)
def _waits_in(code: CodeType, names: tuple[str, ...]) -> list[tuple[int, bool]]:
    """Returns the offset of each instruction with one of these names, and whether that is cleanup."""
    bytecode: Any = dis.Bytecode(code)
    awaits = [one for one in bytecode if one.opname in names]
    depths: dict[object, set[int]] = {}
    for one in awaits:
        depths.setdefault((one.positions, one.arg), set()).add(_depth_at(bytecode.exception_entries, one.offset))
    return [(one.offset, len(depths[one.positions, one.arg]) > 1) for one in awaits]


def _depth_at(handlers: list[Any], offset: int) -> int:
    target = next((one.target for one in handlers if one.start <= offset < one.end), None)
    return 0 if target is None else 1 + _depth_at(handlers, target)
