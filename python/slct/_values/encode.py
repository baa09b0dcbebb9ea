"""Writes a Python value as JSON with forms (type tags), from which a reader can make an equal one. It refuses any other
value.
"""

import dataclasses
import functools
import json
import numbers
import re
from collections import OrderedDict, defaultdict, deque
from collections.abc import Mapping
from contextlib import suppress
from datetime import date, datetime
from decimal import Decimal
from enum import Enum
from types import MemberDescriptorType
from typing import Any
from uuid import UUID

from .._errors import SlctError, describe
from . import pydantic_types as _pydantic
from .classes import name_of, registered_by_class
from .forms import MARK, forms_in, is_special, plain, revive, write_bytes, write_escaped
from .hints import cached
from .scalars import INTEGER_MAX, WRITERS, form, write_datetime_as_pydantic

# The service takes 64 levels in a request, and a run needs some of them around its values.
DEPTH_MAX = 56
# JavaScript puts the keys from 0 up to this number first, in ascending order.
INDEX_MAX = 2**32 - 2

# The metadata of a field that is left out while it is None.
SPARSE = {"slct": "sparse"}
# These classes and their subclasses are stored as a value of the second type, and with their attributes.
BASES: dict[type, type] = {
    **dict.fromkeys([OrderedDict, defaultdict, dict], dict),
    **dict.fromkeys([deque, list], list),
    **dict.fromkeys([frozenset, set], set),
    **dict.fromkeys([bytearray, bytes], bytes),
    **{kind: kind for kind in (tuple, str, int, float)},
}
FACTORIES: dict[str, Any] = {kind.__name__: kind for kind in (list, dict, set, int, float, str, bool)}

_SELF = frozenset({type(None), bool})
_SURROGATE = re.compile("[\ud800-\udfff]")
_ADVICE = "Use plain data, a dataclass or a model, or give the class a form with slct.register_form"


def encode_with_forms(value: object, path: str) -> Any:
    """The JSON in which a value is stored. Raises `invalid_value`, with `path` as the value's name."""
    return _Writer().write(value, path, 0)


def encode(value: object, path: str) -> Any:
    """The plain view of a value, for names, labels and options."""
    return plain(revive(encode_with_forms(value, path)))


def invalid(path: str, problem: str, **details: Any) -> SlctError:
    return SlctError("invalid_value", f"{path} {problem}", details={"path": path, **details})


def member_path(path: str, key: object) -> str:
    if not isinstance(key, str):
        return f"a value of {path}"
    return f"{path}.{key}" if key.isidentifier() else f"{path}[{json.dumps(key)}]"


def base_of(kind: type) -> type | None:
    return next((one for one in kind.__mro__ if one in BASES), None)


class _Writer:
    """`depth` is the number of levels of JSON around a value."""

    def __init__(self) -> None:
        self._parents: set[int] = set()
        self._is_in_model = False

    def write(self, value: Any, path: str, depth: int) -> Any:
        kind = type(value)
        if value is None or kind is bool:
            return value
        if kind is str:
            return _text(value, path)
        if kind is datetime and self._is_in_model:
            return write_datetime_as_pydantic(value)
        if kind in WRITERS:
            return WRITERS[kind](value)
        if kind is bytes or kind is memoryview:
            return write_bytes(value)
        if id(value) in self._parents:
            raise invalid(path, "contains itself")
        if depth >= DEPTH_MAX:
            raise invalid(path, f"is nested deeper than {DEPTH_MAX} levels")
        self._parents.add(id(value))
        try:
            return self._container(value, path, depth + 1)
        finally:
            self._parents.remove(id(value))

    def _container(self, value: Any, path: str, depth: int) -> Any:
        kind = type(value)
        if kind is list:
            return self._items(value, path, depth)
        if kind is dict:
            return self._dict(value, path, depth)
        if kind is tuple:
            return form("tuple", self._items(value, path, depth + 1))
        if kind is set:
            # The order of a set differs between processes.
            return form("set", sorted(self._items(value, path, depth + 1), key=json.dumps))
        if (registered := registered_by_class.get(kind)) is not None:
            try:
                given = registered.write(value)
            except Exception as error:
                raise invalid(
                    path, f"cannot be written: the form {registered.name} has raised {describe(error)[0]}"
                ) from error
            return form("class", self.write(given, path, depth), name=registered.name)
        if isinstance(value, Enum):
            return form("class", self.write(value.value, path, depth), name=name_of(kind))
        if _pydantic.is_model(kind):
            return self._model(value, path, depth)
        if hasattr(kind, "__dataclass_fields__"):
            return self._dataclass(value, path, depth)
        return self._subclass(value, path, depth)

    def _items(self, items: Any, path: str, depth: int) -> list[Any]:
        if _are_plain_numbers(items):
            return list(items)
        return [item if _is_json(item) else self.write(item, f"{path}[{at}]", depth) for at, item in enumerate(items)]

    def _members(self, members: Mapping[str, Any], path: str, depth: int) -> dict[str, Any]:
        written = dict(members)
        for name, one in members.items():
            if not _is_json(one):
                written[name] = self.write(one, member_path(path, name), depth)
        return written

    def _dict(self, value: dict[Any, Any], path: str, depth: int) -> Any:
        of_key = f"a key of {path}"
        if all(type(key) is str for key in value):
            has_order = _keeps_order(value)
            written = self._members(
                {_text(key, of_key): one for key, one in value.items()}, path, depth + (not has_order)
            )
            if not is_special(written):
                return written if has_order else form("ordered", written, keys=list(written))
            if has_order and not any(forms_in(list(written.values()))):
                return write_escaped(written)
        keys = [self.write(key, of_key, depth + 2) for key in value]
        members = [self.write(one, member_path(path, key), depth + 2) for key, one in value.items()]
        # With members of an enum as its keys, it is still an object for readers that lack the enum.
        if all(isinstance(name, str) for name in plain(revive(keys))) and not any(
            type(key) in WRITERS for key in value
        ):
            written = dict(zip(plain(revive(keys)), members, strict=True))
            if len(written) == len(value) and not is_special(written):
                return form("ordered", written, keys=keys)
        return form("map", [list(pair) for pair in zip(keys, members, strict=True)])

    def _dataclass(self, value: Any, path: str, depth: int) -> Any:
        kind = type(value)
        if (names := _dense_fields(kind)) is not None and tuple(members := vars(value)) == names:
            return {MARK: "class", "value": self._members(members, path, depth + 1), "name": name_of(kind)}
        declared = {one.name: one for one in dataclasses.fields(value)}
        fields = {name: getattr(value, name) for name in declared if hasattr(value, name)}
        shown = {name: one for name, one in fields.items() if one is not None or declared[name].metadata != SPARSE}
        others = {name: one for name, one in _attributes(value).items() if name not in declared}
        attributes = self._members(others, path, depth + 1)
        return form("class", self._members(shown, path, depth + 1), name=name_of(type(value)), attributes=attributes)

    def _subclass(self, value: Any, path: str, depth: int) -> Any:
        """A `view` is the content of an object that nothing can rebuild. Only a hint can ask for that content."""
        kind, base = type(value), base_of(type(value))
        factory = value.default_factory if isinstance(value, defaultdict) else None
        if base is None:
            return form("view", self.write(_content_of(value, path), path, depth), name=kind.__qualname__)
        # The methods of the base class are used, because a subclass may give another result, as for `str`.
        content = (
            BASES[base](value.items() if BASES[base] is dict else value) if base is not str else str.__str__(value)
        )
        written = self.write(content, path, depth)
        if factory is not None and factory not in FACTORIES.values():
            return form("view", written, name="defaultdict")
        options = {"factory": factory and factory.__name__, "maxlen": [value.maxlen] if base is deque else None}
        attributes = self._members(_attributes(value), path, depth + 1)
        return form("class", written, name=name_of(kind), attributes=attributes, **options)

    def _model(self, model: Any, path: str, depth: int) -> Any:
        """The field `value` is the JSON of pydantic. `fields` has the fields that this JSON lacks or changes."""
        was_in_model, self._is_in_model = self._is_in_model, True
        try:
            return self._model_parts(model, path, depth)
        finally:
            self._is_in_model = was_in_model

    def _model_parts(self, model: Any, path: str, depth: int) -> Any:
        kind, extra = type(model), model.__pydantic_extra__ or {}
        dump, names, own = _pydantic.dump(model), _pydantic.field_names(kind), vars(model)
        if not (extra or model.__pydantic_private__) and _is_own_json(kind, own, dump):
            stored = {MARK: "class", "value": self._members(own, path, depth + 1), "name": name_of(kind)}
            if unset := [name for name in names if name not in model.__pydantic_fields_set__]:
                stored["unset"] = unset
            return stored
        values = {name: own[name] for name in names if name in own} | extra
        if dump is dataclasses.MISSING:
            dump = {
                _pydantic.key_of(kind, name): one for name, one in values.items() if not _pydantic.hides(kind, name)
            }
        elif _pydantic.is_root_model(kind):
            dump = {"root": dump}
        has_keys = isinstance(dump, dict) and not is_special(dump)
        shown, fields, parsed = {}, {}, []
        for name, value in values.items():
            key = _pydantic.key_of(kind, name)
            given = dump.get(key, dataclasses.MISSING) if has_keys else dataclasses.MISSING
            try:
                written = self.write(value, member_path(path, key), depth + 1)
            except SlctError:
                if not _pydantic.reads_back(kind, name, given, value):
                    raise
                parsed.append(name)
                continue
            if given is value or (given is not dataclasses.MISSING and _has_view(written, given)):
                shown[key] = written
            else:
                fields[name] = written
        if has_keys:
            whole = {key: shown[key] if key in shown else self.write(one, path, depth + 1) for key, one in dump.items()}
        else:
            whole = self.write(dump, path, depth)
        others = {name: one for name, one in _attributes(model).items() if name not in values}
        return form(
            "class",
            whole["root"] if _pydantic.is_root_model(kind) else whole,
            name=name_of(kind),
            fields=fields,
            parsed=parsed,
            unset=[name for name in names if name not in model.model_fields_set],
            extra=list(extra),
            private=self._members(model.__pydantic_private__ or {}, path, depth + 1),
            attributes=self._members(others, path, depth + 1),
        )


def _is_json(value: Any) -> bool:
    """Whether it is written as it is. This saves the calls for the most common values."""
    kind = type(value)
    return value.isascii() if kind is str else abs(value) <= INTEGER_MAX if kind is int else kind in _SELF


@cached
def _dense_fields(kind: Any) -> tuple[str, ...] | None:
    """The fields of a dataclass, unless one is sparse, or an instance can have a part outside of its `__dict__`."""
    fields = dataclasses.fields(kind)
    is_special = any(one.metadata == SPARSE or hasattr(getattr(kind, one.name, None), "__get__") for one in fields)
    return None if is_special or _slots_of(kind) or not kind.__dictoffset__ else tuple(one.name for one in fields)


def _is_own_json(kind: Any, own: dict[str, Any], dump: Any) -> bool:
    """Whether a model has only its fields, and the JSON of pydantic shows each of them as it is."""
    try:
        return _has_only_fields(kind) and tuple(own) == tuple(dump) == _pydantic.field_names(kind) and dump == own
    except Exception:
        # The comparison with an array raises.
        return False


@cached
def _has_only_fields(kind: Any) -> bool:
    has_slots = any(not name.startswith("__") for name in _slots_of(kind))
    return not (has_slots or _pydantic.is_root_model(kind) or _pydantic.has_aliases(kind))


def _has_view(written: Any, given: Any) -> bool:
    if written == given:
        return True
    # A list of records that have no forms inside is common, and needs no walk.
    with suppress(TypeError, LookupError):
        if type(written) is list and [one["value"] for one in written if one[MARK] == "class"] == given != []:
            return True
    return bool(plain(revive(written)) == given)


def _are_plain_numbers(items: Any) -> bool:
    """Saves the walk through a long vector. The sum is finite only if all numbers are."""
    kinds = set(map(type, items))
    if kinds == {float}:
        return abs(sum(items)) < float("inf") and not any(map(float.is_integer, items))
    return kinds == {int} and max(map(abs, items)) <= INTEGER_MAX


def _text(value: str, path: str) -> str:
    if not value.isascii() and (found := _SURROGATE.search(value)):
        raise invalid(path, f"has the lone surrogate U+{ord(found[0]):X} at {found.start()}, which UTF-8 cannot hold")
    return value


def _keeps_order(keys: Mapping[str, Any]) -> bool:
    """Whether JavaScript keeps these keys in their order."""
    if not any(map(str.isdecimal, keys)):
        return True
    ranks = [_rank_of(key) for key in keys]
    return ranks == sorted(ranks)


def _rank_of(key: str) -> int:
    is_integer = key.isdecimal() and len(key) <= len(str(INDEX_MAX)) and str(int(key)) == key
    return min(int(key), INDEX_MAX + 1) if is_integer else INDEX_MAX + 1


def _attributes(value: Any) -> dict[str, Any]:
    """The attributes of an object, also those in slots. It leaves out caches, and names that begin with `__`."""
    kind: Any = type(value)
    found = dict(getattr(value, "__dict__", ()))
    for name in _slots_of(kind):
        with suppress(AttributeError):
            found[name] = getattr(value, name)
    return {
        name: one
        for name, one in found.items()
        if not name.startswith("__") and not isinstance(getattr(kind, name, None), functools.cached_property)
    }


@functools.lru_cache(1024)
def _slots_of(kind: type) -> list[str]:
    owners = (vars(one) for one in kind.__mro__ if "__slots__" in vars(one))
    return [name for owner in owners for name, one in owner.items() if isinstance(one, MemberDescriptorType)]


def _content_of(value: Any, path: str) -> Any:
    if isinstance(value, Mapping):
        return dict(value.items())
    if isinstance(value, numbers.Integral):
        return int(value)
    if isinstance(value, datetime):
        return datetime.combine(value.date(), value.timetz())
    if isinstance(value, date):
        return date(value.year, value.month, value.day)
    if isinstance(value, Decimal | UUID):
        return Decimal(value) if isinstance(value, Decimal) else UUID(int=value.int)
    if hasattr(type(value), "get_secret_value"):
        raise invalid(path, "is a secret, which a run must not store")
    raise invalid(path, f"is of type {type(value).__name__}, which cannot be stored. {_ADVICE}")
