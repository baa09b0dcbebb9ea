"""Keeps the hash and the copies of large data that a workflow gives to many steps, as in `embed(chunks, i)`.

The workflow or a step may have changed that data, and only a look at all of it can tell. But that look runs in C, and
so costs about a thirtieth of a new hash and copy.
"""

import gc
import sys
from collections import deque
from collections.abc import Iterable
from contextlib import suppress
from itertools import chain
from operator import is_
from typing import Any

from ..._values.pydantic_types import is_model
from .plain_data import Copy, are_atoms, is_data, is_plain, parts_of, text_of

# A collection with so many items is large, and so is an argument with so many small collections and records.
ITEMS_MIN = 32
PARTS_MIN = 128
# For each execution: the most large values that are kept, and the most IDs of those that it has seen once.
KEPT_MAX = 4
SEEN_MAX = 64
# The most unused copies of one value.
SPARES_MAX = 64


class _Watch:
    """Tells whether some mutable objects still have the very same members."""

    def __init__(self, parts: Iterable[Any]) -> None:
        own = list(parts)
        # Reading `__dict__` makes it an object that the garbage collector knows.
        self._dicts = [one for one in own if isinstance(one, dict)]
        self._dicts += [vars(one) for one in own if hasattr(one, "__dict__")]
        self._sized = [one for one in own if type(one).__module__ in ("builtins", "collections")]
        self._sized += [one.__pydantic_fields_set__ for one in own if is_model(type(one))]
        self.parts = list({id(one): one for one in chain(own, self._dicts)}.values())
        self._members, self._shape = gc.get_referents(*self.parts), self._shape_now()

    def is_unchanged(self) -> bool:
        members = gc.get_referents(*self.parts)
        is_same = len(members) == len(self._members) and all(map(is_, members, self._members))
        return is_same and self._shape_now() == self._shape

    def _shape_now(self) -> list[Any]:
        """The members leave out keys that are strings, and do not tell where a collection ends."""
        return [*chain.from_iterable(self._dicts), *map(len, self._sized)]


class Loan:
    """A copy that one attempt after another can have, as long as each of them leaves it unchanged."""

    def __init__(self, at_call: Copy, spares: "deque[Loan]") -> None:
        self.at_call = at_call
        self.copy = Copy(at_call.value, is_checked=True)
        self._spares = spares
        self._watch = _Watch(twin for _, twin in self.copy.twins.values())
        self._references = self._count_references()

    def give_back(self) -> None:
        self._spares.append(self)

    def is_held(self) -> bool:
        """Whether the last step still has a part of it, for example in a cache."""
        return self._count_references() != self._references

    def is_unchanged(self) -> bool:
        return self._watch.is_unchanged()

    def _count_references(self) -> int:
        return sum(map(sys.getrefcount, chain(self._watch.parts, self.copy.tuples)))


class LargeArgument:
    """One state of a large value that has only plain data."""

    def __init__(self, text: str, at_call: Copy) -> None:
        self.text = text
        self.at_call = at_call
        self.watch = _Watch(original for original, _ in at_call.twins.values())
        self._spares: deque[Loan] = deque(maxlen=SPARES_MAX)

    def lend(self) -> Loan:
        """Any thread may call it. The oldest spare is the least likely one to be held by the frames of its step."""
        with suppress(IndexError):
            while True:
                if not (loan := self._spares.popleft()).is_held() and loan.is_unchanged():
                    return loan
        return Loan(self.at_call, self._spares)


class LargeArguments:
    """Those of one execution. A value is kept from the second call that has it."""

    def __init__(self) -> None:
        # The key is the ID of the value. The one that was used last comes last.
        self._kept: dict[int, LargeArgument] = {}
        self._seen: deque[int] = deque(maxlen=SEEN_MAX)

    def among(self, arguments: Iterable[Any]) -> list[LargeArgument]:
        """The large parts of these arguments that are kept. No two of them share a mutable part."""
        found: list[LargeArgument] = []
        values = {id(one): one for argument in arguments for one in _large_parts(argument)}
        # The kept ones come first, or a call with many large parts would always drop them.
        for value in sorted(values.values(), key=lambda one: id(one) not in self._kept)[:KEPT_MAX]:
            large = self._current(value)
            if large and all(large.at_call.twins.keys().isdisjoint(one.at_call.twins.keys()) for one in found):
                found.append(large)
        return found

    def _current(self, value: Any) -> LargeArgument | None:
        large = self._kept.pop(id(value), None)
        if large is None or not large.watch.is_unchanged():
            # Data that grows with each call, such as the history of a chat, is not worth keeping.
            sight = hash((id(value), len(parts_of(value))))
            is_repeated = large is None and sight in self._seen
            self._seen.append(sight)
            large = _keep(value) if is_repeated else None
        if large is not None:
            self._kept[id(value)] = large
            if len(self._kept) > KEPT_MAX:
                del self._kept[next(iter(self._kept))]
        return large


def _large_parts(argument: Any) -> list[Any]:
    found, small = [], [argument] if is_data(argument) else []
    for one in small:
        if len(small) > PARTS_MIN:
            return [argument]
        if len(parts := parts_of(one)) >= ITEMS_MIN:
            found.append(one)
        elif not are_atoms(parts):
            small += filter(is_data, parts)
    return found


def _keep(value: Any) -> LargeArgument | None:
    """Returns None if a change of this value could pass unnoticed, or if it has no hash."""
    with suppress(Exception):
        if is_plain(value, set()) and (text := text_of(value)) is not None:
            at_call = Copy(value, is_checked=True)
            if at_call.is_whole and not any(type(one) is bytearray for one, _ in at_call.twins.values()):
                return LargeArgument(text, at_call)
    return None
