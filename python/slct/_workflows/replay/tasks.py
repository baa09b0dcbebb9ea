"""The task of a branch, and the futures that pass its result on.

They note whether the code has learned of their end, because a received value can return to its channel only until then.
"""

import asyncio
import functools
import os
import sys
import zlib
from collections.abc import Coroutine, Generator, Sequence
from types import CodeType, FrameType
from typing import Any, TypeVar

from ..guard.places import is_own
from .execution import Branch
from .held import Forwarder, note_forwarding
from .receipts import Receipt

T = TypeVar("T")

ASYNCIO = os.path.dirname(asyncio.__file__) + os.sep
# These callbacks of asyncio watch a task for themselves. The code learns of the task only through their own futures.
_GO_BETWEENS = ("gather.", "shield.", "_log_on_exception", "_discard_awaited_by")


class _Holder(asyncio.Future[T]):
    """A future whose result may have received values."""

    # The callbacks through which the code learns of its end.
    _watchers = 0

    def _held(self) -> Sequence[Receipt]:
        raise NotImplementedError

    def _receipts(self) -> Sequence[Receipt]:
        receipts = self._held()
        for receipt in receipts if self._watchers > 0 else ():
            receipt.note_known()
        return receipts

    def _is_withdrawn(self, asker: FrameType) -> bool:
        """Also notes that the asking code may now know that the future has ended."""
        receipts = self._receipts()
        if receipts and not _is_go_between(asker.f_code) and not is_own(asker.f_code):
            for receipt in receipts:
                receipt.note_known()
        return any(one.is_withdrawn for one in receipts)

    def cancel(self, msg: Any = None) -> bool:
        if not (receipts := self._receipts()):
            return super().cancel(msg)
        returns = all(one.may_withdraw for one in receipts)
        for receipt in receipts:
            receipt.note_cancel(returns=returns)
        return returns

    def done(self) -> bool:
        if is_done := super().done():
            self._is_withdrawn(sys._getframe(1))
        return is_done

    def cancelled(self) -> bool:
        return self._is_withdrawn(sys._getframe(1)) or super().cancelled()

    def exception(self) -> BaseException | None:
        if self._is_withdrawn(asker := sys._getframe(1)):
            raise asyncio.CancelledError
        if (error := super().exception()) is not None and _is_go_between(asker.f_code):
            self._note_passed_error(asker.f_locals.get("outer"), error)
        return error

    def _note_passed_error(self, outer: Any, error: BaseException) -> None:
        """Asyncio has read the error, but the code learns of it only if it reads `outer`."""

    def result(self) -> T:
        receipts = self._receipts()
        if any(one.is_withdrawn for one in receipts):
            raise asyncio.CancelledError
        if receipts and _is_go_between((reader := sys._getframe(1)).f_code):
            _pass_on(self, reader.f_locals["outer"])
        else:
            for receipt in receipts:
                receipt.note_read()
        return super().result()

    def __await__(self) -> Generator[Any, None, T]:
        yield from super().__await__()
        return self.result()

    def add_done_callback(self, callback: Any, /, *, context: Any = None) -> None:
        self._watchers += _is_watcher(callback)
        super().add_done_callback(callback, context=context)

    def remove_done_callback(self, callback: Any, /) -> int:
        removed = super().remove_done_callback(callback)
        self._watchers -= removed * _is_watcher(callback)
        return removed


class Task(_Holder[T], asyncio.Task[T]):
    # Its first callback is that of the loop.
    _watchers = -1

    def __init__(self, code: Coroutine[Any, Any, T], branch: Branch, **options: Any) -> None:
        self._hash = zlib.crc32(branch.path.encode())
        self.branch = branch
        self.scope = branch.scope
        self.creator = asyncio.current_task()
        self.is_started_by_code = False
        # The code has started it while it handled an exception, so it probably reverses something.
        self.is_of_handler = False
        # It only awaits the result of this operation, as in `asyncio.ensure_future(slct.call(...))`.
        self.result_of: str | None = None
        # It is one step, map, call or send, and no other code. So the end of its scope waits for it.
        self.is_operation = False
        self._was_in_wait = False
        # Its last cancellation has come from a timeout around its code. That code still reads a value that it gets.
        self.is_timed_out = False
        # This is the receipt of its last receive.
        self.receipt: Receipt | None = None
        # The path of the first task of the `gather` that awaits it.
        self.gathering: str | None = None
        # The ID of the thread in which it runs a plain `def`.
        self.thread: int | None = None
        self.forwarders: list[Forwarder] = []
        super().__init__(code, loop=branch.execution.loop, **options)

    def __hash__(self) -> int:
        return self._hash

    def add_done_callback(self, callback: Any, /, *, context: Any = None) -> None:
        # One `gather` gives all its tasks the same callback.
        if not _is_watcher(callback) and getattr(callback, "__qualname__", "").startswith("gather."):
            self.gathering = vars(callback).setdefault("first_path", self.branch.path)
        super().add_done_callback(callback, context=context)

    def note_end(self) -> None:
        """The loop calls this before any other callback of the task."""
        for receipt in self._receipts():
            receipt.note_end(asyncio.Task.result(self))

    def note_wait(self) -> None:
        """The code has given it to `asyncio.wait`."""
        self._was_in_wait = True

    @property
    def is_given_up(self) -> bool:
        """Whether the code has cancelled this open task, or has stopped waiting for it, as for the loser of a race."""
        return self.cancelling() > 0 or (self._was_in_wait and self._watchers == 0)

    def _note_passed_error(self, outer: Any, error: BaseException) -> None:
        if outer is not None:
            self.scope.passed_errors.append((outer, error))

    def cancel(self, msg: Any = None) -> bool:
        self.is_timed_out = not {"_on_timeout", "wait_for"}.isdisjoint(asyncio_callers(sys._getframe(1)))
        self.branch.execution.calls.note_cancellation()
        note_forwarding(self)
        return super().cancel(self.branch.execution.interruption() if msg is None else msg)

    def _held(self) -> Sequence[Receipt]:
        """It holds a value only if it has returned, and has begun no other operation since its receive."""
        receipt = self.receipt
        if receipt is None or not asyncio.Task.done(self) or asyncio.Task.cancelled(self):
            return ()
        return (receipt,) if receipt.branch_count == self.branch.count and self._exception is None else ()


class _Outer(_Holder[Any]):
    """The future of `gather` or `shield`, once it has got a result with a received value."""

    inners: list[_Holder[Any]]

    def _held(self) -> Sequence[Receipt]:
        return [receipt for inner in self.inners for receipt in inner._held()]


def gathering_of(task: Any) -> str | None:
    """The name of the `gather` that awaits this task, if nothing else does. Its other tasks cannot stop this one."""
    return task.gathering if isinstance(task, Task) and task._watchers == 0 else None


def _pass_on(inner: _Holder[Any], outer: Any) -> None:
    if not isinstance(outer, _Outer):
        # asyncio has built this future, so only now can it get its class.
        watchers = sum(_is_watcher(callback) for callback, _ in outer._callbacks or ())
        outer.__class__ = _outer_class(outer.__class__)
        outer.inners, outer._watchers = [], watchers
    outer.inners.append(inner)
    outer._receipts()


@functools.cache
def _outer_class(base: type) -> type:
    return type(base.__name__, (_Outer, base), {})


def _is_watcher(callback: Any) -> bool:
    code = getattr(getattr(callback, "func", callback), "__code__", None)
    return not isinstance(code, CodeType) or not _is_go_between(code)


def _is_go_between(code: CodeType) -> bool:
    name: str = getattr(code, "co_qualname", "")
    return name.startswith(_GO_BETWEENS) and code.co_filename.startswith(ASYNCIO)


def asyncio_callers(frame: FrameType | None) -> list[str]:
    """The functions of asyncio between the code and this loop. Their helpers differ with the version of Python."""
    names = []
    while frame is not None and frame.f_code.co_filename.startswith(ASYNCIO):
        names.append(frame.f_code.co_name)
        frame = frame.f_back
    return names
