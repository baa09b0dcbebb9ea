"""Turns JSON into the Python value that a type hint asks for."""

import dataclasses
import functools
import json
import re
import types
import typing
from collections import abc
from collections.abc import Callable
from contextlib import suppress
from datetime import date, datetime
from decimal import Decimal
from enum import Enum
from typing import Annotated, Any, Literal, TypeVar, Union, get_args, get_origin
from uuid import UUID

from ._encode import INTEGER_MAX, invalid, is_model, member_path
from ._errors import SlctError

_SHOWN_LENGTH_MAX = 60
_LISTS = (list, abc.Sequence, abc.MutableSequence, abc.Collection, abc.Iterable)
_DICTS = (dict, abc.Mapping, abc.MutableMapping)


def decode(value: Any, hint: Any, path: str) -> Any:
    """Raises `invalid_value`, with `path` as the value's name. Members that a dataclass lacks are ignored."""
    hint = _unwrapped(hint)
    kind, args = get_origin(hint) or hint, get_args(hint)
    if hint is Any or hint is object or isinstance(hint, TypeVar):
        return value
    if kind is Union or kind is types.UnionType:
        return _union(value, args, path)
    if kind is Literal:
        return _choice(value, args, path)
    if isinstance(kind, type) and issubclass(kind, Enum):
        return _choice(value, tuple(kind), path)
    if kind in _SCALARS:
        return _scalar(value, kind, path)
    if is_model(kind):
        return _build(lambda: kind.model_validate_json(json.dumps(value)), kind, path)
    if dataclasses.is_dataclass(kind) or typing.is_typeddict(kind):
        return _record(value, kind, args, path)
    if kind in _LISTS or kind is tuple:
        return _list(value, kind, args, path)
    if kind in _DICTS:
        keys, members = args or (Any, Any)
        return {
            decode(key, keys, f"a key of {path}"): decode(member, members, member_path(path, key))
            for key, member in _expect(value, dict, path).items()
        }
    raise invalid(path, f"cannot be read as {_name(hint)}: JSON has no form for this type")


def _unwrapped(hint: Any) -> Any:
    if get_origin(hint) is Annotated:
        return _unwrapped(get_args(hint)[0])
    if isinstance(hint, typing.NewType):
        return _unwrapped(hint.__supertype__)
    if type(hint).__name__ == "TypeAliasType":
        return _unwrapped(hint.__value__)
    return types.NoneType if hint is None else hint


def _integer(value: int | float) -> int:
    if value != int(value) or abs(value) > INTEGER_MAX:
        raise ValueError
    return int(value)


def _datetime(text: str) -> datetime:
    # Python 3.10 reads neither `Z` nor fractions of other lengths than 3 and 6.
    whole = re.sub(r"\.(\d+)", lambda found: "." + found[1][:6].ljust(6, "0"), re.sub("[Zz]$", "+00:00", text))
    moment = datetime.fromisoformat(whole)
    if moment.tzinfo is None:
        raise ValueError
    return moment


# For each type: the types of JSON that can stand for it, its reader, and its name in errors.
_SCALARS: dict[Any, tuple[tuple[type, ...], Callable[[Any], Any], str]] = {
    types.NoneType: ((types.NoneType,), lambda _: None, "null"),
    bool: ((bool,), bool, "true or false"),
    int: ((int, float), _integer, "an integer within ±(2^53-1)"),
    float: ((int, float), float, "a number"),
    str: ((str,), str, "text"),
    Decimal: ((str, int, float), lambda value: Decimal(str(value)), "a decimal number"),
    datetime: ((str,), _datetime, "a time with its zone (ISO 8601)"),
    date: ((str,), date.fromisoformat, "a date (YYYY-MM-DD)"),
    UUID: ((str,), UUID, "a UUID"),
}


def _scalar(value: Any, kind: Any, path: str) -> Any:
    forms, read, name = _SCALARS[kind]
    if type(value) in forms:
        with suppress(ValueError, ArithmeticError):
            return read(value)
    raise _mismatch(value, name, path)


def _choice(value: Any, choices: tuple[Any, ...], path: str) -> Any:
    written = [choice.value if isinstance(choice, Enum) else choice for choice in choices]
    for choice, one in zip(choices, written, strict=True):
        if one == value and isinstance(one, bool) == isinstance(value, bool):
            return choice
    raise _mismatch(value, f"one of {written}", path)


def _union(value: Any, hints: tuple[Any, ...], path: str) -> Any:
    """Takes the first type that fits, and among dataclasses the one that ignores the fewest members."""
    if value is None and types.NoneType in hints:
        return None
    problems = []
    for hint in sorted((one for one in hints if one is not types.NoneType), key=lambda one: _ignored(value, one)):
        try:
            return decode(value, hint, path)
        except SlctError as error:
            problems.append(error)
    if len(problems) == 1:
        raise problems[0]
    raise invalid(path, f"fits none of its types: {'; '.join(problem.message for problem in problems)}")


def _ignored(value: Any, hint: Any) -> int:
    if not (isinstance(value, dict) and dataclasses.is_dataclass(hint)):
        return 0
    return len(value.keys() - {field.name for field in dataclasses.fields(hint)})


def _list(value: Any, kind: Any, args: tuple[Any, ...], path: str) -> Any:
    items = _expect(value, list, path)
    is_fixed = kind is tuple and args and args[-1] is not ...
    hints = args if is_fixed else (args[0] if args else Any,) * len(items)
    if len(hints) != len(items):
        raise _mismatch(value, f"a list of {len(hints)} items", path)
    read = [decode(item, hints[at], f"{path}[{at}]") for at, item in enumerate(items)]
    return tuple(read) if kind is tuple else read


def _record(value: Any, kind: Any, args: tuple[Any, ...], path: str) -> Any:
    given = _expect(value, dict, path)
    try:
        fields = _fields(kind)
    except NameError as error:
        raise invalid(path, f"cannot be read as {_name(kind)}: in its type hints, {error}") from error
    members = {}
    variables = dict(zip(getattr(kind, "__parameters__", ()), args, strict=False))
    for name, written, is_required in fields:
        hint = _filled(written, variables)
        if name in given:
            members[name] = decode(given[name], hint, member_path(path, name))
        elif is_required:
            # JavaScript leaves out a member that is undefined.
            if types.NoneType not in get_args(hint):
                raise invalid(member_path(path, name), "is missing")
            members[name] = None
    return _build(lambda: kind(**members), kind, path)


def _filled(hint: Any, variables: dict[Any, Any]) -> Any:
    """The hint of a field of a generic class, with the types that stand for its variables."""
    if isinstance(hint, TypeVar):
        return variables.get(hint, Any)
    if get_origin(hint) and (parameters := getattr(hint, "__parameters__", ())):
        return hint[tuple(variables.get(one, Any) for one in parameters)]
    return hint


@functools.lru_cache(maxsize=1024)
def _fields(kind: Any) -> list[tuple[str, Any, bool]]:
    """The name and the hint of each field, and whether it is required."""
    hints = typing.get_type_hints(kind)
    if typing.is_typeddict(kind):
        return [(name, hint, name in kind.__required_keys__) for name, hint in hints.items()]
    return [
        (field.name, hints[field.name], field.default is field.default_factory is dataclasses.MISSING)
        for field in dataclasses.fields(kind)
        if field.init
    ]


def _build(make: Callable[[], Any], kind: Any, path: str) -> Any:
    """A class may check its values, and raise anything."""
    try:
        return make()
    except Exception as error:
        raise invalid(path, f"is no valid {_name(kind)}: {error}") from error


def _expect(value: Any, kind: type, path: str) -> Any:
    if not isinstance(value, kind):
        raise _mismatch(value, "a list" if kind is list else "an object", path)
    return value


def _mismatch(value: Any, expected: str, path: str) -> SlctError:
    text = json.dumps(value)
    shown = text if len(text) <= _SHOWN_LENGTH_MAX else text[:_SHOWN_LENGTH_MAX] + "…"
    return invalid(path, f"must be {expected}, and is {shown}")


def _name(hint: Any) -> str:
    return str(getattr(hint, "__name__", hint))
