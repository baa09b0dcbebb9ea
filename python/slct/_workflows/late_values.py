"""What becomes of a value that has left its channel, if the task that waits for it is cancelled before it gets it.

| the cancelled task                                             | the value                                |
| -------------------------------------------------------------- | ---------------------------------------- |
| has no reader, or its code goes straight on to another `await` | stays with the run, for its next receive |
| finishes its work on the value without another wait            | is used                                  |
| gets the value, and is then stopped at its work on it          | is shown as unread                       |

In the first row the code never sees the value, so it cannot use it twice.
"""

import asyncio
import dis
import functools
from types import CodeType, FrameType
from typing import Any

from .cleanup import frames_of
from .places import is_own
from .receipts import PLACES_MAX

# After one of these instructions, the next `await` is not certain.
_TURNING = ("FOR_ITER", "JUMP", "POP_JUMP", "RAISE", "RERAISE")


def has_no_use_for_value(task: Any, canceller: FrameType) -> bool:
    """Whether a value would be lost in this task. Call it while the task is suspended."""
    if task.is_of_wait_for and not task.is_timed_out:
        return True
    if _is_cancelled_wait_for(canceller):
        return True
    for frame in reversed(list(frames_of(task))):
        if not is_own(frame.f_code) and (awaits := _awaits_next(frame.f_code, frame.f_lasti)) is not None:
            return awaits
    return False


def _is_cancelled_wait_for(canceller: FrameType) -> bool:
    """In Python 3.11, a `wait_for` that is itself cancelled drops the result of its task."""
    caller = canceller.f_back
    if canceller.f_code.co_name != "_cancel_and_wait" or caller is None:
        return False
    waiter = caller.f_locals.get("waiter")
    return isinstance(waiter, asyncio.Future) and waiter.cancelled()


@functools.lru_cache(PLACES_MAX)
def _awaits_next(code: CodeType, offset: int) -> bool | None:
    """Returns None if the function returns first, so that its caller decides."""
    for one in dis.get_instructions(code):
        # This jump belongs to the current `await`.
        if one.offset < offset or one.opname == "JUMP_BACKWARD_NO_INTERRUPT":
            continue
        if one.opname in ("RETURN_VALUE", "RETURN_CONST"):
            return None
        if one.opname == "GET_AWAITABLE":
            # With an argument it belongs to an `async with`, and may be the end of the timeout.
            return not one.arg
        if one.opname.startswith(_TURNING):
            return False
    return False
