"""Lets a step write to `ctx.context`, where the tools of an agent share their state.

Each attempt gets a copy of the context as it was at the call. The run stores the changes of the last attempt, and the
workflow applies them when the step has ended. The first execution and a replay do that in the same way.
"""

import copy
import json
import sys
import typing
from collections.abc import Iterable, Iterator, MutableSequence
from contextlib import suppress
from typing import Any, Literal, TypeAlias

from ..._errors import SlctError, describe
from ..._values.decode import WHOLE, decode_as, shown
from ..._values.encode import encode_with_forms
from ..._values.forms import revive
from ..._values.large import write_lost
from ..._values.scalars import form
from ..session.wire import Wire
from ..steps.arguments import are_same, is_cached, is_same
from ..steps.plain_data import Copy, are_atoms, hash_of, members_of

# The most characters of JSON that one step stores.
WRITES_LENGTH_MAX = 64 * 1024

Change: TypeAlias = tuple[Literal["set", "remove", "add", "fill"], list[Any], Any]
"""It has a path of keys, and a value. "add" extends the collection at that path, and "fill" replaces its content."""

Restored: TypeAlias = dict[tuple[int, str], str]
"""The hashes of the whole fields that a replay has set, by the ID of their context and their name."""

_ABSENT = object()


def _is_wrapper(value: object) -> bool:
    """A program that has a `RunContextWrapper` has imported the Agents SDK already."""
    return isinstance(value, getattr(sys.modules.get("agents"), "RunContextWrapper", ()))


def context_in(arguments: Iterable[Any]) -> "ToolContext | None":
    contexts = (one.context for one in arguments if _is_wrapper(one))
    return next((ToolContext(one) for one in contexts if one is not None), None)


class ToolContext:
    """The context of one call of a step."""

    def __init__(self, context: Any) -> None:
        self._context = context
        self._at_call = Copy(context, is_context=True)

    @property
    def is_copied(self) -> bool:
        return self._at_call.is_whole

    def for_attempt(self) -> Copy:
        return Copy(self._at_call.value, is_context=True)

    def with_copy(self, argument: Any, own: Copy) -> Any:
        """Returns the argument for the attempt that has this copy."""
        if _is_wrapper(argument) and argument.context is self._context:
            argument = copy.copy(argument)
            argument.context = own.value
        return argument

    def writes(self, own: Copy) -> Wire:
        """Returns the changes for the host, as `Writes`. If they cannot be stored, it returns a `Value` that pauses the
        run.
        """
        try:
            changes = list(_changes(own.original, own, [], set()))
            stored = [[verb, _write(path, path), _write(value, path)] for verb, path, value in changes]
            text = json.dumps(stored, separators=(",", ":"))
            if len(text) > WRITES_LENGTH_MAX:
                raise ValueError(f"its changes have more than {WRITES_LENGTH_MAX} characters")
        except Exception as error:
            problem = f"the step changes the context of its agent, and {describe(error)[1]}"
            return {"Value": write_lost(problem, is_change=True)}
        return {"Writes": text} if changes else {}

    def apply(self, text: str, restored: Restored) -> str | None:
        """Returns the path of a part that other code has changed too, and then changes nothing. Raises SlctError."""
        stored = json.loads(text)
        if isinstance(stored, dict):
            self._restore_fields(stored, restored)
            return None
        changes: list[Change] = [(verb, _read(path), _read(value)) for verb, path, value in stored]
        places = [self._place_of(change) for change in changes]
        for (_, path, _), place in zip(changes, places, strict=True):
            if place is _ABSENT:
                return _text_of(path)
        for change, place in zip(changes, places, strict=True):
            _change(place, change)
        return None

    def _place_of(self, change: Change) -> Any:
        """Returns the part to change, unless other code has replaced it or has changed the same value."""
        verb, path, _ = change
        way, key = (path, _ABSENT) if verb in ("add", "fill") else (path[:-1], path[-1])
        now, before = self._context, self._at_call.value
        for one in way:
            now, before = _part(now, one), _part(before, one)
        if not is_same(self._at_call.twin_of, now, before):
            return _ABSENT
        if verb == "add":
            return now
        one, other = (now, before) if key is _ABSENT else (_part(now, key), _part(before, key))
        return now if (one is _ABSENT) == (other is _ABSENT) and hash_of(one, "") == hash_of(other, "") else _ABSENT

    def _restore_fields(self, writes: Wire, restored: Restored) -> None:
        """Stored runs can have whole fields in place of changes. A field that workflow code has changed stays."""
        context = self._context
        now, before = _fields(context), _fields(self._at_call.value)
        for name, written in writes["set"].items():
            key, old = (id(context), name), now.get(name)
            found, at_call = (hash_of(one[name], "") if name in one else None for one in (now, before))
            if found in (at_call, restored.get(key)):
                value = _read_field(context, name, written)
                value = set(value) if isinstance(old, set) and isinstance(value, list) else value
                if type(value) in (list, dict, set) and type(old) is type(value):
                    _change(old, ("fill", [], value))
                else:
                    _change(context, ("set", [name], value))
                restored[key] = hash_of(value, "")
        for name in now.keys() & writes["removed"]:
            _change(context, ("remove", [name], None))


def _changes(before: Any, own: Copy, path: list[Any], seen: set[int]) -> Iterator[Change]:
    """Compares a part with its twin in the copy of an attempt."""
    after = own.twin_of(before)
    if (after is before and not isinstance(before, tuple)) or id(before) in seen:
        return
    seen.add(id(before))
    if isinstance(before, set):
        if before != after:
            yield ("add", path, after - before) if before < after else ("fill", path, after)
    elif isinstance(before, MutableSequence | tuple):
        if len(after) < len(before) or not are_same(own.twin_of, before, after):
            yield "fill", path, list(after)
            return
        for index, item in enumerate(before):
            yield from _changes(item, own, [*path, index], seen)
        if len(after) > len(before):
            yield "add", path, list(after)[len(before) :]
    else:
        old, new = _members(before), _members(after)
        yield from (("remove", [*path, key], None) for key in old if key not in new)
        for key, value in new.items():
            if is_same(own.twin_of, earlier := old.get(key, _ABSENT), value):
                yield from _changes(earlier, own, [*path, key], seen)
            elif not (are_atoms([value]) and type(value) is type(earlier) and value == earlier):
                yield "set", [*path, key], value


def _change(place: Any, change: Change) -> None:
    """A collection is changed in place, because workflow code may have it in a variable too."""
    verb, path, value = change
    if verb == "set":
        (type(place).__setitem__ if isinstance(place, dict) else object.__setattr__)(place, path[-1], value)
    elif verb == "remove":
        (type(place).__delitem__ if isinstance(place, dict) else object.__delattr__)(place, path[-1])
    else:
        if verb == "fill":
            place.clear()
        (place.extend if isinstance(place, MutableSequence) else place.update)(value)


def _members(value: Any) -> dict[Any, Any]:
    if isinstance(value, dict):
        return value
    return {name: one for name, one in members_of(value).items() if not is_cached(type(value), name)}


def _part(value: Any, key: Any) -> Any:
    if isinstance(value, MutableSequence | tuple):
        return value[key] if isinstance(key, int) and key < len(value) else _ABSENT
    return _members(value).get(key, _ABSENT)


def _fields(context: Any) -> dict[Any, Any]:
    """A list has one field, whose name is empty."""
    return {"": context} if isinstance(context, list) else _members(context)


def _text_of(path: list[Any]) -> str:
    return ".".join(["context", *map(str, path)])


def _write(value: Any, path: list[Any]) -> Any:
    return form("exact", encode_with_forms(value, _text_of(path)))


def _read(written: Any) -> Any:
    return decode_as(WHOLE, revive(written), Any, "context")


def _read_field(context: Any, name: str, written: Any) -> Any:
    """A hint converts only what is stored as plain JSON."""
    hint = Any
    with suppress(NameError, TypeError):
        hint = typing.get_type_hints(type(context)).get(name, Any)
    try:
        return decode_as(WHOLE, revive(written), hint, name)
    except SlctError:
        return shown(written)
