"""The arguments of one call of a step. Each attempt gets them as they were at the call."""

import functools
from collections.abc import Callable, Iterable, MutableSequence, Sequence
from operator import is_
from typing import Any

from .large_arguments import LargeArgument, Loan
from .plain_data import Copy, members_of

_ABSENT = object()


class _Attempt:
    def __init__(self, at_call: Copy, loans: list[Loan]) -> None:
        self.copy = Copy(at_call.value, [one.copy for one in loans])
        self._at_call = at_call
        self.loans = loans

    @functools.cached_property
    def suspects(self) -> list[tuple[Any, Any]]:
        """The parts that it may have changed, each with its copy at the call. Read it when the attempt has ended."""
        copies = [self._at_call, *(one.at_call for one in self.loans if not one.is_unchanged())]
        return [pair for copy in copies for pair in copy.twins.values()]


class Arguments:
    def __init__(self, args: tuple[Any, ...], kwargs: dict[str, Any], large: Sequence[LargeArgument] = ()) -> None:
        self._at_call = Copy((args, *kwargs.values()), [one.at_call for one in large])
        self._large = large if self._at_call.is_whole else ()
        self._names = list(kwargs)
        self._last: _Attempt | None = None

    def for_attempt(self) -> tuple[tuple[Any, ...], dict[str, Any]]:
        """Any thread may call it, because nothing changes the copy that was made at the call."""
        copy = self._at_call
        if self.can_change:
            self._last = _Attempt(copy, [one.lend() for one in self._large])
            copy = self._last.copy
        args, *values = copy.value
        return args, dict(zip(self._names, values, strict=True))

    @property
    def can_change(self) -> bool:
        return bool(self._at_call.twins) or any(one.at_call.twins for one in self._large)

    def changed(self) -> list[Any]:
        """The originals of the parts that the last attempt has changed. Call it when that attempt has ended."""
        if (last := self._last) is None:
            return []
        twin_of = last.copy.twin_of
        return [original for original, before in last.suspects if _differs(before, twin_of(before), twin_of)]

    def write_back(self) -> bool:
        """Repeats in the originals what the last attempt has changed in its copy. Returns whether there was a change.

        A program may give a step a cache to fill. A change that the workflow would read pauses the run instead.
        """
        attempt, self._last = self._last, None
        if attempt is None:
            return False
        last = attempt.copy
        parts = [(original, before, last.twin_of(before)) for original, before in attempt.suspects]
        originals: dict[int, Any] = {}

        def original_of(part: Any) -> Any:
            for copy in () if originals else (self._at_call, *(one.at_call for one in self._large)):
                originals.update((id(last.twin_of(before)), original) for original, before in copy.twins.values())
            return originals.get(id(part), part)

        # This comes first, because the changes of one part can look like those of the workflow in another.
        later = [self._added_since_call(original, before) for original, before, _ in parts]
        pairs = zip(parts, later, strict=True)
        changes = [_repeat(*part, added, last.twin_of, original_of) for part, added in pairs]
        for loan in attempt.loans:
            loan.give_back()
        return any(changes)

    def _added_since_call(self, original: Any, before: Any) -> list[Any] | None:
        """What the workflow has appended to a list. None if it has changed that list in another way."""
        if not isinstance(before, MutableSequence) or isinstance(before, bytearray):
            return None
        has_only_grown = len(original) >= len(before) and are_same(self._at_call.twin_of, original, before)
        return list(original)[len(before) :] if has_only_grown else None


def _repeat(
    original: Any,
    before: Any,
    after: Any,
    added: list[Any] | None,
    twin_of: Callable[[Any], Any],
    original_of: Callable[[Any], Any],
) -> bool:
    """It looks at one level, and keeps what others have changed in `original` since the call."""
    if isinstance(before, set):
        original -= before - after
        original |= after - before
        return bool(before != after)
    if isinstance(before, bytearray):
        if before != after:
            original[:] = after
        return bool(before != after)
    if isinstance(before, MutableSequence):
        items = list(after)
        has_grown = len(items) >= len(before) and are_same(twin_of, before, items)
        if has_grown:
            original.extend(map(original_of, items[len(before) :]))
        elif added is not None:
            original.clear()
            original.extend([*map(original_of, items), *added])
        return not has_grown or len(items) > len(before)
    is_dict = isinstance(before, dict)
    old, new = (before, dict(after)) if is_dict else (members_of(before), members_of(after))
    changed = [key for key, member in new.items() if not is_same(twin_of, old.get(key, _ABSENT), member)]
    if not is_dict:
        changed = [name for name in changed if not is_cached(type(before), name)]
        for name in changed:
            object.__setattr__(original, name, original_of(new[name]))
        return bool(changed)
    removed = old.keys() - new.keys()
    for key in removed:
        original.pop(key, None)
    for key in changed:
        original[key] = original_of(new[key])
    return bool(changed or removed)


def _differs(before: Any, after: Any, twin_of: Callable[[Any], Any]) -> bool:
    """It looks at one level."""
    if isinstance(before, set | bytearray):
        return bool(before != after)
    if isinstance(before, MutableSequence):
        return len(before) != len(after) or not are_same(twin_of, before, after)
    old, new = (before, after) if isinstance(before, dict) else (members_of(before), members_of(after))
    keys = (key for key in old.keys() | new.keys() if isinstance(before, dict) or not is_cached(type(before), key))
    return not all(is_same(twin_of, old.get(key, _ABSENT), new.get(key, _ABSENT)) for key in keys)


def are_same(twin_of: Callable[[Any], Any], before: Iterable[Any], after: Iterable[Any]) -> bool:
    """It stops at the end of the shorter one. A copy shares its numbers and strings, so a vector needs no walk."""
    return all(map(is_, before, after)) or all(map(functools.partial(is_same, twin_of), before, after))


def is_same(twin_of: Callable[[Any], Any], before: Any, after: Any) -> bool:
    """Whether the attempt has left this part in its place. The copy of a tuple is a new object, and has no twin."""
    if twin_of(before) is after:
        return True
    is_tuple = isinstance(before, tuple) and type(after) is type(before) and len(after) == len(before)
    return is_tuple and are_same(twin_of, before, after)


def is_cached(kind: type, name: str) -> bool:
    return isinstance(getattr(kind, name, None), functools.cached_property)
