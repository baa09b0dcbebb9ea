"""`slct.map`: a sliding window of branches. Each item has its own number, so its keys do not depend on timing."""

import asyncio
import contextvars
import dataclasses
import functools
import hashlib
import numbers
from collections.abc import Awaitable, Callable, Iterable, Mapping, Set
from contextlib import suppress
from datetime import date, datetime, timezone
from decimal import Decimal
from enum import Enum
from typing import Any, TypeVar, overload
from uuid import UUID

from .._errors import SlctError
from .._values.encode import encode
from .._values.pydantic_types import is_model
from .failures import add_causes, bug_in, causes_of
from .replay.blocking import invoke
from .replay.endings import settled
from .replay.execution import Branch, Held, Scope, branch_for
from .replay.held import hold
from .replay.waits import Pending, begin, named, wait

Item = TypeVar("Item")
T = TypeVar("T")

CONCURRENCY_MAX = 1000
ITEMS_MAX = 1_000_000
# The fingerprint ignores what is nested deeper in an item.
FINGERPRINT_DEPTH_MAX = 8


@overload
def map(
    function: Callable[[Item], Awaitable[T]], items: Iterable[Item], *, concurrency: int = 10
) -> Pending[list[T]]: ...
@overload
def map(function: Callable[[Item], T], items: Iterable[Item], *, concurrency: int = 10) -> Pending[list[T]]: ...
def map(function: Callable[[Any], Any], items: Iterable[Any], *, concurrency: int = 10) -> Any:
    """Calls a step or workflow code for each item, some at a time, and gives the results in the order of the items.

    Raises the first Failure, after it has cancelled the running items. See docs/sdk/children.md#many-items.
    """
    if not isinstance(concurrency, int) or not 1 <= concurrency <= CONCURRENCY_MAX:
        raise ValueError(f"The concurrency of a map is a whole number from 1 to {CONCURRENCY_MAX}: {concurrency!r}")
    if isinstance(items, set | frozenset):
        raise TypeError("A set has another order in each process. Give slct.map sorted(items)")
    if len(listed := list(items)) > ITEMS_MAX:
        raise ValueError(f"A map takes at most {ITEMS_MAX} items. Put it into a slct.loop over pages")
    place = branch_for("slct.map").here()
    return named(_map(function, listed, concurrency, place), "slct.map", place)


async def _map(function: Callable[[Any], Any], items: list[Any], concurrency: int, place: str | None) -> list[Any]:
    branch = begin("slct.map")
    members = {"Count": len(items), "Concurrency": concurrency, "Fingerprint": fingerprint(items)}
    op = branch.issue("map", place, members)
    event = await wait(branch, branch.expect(op), "quick")
    own = Branch(branch.execution, op, Scope(branch.execution, branch.scope), place)
    window = _Window(own, function, items, event["Value"])
    branch.execution.wideners[op] = window.widen
    try:
        begin("slct.map")
        return await settled(own.scope, window.run)
    finally:
        del branch.execution.wideners[op]
        own.scope.settle_receipts()
        own.scope.end()
        branch.send({"Do": "finish", "Op": op})


class _Window:
    def __init__(self, branch: Branch, function: Callable[[Any], Any], items: list[Any], size: int) -> None:
        self._branch = branch
        self._function = function
        self._items = items
        self._size = size
        # The journal knows this many items, so they begin even if the window is full.
        self._begun = 0
        self._context = contextvars.copy_context()
        self._results: list[Any] = [None] * len(items)
        self._returned = 0
        self._running: dict[asyncio.Task[Any], None] = {}
        self._errors: list[BaseException] = []
        # The operations that the first error has interrupted.
        self._interrupted: list[str] = []
        self._is_empty = asyncio.Event()

    async def run(self) -> list[Any]:
        task: Any = asyncio.current_task()
        level, cancellation = task.cancelling() + 1, None
        self._fill()
        while self._running:
            try:
                await self._is_empty.wait()
            except asyncio.CancelledError as error:
                if self._branch.scope.is_over:
                    raise
                cancellation = error
                self._stop(error)
        if not self._errors:
            return self._results
        execution = self._branch.execution
        is_complete = self._returned == len(self._items)
        if cancellation is not None and is_complete and not execution.has_quirk("hiddenResults"):
            hold(execution, task, Held(cancellation, level))
            return self._results
        first = cancellation or self._errors[0]
        add_causes(first, [*(op for one in self._errors for op in causes_of(one)), *self._interrupted])
        raise first

    def widen(self, begun: int) -> None:
        self._begun = begun
        self._fill()

    def _fill(self) -> None:
        branch = self._branch
        while not self._errors and branch.count < len(self._items):
            if branch.scope.is_over or (len(self._running) >= self._size and branch.count >= self._begun):
                break
            index, op = branch.count, branch.issue("item", None, {})
            item = Branch(branch.execution, op, branch.scope, branch.place)
            task = branch.execution.loop.start(invoke(self._function, self._items[index]), item, self._context)
            task.add_done_callback(functools.partial(self._finish, index, op))
            self._running[task] = None
        if not self._running:
            self._is_empty.set()

    def _finish(self, index: int, op: str, task: "asyncio.Task[Any]") -> None:
        del self._running[task]
        try:
            self._results[index] = task.result()
            self._returned += 1
            self._branch.send({"Do": "finish", "Op": op})
        except BaseException as error:
            if self._branch.scope.is_over:
                return
            is_stopped = self._errors and isinstance(error, asyncio.CancelledError)
            if not is_stopped and (bug := bug_in(error)) is not None:
                # The other items are not interrupted, so they continue when the code is mended.
                self._branch.execution.pause(bug, self._branch.place)
                return
            self._branch.send({"Do": "finish", "Op": op, "Failed": True})
            if self._errors:
                self._errors.append(error)
            else:
                self._stop(error)
        self._fill()

    def _stop(self, error: BaseException) -> None:
        if not self._errors:
            self._interrupted = self._branch.execution.interrupted
        self._errors.append(error)
        for task in self._running:
            task.cancel()


def fingerprint(items: list[Any]) -> str:
    """A replay with other items would give the results of some items to others."""
    digest = hashlib.blake2b(digest_size=6)
    for item in items:
        digest.update(f"{_text(item, FINGERPRINT_DEPTH_MAX)},".encode(errors="backslashreplace"))
    return f"{len(items)} items {digest.hexdigest()}"


def _text(value: Any, depth: int) -> str:
    """Returns the same text in every process, without addresses or the order of a set. An item need not be JSON."""
    if depth == 0:
        return ""
    if value is None or type(value) in (str, int, float, bool, bytes):
        return repr(value)
    if is_model(type(value)):
        value = dict(value)
    elif dataclasses.is_dataclass(value) and not isinstance(value, type):
        value = {one.name: getattr(value, one.name, None) for one in dataclasses.fields(value)}
    if isinstance(value, Mapping):
        value = value.items()
    if isinstance(value, Set):
        return f"{{{','.join(sorted(_text(one, depth - 1) for one in value))}}}"
    if isinstance(value, list | tuple):
        return f"[{','.join(_text(one, depth - 1) for one in value)}]"
    return "?" if (content := _content_of(value)) is dataclasses.MISSING else repr(content)


def _content_of(value: Any) -> Any:
    """Stored fingerprints depend on this. It returns MISSING for a type that has no part in them."""
    with suppress(SlctError):
        if isinstance(value, Enum):
            return _content_of(value.value)
        if isinstance(value, datetime):
            offset = value.utcoffset()
            has_seconds = offset is not None and offset.total_seconds() % 60
            return (
                dataclasses.MISSING
                if offset is None
                else (value.astimezone(timezone.utc) if has_seconds else value).isoformat()
            )
        if value is None or isinstance(value, str | bool):
            return value
        if isinstance(value, numbers.Integral | float | Decimal | date | UUID | list | tuple | dict):
            return encode(value, "item")
    return dataclasses.MISSING
