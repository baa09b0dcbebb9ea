"""What becomes of a value that a task has received and returned, if no code reads the result of that task.

| the code                                                     | the value                                |
| ------------------------------------------------------------ | ---------------------------------------- |
| cannot know that the task has ended, and cancels or drops it | returns, and the next receive gets it    |
| knows of that end, or the task has done more with the value  | does not return, and is shown as unread  |

In the first row, all looks to the code as if the value had come later.
"""

import asyncio
import dis
import functools
import weakref
from types import CodeType
from typing import Any

from ..guard import places
from .execution import Branch, Operation

# These instructions only pass a value on, as in `return "add", await slct.inbox("add")`.
_PASSING = ("BUILD_", "END_SEND", "JUMP_BACKWARD_NO_INTERRUPT", "LOAD_", "NOP", "RESUME", "SEND", "STORE_FAST", "YIELD")
# The most places in the code that are remembered.
PLACES_MAX = 4096

_READ_AGAIN = (
    "The code reads the result of a task whose value has returned to its inbox, because the code had cancelled or "
    "dropped that task before. It would get that value twice. Reset the run to a step before the task"
)


class Receipt:
    """A task has got a value or a place. That is settled once it is read, returned or shown as unread."""

    def __init__(self, task: Any, branch: Branch, operation: Operation, place: str | None) -> None:
        self._place = place
        self._execution = branch.execution
        self._scope = branch.scope
        self._op = operation.op
        self._has_returned = bool((operation.event or {}).get("Returned"))
        self._is_passed_on = _only_passes_on(task)
        self._is_known = False
        self._is_abandoned = False
        self._has_result = False
        self._is_settled = False
        self._task = weakref.ref(task, lambda _: branch.execution.dropped_receipts.append(self.settle))
        self.branch_count = branch.count
        self.is_withdrawn = False
        """The task counts as cancelled, because its value has returned."""

    def note_end(self, result: object) -> None:
        """The task has returned, and has begun no other operation since the receive."""
        self._has_result = result is not None
        self._scope.receipts[self._op] = self.settle

    def note_known(self) -> None:
        """The code may have learned that the task has ended."""
        self._is_known = True

    def note_read(self) -> None:
        if self._has_returned and not self._is_settled:
            self._execution.refuse(_READ_AGAIN)
        self._forget()

    @property
    def may_withdraw(self) -> bool:
        # A replay keeps each value that the journal does not mark as returned.
        was_kept = self._execution.is_replay and not self._has_returned
        is_repeatable = not was_kept or self._place is not None
        return self.is_withdrawn or (self._can_return and is_repeatable and not self._is_settled)

    def note_cancel(self, *, returns: bool) -> None:
        self._is_abandoned = True
        if returns and not self.is_withdrawn:
            self.is_withdrawn = True
            self._send("Return")

    def settle(self) -> None:
        """No code can read the task any more. The host ignores what a replay repeats."""
        if self._is_settled or self._op not in self._scope.receipts or self._execution.is_replay:
            return
        # A replay could not free a place at the same moment. So that waits for the end of the run.
        if self._place is not None:
            return
        if self._can_return:
            self._send("Return")
        elif self._has_result and (self._is_passed_on or self._is_abandoned):
            self._send("Unread")

    @property
    def _can_return(self) -> bool:
        return self._is_passed_on and not self._is_known

    def _send(self, fate: str) -> None:
        self._forget()
        command = {"Do": "free", "Value": self._place} if self._place else {"Do": "drop", "Op": self._op, fate: True}
        if not self._scope.is_over:
            self._execution.commands.append(command)

    def _forget(self) -> None:
        self._is_settled = True
        self._scope.receipts.pop(self._op, None)


def note_receive(branch: Branch, operation: Operation, place: str | None = None) -> None:
    """Call it in the task that has got a value, or the `place` of a take."""
    task: Any = asyncio.current_task()
    # In Python 3.11, `wait_for` has a task of its own.
    while not task.is_started_by_code and getattr(task.creator, "branch", None) is branch:
        task = task.creator
    # The main function and the body of a loop have no reader.
    if task.is_started_by_code:
        task.receipt = Receipt(task, branch, operation, place)


def _only_passes_on(task: Any) -> bool:
    """Whether the task does nothing with the value but to return it."""
    frames = [frame for frame, _ in places.stack()]
    coroutine = task.get_coro()
    # It waits for the task of `wait_for`, so its frames are not on the stack.
    while task is not asyncio.current_task() and getattr(coroutine, "cr_frame", None) is not None:
        if not places.is_of_python(coroutine.cr_code):
            frames.append(coroutine.cr_frame)
        coroutine = coroutine.cr_await
    return all(_returns_at_once(frame.f_code, frame.f_lasti) for frame in frames)


@functools.lru_cache(PLACES_MAX)
def _returns_at_once(code: CodeType, offset: int) -> bool:
    names = (one.opname for one in dis.get_instructions(code) if one.offset >= offset)
    return next((name for name in names if not name.startswith(_PASSING)), None) == "RETURN_VALUE"
