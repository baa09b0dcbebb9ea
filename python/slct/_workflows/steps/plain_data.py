"""Copies and hashes the plain data in the arguments of a step. Other objects, such as clients, stay as they are."""

import copy
import dataclasses
import functools
import hashlib
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import AsyncIterator, Iterable, Iterator, Mapping, Sequence
from datetime import date, datetime, time, timedelta, tzinfo
from decimal import Decimal
from enum import Enum
from fractions import Fraction
from pathlib import PurePath
from typing import Any, Literal, TypeAlias
from uuid import UUID

from ..._values.hints import cached
from ..._values.pydantic_types import is_model
from ..._values.shapes import is_named_tuple

# Countless values share a hash of this size, so it tells almost nothing of a key or a token.
HASH_BYTES = 4

_Kind: TypeAlias = Literal["value", "opaque", "frozen", "sequence", "set", "dict", "record", "object"]
"""An opaque value cannot change, but has no place in a hash. A frozen one is a tuple or a frozenset."""

_ATOMS = frozenset({type(None), bool, int, float, str})
_VALUES = (type(None), int, float, complex, str, bytes, Decimal, Fraction, date, time, timedelta, UUID, Enum, PurePath)
_OPAQUE_PACKAGES = ("pydantic", "pydantic_core", "ipaddress")
# A view of a dict shows its later changes.
_VIEWS: dict[type, Any] = {type(view({})): view for view in (dict.keys, dict.values, dict.items)}
_MODEL_SLOTS = ("__pydantic_extra__", "__pydantic_private__")
# The most classes whose kind is remembered.
_KINDS_MAX = 4096


class Copy:
    """A deep copy of the plain data in a value. Parts that the original shares are shared in the copy too."""

    def __init__(
        self, original: Any, known: "Sequence[Copy]" = (), *, is_checked: bool = False, is_context: bool = False
    ) -> None:
        """It takes the twins of `known`, which are copies of plain parts. `is_checked`: the whole value is plain.

        With `is_context`, the value itself is copied whatever its class is, and so is a record that has a client.
        """
        self.original = original
        # Each mutable part of the original with its twin, by the ID of that part. Those of `known` are left out.
        self.twins: dict[int, tuple[Any, Any]] = {}
        # The new tuples, which have a twin inside.
        self.tuples: list[Any] = []
        self.is_whole = True
        self._known = known
        try:
            self.value = self._copy(
                original, is_checked or is_context, _kind_of_context(original) if is_context else None
            )
        except Exception:
            # It is nested too deeply, or a class does not allow copies.
            self.twins, self.value, self._known, self.is_whole = {}, original, (), False

    def twin_of(self, part: Any) -> Any:
        return part if (pair := self._pair_of(part)) is None else pair[1]

    def _pair_of(self, part: Any) -> tuple[Any, Any] | None:
        for one in self._known:
            if pair := (part, one.value) if part is one.original else one.twins.get(id(part)):
                return pair
        return self.twins.get(id(part))

    def _copy(self, value: Any, is_checked: bool, kind: _Kind | None = None) -> Any:
        """`is_checked`: the value is a part of a record that has only plain data."""
        if type(value) in _ATOMS:
            return value
        if type(value) in _VIEWS:
            return _VIEWS[type(value)](self._copy(dict(value.mapping), is_checked))
        if (kind := kind or _kind_of(value)) in ("value", "opaque", "object"):
            return value
        if pair := self._pair_of(value):
            return pair[1]
        if kind == "record" and not is_checked and not is_plain(value, {id(one.original) for one in self._known}):
            return value
        if kind == "frozen" and (not isinstance(value, tuple) or are_atoms(value)):
            return value
        inner = functools.partial(self._copy, is_checked=is_checked or kind == "record")
        if kind == "frozen":
            if (new := _with_items(value, [inner(item) for item in value])) is not value:
                self.tuples.append(new)
            return new
        twin = copy.copy(value)
        self.twins[id(value)] = value, twin
        if kind == "record":
            members = members_of(value).items()
            copied = {name: new for name, old in members if type(old) not in _ATOMS and (new := inner(old)) is not old}
            for name, member in copied.items():
                object.__setattr__(twin, name, member)
            # Nothing in it can change, and a program may compare such a constant with `is`.
            if not copied and _is_frozen(type(value)):
                return self.twins.pop(id(value))[0]
        elif kind == "dict" and not _is_flat(value.values()):
            for key, member in value.items():
                twin[key] = inner(member)
        elif kind == "sequence" and not _is_flat(value):
            twin.clear()
            twin.extend(map(inner, value))
        return twin


def is_data(value: Any) -> bool:
    """Whether this is a collection or a record, whose content can change."""
    return _kind_of(value) in ("frozen", "sequence", "set", "dict", "record")


def are_atoms(values: Iterable[Any]) -> bool:
    return _ATOMS.issuperset(map(type, values))


def is_global(value: object, module: dict[str, Any]) -> bool:
    return any(one is value for one in list(module.values()))


def iterator_in(value: Any, seen: set[int]) -> Any:
    """Returns the first iterator in the collections and records of a value, such as a generator or a file, or None."""
    kind = _kind_of(value)
    if kind == "object":
        return value if isinstance(value, Iterator | AsyncIterator) else None
    if kind in ("value", "opaque") or id(value) in seen:
        return None
    seen.add(id(value))
    parts = parts_of(value)
    found = () if _is_flat(parts) else (iterator_in(part, seen) for part in parts)
    return next((one for one in found if one is not None), None)


def parts_of(data: Any) -> Any:
    """The items of a collection, or the values of a dict or a record."""
    kind = _kind_of(data)
    return members_of(data).values() if kind == "record" else data.values() if kind == "dict" else data


def members_of(record: Any) -> dict[str, Any]:
    """The attributes of an object, also those in slots."""
    slots = _MODEL_SLOTS if is_model(type(record)) else _field_names(record)
    return {name: getattr(record, name) for name in slots if hasattr(record, name)} | getattr(record, "__dict__", {})


def hash_of(value: Any, salt: str, known: Mapping[int, str] | None = None) -> str:
    """It is the same in every process and on every version of Python, and ignores the order of sets and of keys.

    `known` has the results of `text_of` for some plain parts, by their IDs.
    """
    try:
        text = _Text(known or {}).of(value)
    except Exception:
        # It is nested too deeply, has an integer with more digits than Python prints, or a field that raises.
        text = "?"
    return _digest(f"{salt} {text}", HASH_BYTES)


def text_of(plain: Any) -> str | None:
    """What a value adds to a hash. None if it contains itself, because that then depends on its surroundings."""
    text = _Text({})
    found = text.of(plain, is_checked=True)
    return None if text.has_cycle else found


class _Text:
    """It uses `ascii` in place of `repr`, whose escapes change with the version of Unicode."""

    def __init__(self, given: Mapping[int, str]) -> None:
        self.has_cycle = False
        self._given = given
        self._known = dict(given)

    def of(self, value: Any, is_checked: bool = False) -> str:
        if type(value) in _ATOMS:
            return ascii(value)
        kind = _kind_of(value)
        if kind == "value" or isinstance(value, bytearray):
            return _text_of_value(value)
        if kind in ("opaque", "object") or (
            kind == "record" and not is_checked and not is_plain(value, set(self._given))
        ):
            return "?"
        if id(value) not in self._known:
            # A part that contains itself gets this text there.
            self._known[id(value)] = "?"
            text = self._of_parts(value, kind, is_checked or kind == "record")
            self._known[id(value)] = text if len(text) < 100 else _digest(text, 16)
        self.has_cycle |= self._known[id(value)] == "?"
        return self._known[id(value)]

    def _of_parts(self, value: Any, kind: _Kind, is_checked: bool) -> str:
        if kind == "record":
            fields = {name: getattr(value, name, None) for name in _field_names(value)}
            value = fields | (getattr(value, "__pydantic_extra__", None) or {})
        if isinstance(value, dict):
            members = (f"{self.of(key, is_checked)}:{self.of(member, is_checked)}" for key, member in value.items())
            return f"{{{','.join(sorted(members))}}}"
        if isinstance(value, set | frozenset):
            return f"<{','.join(sorted(self.of(item, is_checked) for item in value))}>"
        texts = map(ascii, value) if _is_flat(value) else (self.of(item, is_checked) for item in value)
        return f"[{','.join(texts)}]"


def _text_of_value(value: Any) -> str:
    if isinstance(value, Enum):
        return ascii(value.name)
    if isinstance(value, date | datetime | time):
        return value.isoformat()
    if isinstance(value, bytes | bytearray):
        return hashlib.blake2b(value, digest_size=16).hexdigest()
    # A subclass may print its address.
    base: Any = next(one for one in _VALUES if isinstance(value, one))
    return ascii(base.__repr__(value) if base in (int, float, complex) else base.__str__(value))


def _digest(text: str, size: int) -> str:
    return hashlib.blake2b(text.encode(errors="backslashreplace"), digest_size=size).hexdigest()


def _kind_of(value: Any) -> _Kind:
    kind: Any = type(value)
    return _kind_of_class(kind)


def _kind_of_context(value: Any) -> _Kind:
    if (kind := _kind_of(value)) != "object":
        return kind
    if isinstance(value, dict | list):
        return "dict" if isinstance(value, dict) else "sequence"
    return "record" if hasattr(value, "__dict__") or dataclasses.is_dataclass(value) else kind


@functools.lru_cache(_KINDS_MAX)
def _kind_of_class(kind: type) -> _Kind:
    """A program's own subclass of a list or a dict may have any behaviour, so it is an object."""
    if issubclass(kind, _VALUES):
        return "value"
    if kind in (tuple, frozenset) or is_named_tuple(kind):
        return "frozen"
    if kind in (list, deque, bytearray):
        return "sequence"
    if kind is set:
        return "set"
    if kind in (dict, OrderedDict, defaultdict, Counter):
        return "dict"
    if is_model(kind) or dataclasses.is_dataclass(kind):
        # With `eq=False`, a dataclass says that its identity matters. The context of an agent's tool has such a base.
        has_identity = any(dataclasses.is_dataclass(one) and one.__eq__ is object.__eq__ for one in kind.__mro__)
        return "object" if has_identity else "record"
    is_opaque = issubclass(kind, tzinfo | range) or kind.__module__.partition(".")[0] in _OPAQUE_PACKAGES
    return "opaque" if is_opaque else "object"


def is_plain(value: Any, seen: set[int]) -> bool:
    """`seen` has the IDs of parts that need no check."""
    kind = _kind_of(value)
    if kind in ("value", "opaque") or id(value) in seen:
        return True
    if kind == "object":
        return False
    seen.add(id(value))
    if kind == "record":
        value = members_of(value)
    parts = value.values() if isinstance(value, dict) else value
    return _is_flat(parts) or all(is_plain(part, seen) for part in parts)


def _is_frozen(record: Any) -> bool:
    if is_model(record):
        return bool(record.model_config.get("frozen"))
    return hasattr(record, "__dataclass_params__") and bool(record.__dataclass_params__.frozen)


def _is_flat(parts: Iterable[Any]) -> bool:
    return isinstance(parts, bytearray) or are_atoms(parts)


def _field_names(record: Any) -> list[str]:
    return _names_of_class(type(record))


@cached
def _names_of_class(kind: Any) -> list[str]:
    if is_model(kind):
        return list(kind.model_fields)
    return [one.name for one in dataclasses.fields(kind)] if dataclasses.is_dataclass(kind) else []


def _with_items(value: tuple[Any, ...], items: list[Any]) -> tuple[Any, ...]:
    is_same = all(new is old for new, old in zip(items, value, strict=True))
    return value if is_same else tuple.__new__(type(value), items)
