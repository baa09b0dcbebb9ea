"""The task of a branch. It tells receipts.py what the code learns of its end."""

import asyncio
import os
import sys
import zlib
from collections.abc import Coroutine, Generator
from types import FrameType
from typing import Any, TypeVar

from .execution import Branch
from .places import is_own
from .receipts import Receipt

T = TypeVar("T")

ASYNCIO = os.path.dirname(asyncio.__file__) + os.sep
# `gather` watches its children for itself. The code learns of them only through its result.
_GATHER_CALLBACK = "_done_callback"


class Task(asyncio.Task[T]):
    def __init__(self, code: Coroutine[Any, Any, T], branch: Branch, **options: Any) -> None:
        self._hash = zlib.crc32(branch.path.encode())
        self.branch = branch
        self.scope = branch.scope
        self.creator = asyncio.current_task()
        self.is_started_by_code = False
        # Its last cancellation has come from a timeout around its code. That code still reads a value that it gets.
        self.is_timed_out = False
        # That of its last receive.
        self.receipt: Receipt | None = None
        self._watchers = 0
        super().__init__(code, loop=branch.execution.loop, **options)

    def __hash__(self) -> int:
        return self._hash

    def note_end(self) -> None:
        """The loop calls this before any other callback of the task."""
        if (receipt := self._receipt) is not None:
            receipt.note_end(super().result())

    def cancel(self, msg: Any = None) -> bool:
        if (receipt := self._receipt) is not None:
            receipt.note_cancel()
            return receipt.is_withdrawn
        self.is_timed_out = not {"_on_timeout", "wait_for"}.isdisjoint(asyncio_callers(sys._getframe(1)))
        return super().cancel(self.branch.execution.interruption() if msg is None else msg)

    def done(self) -> bool:
        if self.receipt is not None:
            self._is_withdrawn(sys._getframe(1))
        return super().done()

    def cancelled(self) -> bool:
        return (self.receipt is not None and self._is_withdrawn(sys._getframe(1))) or super().cancelled()

    def exception(self) -> BaseException | None:
        if self.receipt is not None and self._is_withdrawn(sys._getframe(1)):
            raise asyncio.CancelledError
        return super().exception()

    def result(self) -> T:
        if (receipt := self._receipt) is not None:
            if receipt.is_withdrawn:
                raise asyncio.CancelledError
            receipt.note_read()
        return super().result()

    def __await__(self) -> Generator[Any, None, T]:
        yield from super().__await__()
        return self.result()

    def add_done_callback(self, callback: Any, /, *, context: Any = None) -> None:
        if getattr(callback, "__name__", None) != _GATHER_CALLBACK:
            self._watchers += 1
        super().add_done_callback(callback, context=context)

    def remove_done_callback(self, callback: Any, /) -> int:
        removed = super().remove_done_callback(callback)
        self._watchers -= removed
        return removed

    @property
    def _receipt(self) -> Receipt | None:
        """Only if the task has returned right after its receive."""
        receipt = self.receipt
        if receipt is None or not super().done():
            return None
        if receipt.branch_count != self.branch.count or super().cancelled() or self._exception is not None:
            return None
        # The first watcher is the loop itself.
        if self._watchers > 1:
            receipt.note_known()
        return receipt

    def _is_withdrawn(self, asker: FrameType) -> bool:
        """Whoever asks about the task may learn of its end."""
        if (receipt := self._receipt) is None:
            return False
        if asker.f_code.co_name != _GATHER_CALLBACK and not is_own(asker.f_code):
            receipt.note_known()
        return receipt.is_withdrawn


def asyncio_callers(frame: FrameType | None) -> list[str]:
    """The functions of asyncio between the code and this loop. Their helpers differ with the version of Python."""
    names = []
    while frame is not None and frame.f_code.co_filename.startswith(ASYNCIO):
        names.append(frame.f_code.co_name)
        frame = frame.f_back
    return names
