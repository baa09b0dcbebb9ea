"""Pauses a run whose code has forgotten an `await`. `must_be_awaited` does that at once for the calls of slct itself.

A replay pauses nothing, because a run that has continued after such a line must be able to end.
"""

import dis
import functools
import sys
from collections.abc import Callable
from types import CodeType
from typing import Any

from ..replay.blocking import can_block
from ..replay.execution import Branch, current
from . import places
from .call_registry import is_unbegun

_NEVER_AWAITED = "{} is never awaited, so it has no effect. {}, or call its close() if you do not need it"

# The garbage collector frees the coroutines of other runs too, and those of the program.
_is_collecting = False


def note_collection(phase: str, _: object) -> None:
    """This is a callback of the garbage collector."""
    global _is_collecting
    _is_collecting = phase == "start"


def pausing_warning(warn: Callable[[Any], None]) -> Callable[[Any], None]:
    """Wraps the function that Python calls when it frees a coroutine that has never begun."""

    @functools.wraps(warn)
    def pause_and_warn(coroutine: Any) -> None:
        if (branch := current.get()) is not None:
            dropper = sys._getframe(1)
            is_dropped = not places.is_of_python(dropper.f_code) and _discards_call(dropper.f_code, dropper.f_lasti)
            if is_dropped or not (_is_collecting or branch.execution.calls.may_be_cancelled(coroutine)):
                refuse_unawaited(branch, coroutine)
        warn(coroutine)

    return pause_and_warn


def check_discarded(branch: Branch, result: object) -> None:
    """Checks the result of a compensation. Nothing reads it, so nothing will await a coroutine in it."""
    parts = result if isinstance(result, list | tuple) else [result]
    for part in parts:
        if is_unbegun(part):
            refuse_unawaited(branch, part)


def refuse_unawaited(branch: Branch, coroutine: Any) -> None:
    """It does not raise, because Python may be freeing the coroutine."""
    execution, frame = branch.execution, coroutine.cr_frame
    if branch.scope.is_over or frame is None:
        return
    message = _NEVER_AWAITED.format(
        coroutine.__name__, "Give it to slct.block" if can_block() else "Write `await` before it"
    )
    # The call of a step knows its line.
    place = (places.is_own(frame.f_code) and frame.f_locals.get("place")) or branch.here()
    if execution.is_replay:
        execution.report(message, place)
    else:
        execution.pause_here(RuntimeError(message), place)


def _discards_call(code: CodeType, offset: int) -> bool:
    """Whether the code stands at the end of a statement that is only a call, such as `pay(order)`."""
    names = [one.opname for one in dis.get_instructions(code) if one.offset <= offset]
    return len(names) > 1 and names[-1] == "POP_TOP" and names[-2].startswith("CALL")
