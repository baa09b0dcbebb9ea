"""Pauses a run whose code has certainly forgotten an `await`. `must_be_awaited` does that for the calls of slct itself.

Correct code also drops coroutines, such as those that still wait for a semaphore at a timeout. So only two cases count.
A replay pauses nothing, because a run that has continued after such a line must be able to end.
"""

import dis
import functools
import inspect
import sys
from collections.abc import Callable
from types import CodeType
from typing import Any

from . import places
from .blocking import can_block
from .execution import Branch, current

_NEVER_AWAITED = "{} is never awaited, so it has no effect. {}"


def pausing_warning(warn: Callable[[Any], None]) -> Callable[[Any], None]:
    """Wraps the function that Python calls when it frees a coroutine that has never begun."""

    @functools.wraps(warn)
    def pause_and_warn(coroutine: Any) -> None:
        if (branch := current.get()) is not None:
            dropper = sys._getframe(1)
            if not places.is_of_python(dropper.f_code) and _discards_call(dropper.f_code, dropper.f_lasti):
                _pause(branch, coroutine)
        warn(coroutine)

    return pause_and_warn


def check_discarded(branch: Branch, result: object) -> None:
    """Checks the result of a compensation. Nothing reads it, so nothing will await a coroutine in it."""
    parts = result if isinstance(result, list | tuple) else [result]
    for part in parts:
        if inspect.iscoroutine(part) and inspect.getcoroutinestate(part) == inspect.CORO_CREATED:
            _pause(branch, part)


def _pause(branch: Branch, coroutine: Any) -> None:
    if not branch.execution.is_replay and not branch.scope.is_over:
        advice = "Give it to slct.block" if can_block() else "Write `await` before it"
        branch.execution.pause_here(RuntimeError(_NEVER_AWAITED.format(coroutine.__name__, advice)))


def _discards_call(code: CodeType, offset: int) -> bool:
    """Whether the code stands at the end of a statement that is only a call, such as `pay(order)`."""
    names = [one.opname for one in dis.get_instructions(code) if one.offset <= offset]
    return len(names) > 1 and names[-1] == "POP_TOP" and names[-2].startswith("CALL")
