"""Turns JSON into the Python value that a type hint asks for."""

import inspect
import json
import re
import types
from collections import abc, defaultdict
from collections.abc import Callable
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import MISSING
from datetime import date, datetime
from decimal import Decimal
from enum import Enum, Flag
from typing import Any, Literal, Union
from uuid import UUID

from . import _pydantic
from ._encode import DEPTH_MAX, INTEGER_MAX, encode, invalid, member_path
from ._errors import SlctError
from ._hints import cached, form_of, is_optional, is_subclass
from ._matching import closest_first, find, for_pydantic
from ._shapes import entry_hints, fields, is_named_tuple, is_record, item_hints

_SHOWN_LENGTH_MAX = 60
_LISTS = (list, abc.Sequence, abc.MutableSequence, abc.Collection, abc.Iterable, abc.Reversible)
_DICTS = (dict, abc.Mapping, abc.MutableMapping)

_Reader = Callable[[Any, Any, str], Any]

_is_whole: ContextVar[bool] = ContextVar("slct.is_whole", default=False)


def decode(value: Any, hint: Any, path: str) -> Any:
    """Raises `invalid_value`, with `path` as the value's name. Keys that a record lacks are ignored.

    A field with `init=False` keeps the value that its class gives it, because programs keep such fields from senders.
    """
    try:
        reader = _reader(hint)
        read = reader(value, hint, path)
    except NameError as error:
        raise _unresolved(hint, error, path) from error
    if reader is _by_pydantic or not _pydantic.rules(hint):
        return read
    return _build(lambda: _pydantic.check(read, hint), type(read), path)


def decode_whole(value: Any, hint: Any, path: str) -> Any:
    """Works as `decode` does, but the fields with `init=False` take their values from the JSON too.

    A workflow reads all values in this way. Such a field may have a default like the time, which would differ in each
    replay.
    """
    token = _is_whole.set(True)
    try:
        return decode(value, hint, path)
    finally:
        _is_whole.reset(token)


def check_readable(hint: Any) -> None:
    """Raises `TypeError` if no input can fit the hint. `list[set]` passes, because the empty list fits."""
    if problem := _obstacle(hint, "input", ()):
        raise TypeError(problem.message)


@cached
def has_checks(hint: Any) -> bool:
    """Whether validators judge a value of this hint, so that it may fit today and not tomorrow."""
    return _has_checks(hint, ())


def _has_checks(hint: Any, parents: tuple[Any, ...]) -> bool:
    if hint in parents or len(parents) == DEPTH_MAX:
        return False
    try:
        form, reader = form_of(hint), _reader(hint)
        if reader is _by_pydantic or _pydantic.rules(hint):
            return _pydantic.has_checks(hint)
        has_fields = reader is _record or is_named_tuple(form.kind)
        parts = [one.hint for one in fields(hint)] if has_fields else form.args
    except NameError:
        return False
    inner = () if reader is _choice else parts
    return hasattr(form.kind, "__post_init__") or any(_has_checks(one, (*parents, hint)) for one in inner)


def _obstacle(hint: Any, path: str, parents: tuple[Any, ...]) -> SlctError | None:
    if hint in parents or len(parents) == DEPTH_MAX:
        return None
    parents = (*parents, hint)
    try:
        reader = _reader(hint)
        if reader is _refuse:
            return _unreadable(hint, path)
        if reader is _union:
            choices = form_of(hint).args
            if is_optional(hint) or not all(_obstacle(one, path, parents) for one in choices[1:]):
                return None
            return _obstacle(choices[0], path, parents)
        needed = []
        if reader is _record:
            needed = [(one.hint, member_path(path, one.name)) for one in fields(hint) if one.is_required]
        elif reader is _list:
            needed = [(one, f"{path}[{at}]") for at, one in enumerate(item_hints(hint, 0))]
    except NameError as error:
        return _unresolved(hint, error, path)
    return next(filter(None, (_obstacle(one, where, parents) for one, where in needed)), None)


@cached
def _reader(hint: Any) -> _Reader:
    form = form_of(hint)
    if _pydantic.is_record(form.kind):
        return _by_pydantic
    own = _own_reader(form.kind)
    is_custom = _pydantic.knows(form.kind) and own not in (_record, _choice)
    needs_help = own in (_refuse, _bytes) and any(_pydantic.knows(one) for one in form.metadata)
    if is_custom or needs_help or _pydantic.needs_json(hint):
        try:
            _pydantic.adapter(hint)
        except Exception:
            # Pydantic lacks some types that slct reads, such as `typing.TypedDict` before Python 3.12.
            return own
        return _by_pydantic
    return own


def _own_reader(kind: Any) -> _Reader:
    if kind is Any:
        return lambda value, hint, path: value
    if kind is Union:
        return _union
    if kind is Literal or is_subclass(kind, Enum):
        return _choice
    if is_record(kind):
        return _record
    if is_subclass(kind, tuple(_SCALARS)):
        return _scalar
    if kind in (bytes, bytearray, memoryview):
        return _bytes
    if kind in _LISTS or is_subclass(kind, list | tuple):
        return _list
    if kind in _DICTS or (is_subclass(kind, abc.Mapping) and not inspect.isabstract(kind)):
        return _dict
    return _refuse


def _refuse(value: Any, hint: Any, path: str) -> Any:
    raise _unreadable(hint, path)


def _by_pydantic(value: Any, hint: Any, path: str) -> Any:
    given = for_pydantic(value, hint)
    read = _build(lambda: _pydantic.read(given, hint), form_of(hint).bare, path)
    if _pydantic.is_record(type(read)) and isinstance(given, dict):
        _restore(read, given, type(read), path)
    return read


def _bytes(value: Any, hint: Any, path: str) -> Any:
    if not isinstance(value, bytes):
        raise _mismatch(value, "bytes", path)
    return form_of(hint).kind(value)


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


def _scalar(value: Any, hint: Any, path: str) -> Any:
    kind = form_of(hint).kind
    if kind not in _SCALARS:
        base = _scalar(value, next(one for one in kind.__mro__ if one in _SCALARS), path)
        if isinstance(base, date):
            return _build(lambda: kind.fromisoformat(base.isoformat()), kind, path)
        return _build(lambda: kind(value if isinstance(base, UUID) else base), kind, path)
    forms, read, name = _SCALARS[kind]
    if type(value) in forms:
        with suppress(ValueError, ArithmeticError):
            return read(value)
    raise _mismatch(value, name, path)


def _choice(value: Any, hint: Any, path: str) -> Any:
    choices = _choices(hint)
    for choice, written in choices:
        is_equal = value == written or value == getattr(choice, "value", choice)
        if is_equal and isinstance(written, bool) == isinstance(value, bool):
            return choice
    kind = form_of(hint).kind
    if is_subclass(kind, Flag) and type(value) is int:
        return _build(lambda: kind(value), kind, path)
    raise _mismatch(value, f"one of {[written for _, written in choices]}", path)


@cached
def _choices(hint: Any) -> list[tuple[Any, Any]]:
    form = form_of(hint)
    return [(one, _written(one)) for one in (form.args if form.kind is Literal else form.kind)]


def _written(value: Any) -> Any:
    """The JSON of a value, or the value itself if it has none."""
    try:
        return encode(value, "")
    except SlctError:
        return value


def _union(value: Any, hint: Any, path: str) -> Any:
    """Of the types that fit, takes the first one that ignores the fewest keys."""
    form = form_of(hint)
    if value is None and types.NoneType in form.args:
        return None
    if _pydantic.is_union_of_records(hint):
        # Pydantic gives up if a validator raises an unexpected error, although another type may fit.
        with suppress(SlctError):
            return _by_pydantic(value, form.bare, path)
    problems = []
    for one in closest_first(value, [one for one in form.args if one is not types.NoneType]):
        try:
            return decode(value, one, path)
        except SlctError as error:
            problems.append(error)
    if len(problems) == 1:
        raise problems[0]
    raise invalid(path, f"fits none of its types: {'; '.join(problem.message for problem in problems)}")


def _list(value: Any, hint: Any, path: str) -> Any:
    kind, items = form_of(hint).kind, _expect(value, list, path)
    hints = item_hints(hint, len(items))
    if len(hints) != len(items):
        raise _mismatch(value, f"a list of {len(hints)} items", path)
    read = [decode(item, hints[at], f"{path}[{at}]") for at, item in enumerate(items)]
    if kind in _LISTS:
        return read
    return _build(lambda: kind(*read) if is_named_tuple(kind) else kind(read), kind, path)


def _dict(value: Any, hint: Any, path: str) -> Any:
    kind = form_of(hint).kind
    keys, members = entry_hints(hint)
    read = {
        decode(key, keys, f"a key of {path}"): decode(member, members, member_path(path, key))
        for key, member in _expect(value, dict, path).items()
    }
    if kind in _DICTS:
        return read
    return _build(lambda: kind(None, read) if is_subclass(kind, defaultdict) else kind(read), kind, path)


def _record(value: Any, hint: Any, path: str) -> Any:
    kind, given = form_of(hint).kind, _expect(value, dict, path)
    members = {}
    for field in fields(hint):
        _, member = find(given, field)
        if member is not MISSING and field.is_argument:
            members[field.name] = decode(member, field.hint, member_path(path, field.name))
        elif field.is_required:
            # JavaScript leaves out a member that is undefined.
            if not is_optional(field.hint):
                raise invalid(member_path(path, field.name), "is missing")
            members[field.name] = None
        elif field.make_default:
            members[field.name] = _build(field.make_default, kind, path)
    record = _build(lambda: kind(**members), kind, path)
    _restore(record, given, hint, path)
    return record


def _restore(record: Any, given: dict[str, Any], hint: Any, path: str) -> None:
    """Sets the fields with `init=False`. One keeps its value if the given JSON is the same, or does not fit."""
    if not _is_whole.get():
        return
    for field in fields(hint):
        if field.is_argument or field.key not in given:
            continue
        with suppress(SlctError, AttributeError, ValueError):
            if _written(getattr(record, field.name, MISSING)) != given[field.key]:
                object.__setattr__(record, field.name, decode(given[field.key], field.hint, path))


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
    text = json.dumps(value, default=lambda content: f"<{len(content)} bytes>")
    shown = text if len(text) <= _SHOWN_LENGTH_MAX else text[:_SHOWN_LENGTH_MAX] + "…"
    return invalid(path, f"must be {expected}, and is {shown}")


def _unreadable(hint: Any, path: str) -> SlctError:
    return invalid(path, f"cannot be read as {_name(form_of(hint).bare)}: JSON has no form for this type")


def _unresolved(hint: Any, error: NameError, path: str) -> SlctError:
    return invalid(path, f"cannot be read as {_name(hint)}: in its type hints, {error}")


def _name(hint: Any) -> str:
    return str(getattr(hint, "__name__", hint))
