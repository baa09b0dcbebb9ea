"""Converts a stored value by a type hint. A form (JSON with a type tag) gives the value that was written, and the hint
converts plain JSON.
"""

import inspect
import json
import types
from collections import abc, defaultdict, deque
from collections.abc import Callable
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import MISSING
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum, Flag
from pathlib import PurePath
from typing import Any, Literal, NamedTuple, Union
from uuid import UUID

from .._errors import SlctError
from . import pydantic_types as _pydantic
from .classes import registered_by_class
from .encode import DEPTH_MAX, encode, invalid, member_path
from .fitting import classes_in, fits, is_exact
from .forms import Form, has_forms, plain, revive
from .hints import cached, form_of, is_optional, is_subclass
from .matching import closest_first, find, for_pydantic
from .rebuild import Rebuilder, Unbuildable, constructed, lost
from .scalars import INTEGER_MAX, iso_text
from .shapes import entry_hints, fields, is_named_tuple, is_record, is_typed_dict, item_hints

_SHOWN_LENGTH_MAX = 60
_LISTS = (list, abc.Sequence, abc.MutableSequence, abc.Collection, abc.Iterable, abc.Reversible)
_SETS = (abc.Set, abc.MutableSet)
_DICTS = (dict, abc.Mapping, abc.MutableMapping)
_UNKNOWN = "is a {}, which this program cannot rebuild. Import that class, register a form, or give the value a hint"

_Reader = Callable[[Any, Any, str], Any]


class Reading(NamedTuple):
    """Says who has written a value, and so how far it is trusted."""

    # Whether plain JSON sets the fields with `init=False`. It is called only if that makes a difference.
    sets_all_fields: Callable[[], bool] = lambda: False
    # The run has written it for itself, so a class that is missing must not silently become its content.
    is_own: bool = False
    # An instance of another class is refused. Otherwise the hint converts it, as after a change of the code.
    is_strict: bool = False


_ANY_SENDER = Reading()
WHOLE = Reading(sets_all_fields=lambda: True)
"""For a result that Python code may have written as plain JSON."""

_reading: ContextVar[Reading] = ContextVar("slct.reading", default=_ANY_SENDER)


class _Pairs(list[Any]):
    """The content of a map whose keys are not all strings."""


def decode_as(reading: Reading, value: Any, hint: Any, path: str) -> Any:
    token = _reading.set(reading)
    try:
        return decode(value, hint, path)
    finally:
        _reading.reset(token)


def decode(value: Any, hint: Any, path: str) -> Any:
    """Raises `invalid_value`, with `path` as the value's name. Keys that a record lacks are ignored.

    Plain JSON cannot set a field with `init=False`, because programs keep such fields from senders.
    """
    if is_exact(value, hint):
        return value.copy() if type(value) is list else value
    try:
        reader = _reader(hint)
        read = _as_written(value, hint, path) if isinstance(value, Form) or reader in (_any, _union) else MISSING
        if read is MISSING and isinstance(value, Form):
            return decode(_content_of(value, path), hint, path)
        if read is MISSING:
            read = reader(value, hint, path)
            if reader is _by_pydantic:
                return read
    except NameError as error:
        raise _unresolved(hint, error, path) from error
    if not _pydantic.rules(hint) or (isinstance(value, Form) and value.name == "exact"):
        return read
    return constructed(lambda: _pydantic.check(read, hint), type(read), path)


def shown(wire: Any) -> Any:
    """The value of JSON that only informs the program, such as the details of an error. It never raises."""
    tree = revive(wire)
    try:
        return decode_as(_ANY_SENDER, tree, Any, "")
    except SlctError:
        return plain(tree)


def _as_written(value: Any, hint: Any, path: str) -> Any:
    """The value that was written, if it has forms and fits the hint. Otherwise it returns MISSING."""
    if not has_forms(value):
        return MISSING
    reading, is_any = _reading.get(), form_of(hint).kind is Any
    try:
        built = Rebuilder(decode, is_lenient=is_any and not reading.is_own).value(value, classes_in(hint), path)
    except Unbuildable as error:
        if is_any:
            raise _unknown(error) from None
        return _as_renamed(error, hint) if reading.is_own and error.stored is value else MISSING
    name = value.name if isinstance(value, Form) else None
    if fits(built, hint, is_checked=name == "exact") and (
        name in ("exact", "class") or _reader(hint) is not _by_pydantic
    ):
        return built
    expected = [one for one in _records_in(hint) if not issubclass(one, type(built))]
    if reading.is_strict and is_record(type(built)) and not isinstance(built, dict) and expected:
        names = " or ".join(one.__name__ for one in expected)
        raise invalid(path, f"is a {type(built).__name__}, and must be a {names}")
    return MISSING


def _as_renamed(error: Unbuildable, hint: Any) -> Any:
    """A record whose class has a new name. Its fields must not meet the validators again, and none may be lost."""
    stored, records = error.stored, _records_in(hint)
    if stored.name != "class" or not isinstance(stored.value, dict) or not records:
        return MISSING
    keys = {*stored.value, *stored.fields.get("fields", ())}.difference(stored.fields.get("extra", ()))
    takers = [kind for kind in records if keys <= _keys_of(kind)]
    if len(takers) == 1:
        with suppress(Unbuildable):
            return Rebuilder(decode).instance_of(takers[0], stored, classes_in(hint), error.path)
    raise _unknown(error)


def _keys_of(kind: type) -> set[str]:
    return {key for one in fields(kind) for key in (one.name, one.key)}.union(
        getattr(kind, "model_computed_fields", ())
    )


def _records_in(hint: Any) -> list[type]:
    """The dataclasses and models among the types of a hint."""
    form = form_of(hint)
    if form.kind is Union:
        return [kind for one in form.args for kind in _records_in(one)]
    return [form.kind] if is_record(form.kind) and not is_typed_dict(form.kind) else []


def _unknown(error: Unbuildable) -> SlctError:
    name = str(error.stored.fields.get("name")).rpartition(":")[2]
    return invalid(error.path, _UNKNOWN.format(name), reason="lost")


def _content_of(stored: Form, path: str) -> Any:
    """The JSON that a hint converts if the value of a form has another type."""
    if stored.name == "lost":
        raise lost(stored, path)
    if stored.name in ("bigint", "number", "float", "buffer"):
        return Rebuilder(decode).value(stored, (), path)
    with suppress(ValueError, TypeError, LookupError):
        if stored.name == "ordered":
            return {key: stored.value[key] for key in plain(stored.fields["keys"])}
        if stored.name in ("map", "dict"):
            pairs = _Pairs([key, member] for key, member in stored.value)
            return dict(pairs) if all(type(key) is str for key, _ in pairs) else pairs
    return stored.value


def check_readable(hint: Any) -> None:
    """Raises `TypeError` if no input can fit the hint. `list[socket]` passes, because the empty list fits."""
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
        if reader is _registered and form_of(hint).kind not in registered_by_class:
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
    needs_help = own in (_registered, _bytes) and any(_pydantic.knows(one) for one in form.metadata)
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
        return _any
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
    if kind in _LISTS or kind in _SETS or is_subclass(kind, list | tuple | set | frozenset | deque):
        return _list
    if kind in _DICTS or (is_subclass(kind, abc.Mapping) and not inspect.isabstract(kind)):
        return _dict
    return _registered


def _any(value: Any, hint: Any, path: str) -> Any:
    return value


def _registered(value: Any, hint: Any, path: str) -> Any:
    if (registered := registered_by_class.get(form_of(hint).kind)) is None:
        raise _unreadable(hint, path)
    content = decode(value, Any, path)
    return constructed(lambda: registered.read(content), registered.kind, path)


def _by_pydantic(value: Any, hint: Any, path: str) -> Any:
    given = for_pydantic(Form("map", list(value), {}) if isinstance(value, _Pairs) else value, hint)
    read: Any = MISSING
    if has_forms(given):
        objects = Rebuilder(decode, is_lenient=True).value(given, classes_in(hint), path)
        # The plain view may still fit, as a date does for a string.
        with suppress(Exception):
            read = _pydantic.read_objects(objects, hint)
    if read is MISSING:
        read = constructed(lambda: _pydantic.read(plain(given), hint), form_of(hint).bare, path)
    if _pydantic.is_record(type(read)) and isinstance(given, dict):
        _restore(read, given, type(read), path)
    return read


def _bytes(value: Any, hint: Any, path: str) -> Any:
    if not isinstance(value, bytes):
        raise _mismatch(value, "bytes", path)
    return form_of(hint).kind(value)


def _integer(value: int | float) -> int:
    if isinstance(value, float) and (value != int(value) or abs(value) > INTEGER_MAX):
        raise ValueError
    return int(value)


def _datetime(text: str) -> datetime:
    moment = datetime.fromisoformat(iso_text(text))
    if moment.tzinfo is None:
        raise ValueError
    return moment


# For each type: the types of JSON that can stand for it, its reader, and its name in errors.
_SCALARS: dict[Any, tuple[tuple[type, ...], Callable[[Any], Any], str]] = {
    types.NoneType: ((types.NoneType,), lambda _: None, "null"),
    bool: ((bool,), bool, "true or false"),
    int: ((int, float), _integer, "an integer"),
    float: ((int, float), float, "a number"),
    str: ((str,), str, "text"),
    Decimal: ((str, int, float), lambda value: Decimal(str(value)), "a decimal number"),
    datetime: ((str,), _datetime, "a time with its zone (ISO 8601)"),
    date: ((str,), date.fromisoformat, "a date (YYYY-MM-DD)"),
    time: ((str,), lambda text: time.fromisoformat(iso_text(text)), "a time of day (HH:MM:SS)"),
    timedelta: ((int, float), lambda seconds: timedelta(seconds=seconds), "a number of seconds"),
    UUID: ((str,), UUID, "a UUID"),
    PurePath: ((str,), PurePath, "a path"),
}


def _scalar(value: Any, hint: Any, path: str) -> Any:
    kind = form_of(hint).kind
    if kind not in _SCALARS:
        base = _scalar(value, next(one for one in kind.__mro__ if one in _SCALARS), path)
        if isinstance(base, date | time):
            return constructed(lambda: kind.fromisoformat(base.isoformat()), kind, path)
        return constructed(lambda: kind(value if isinstance(base, UUID) else base), kind, path)
    forms, read, name = _SCALARS[kind]
    if type(value) in forms:
        with suppress(ValueError, ArithmeticError):
            return read(value)
    raise _mismatch(value, name, path)


def _choice(value: Any, hint: Any, path: str) -> Any:
    choices, value = _choices(hint), plain(value)
    for choice, written in choices:
        is_equal = value in (written, getattr(choice, "value", choice))
        if is_equal and isinstance(written, bool) == isinstance(value, bool):
            return choice
    kind = form_of(hint).kind
    if is_subclass(kind, Flag) and type(value) is int:
        return constructed(lambda: kind(value), kind, path)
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
    made = set if kind in _SETS else kind
    return constructed(lambda: made(*read) if is_named_tuple(kind) else made(read), kind, path)


def _dict(value: Any, hint: Any, path: str) -> Any:
    kind = form_of(hint).kind
    keys, members = entry_hints(hint)
    pairs = [
        (decode(key, keys, f"a key of {path}"), decode(member, members, member_path(path, key)))
        for key, member in (value if isinstance(value, _Pairs) else _expect(value, dict, path).items())
    ]
    read = constructed(lambda: dict(pairs), dict, path)
    if kind in _DICTS:
        return read
    return constructed(lambda: kind(None, read) if is_subclass(kind, defaultdict) else kind(read), kind, path)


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
            members[field.name] = constructed(field.make_default, kind, path)
    record = constructed(lambda: kind(**members), kind, path)
    _restore(record, given, hint, path)
    return record


def _restore(record: Any, given: dict[str, Any], hint: Any, path: str) -> None:
    """Sets the fields with `init=False` if the reading allows that. One keeps its value if the JSON does not fit."""
    for field in fields(hint):
        if field.is_argument or field.key not in given:
            continue
        with suppress(SlctError, AttributeError, ValueError):
            if _written(getattr(record, field.name, MISSING)) != plain(given[field.key]):
                value = decode(given[field.key], field.hint, path)
                if _reading.get().sets_all_fields():
                    object.__setattr__(record, field.name, value)


def _expect(value: Any, kind: type, path: str) -> Any:
    if not isinstance(value, kind):
        raise _mismatch(value, "a list" if kind is list else "an object", path)
    return value


def _mismatch(value: Any, expected: str, path: str) -> SlctError:
    text = "a huge integer" if _is_huge(value) else json.dumps(plain(value), default=_bytes_text)
    cut = text if len(text) <= _SHOWN_LENGTH_MAX else text[:_SHOWN_LENGTH_MAX] + "…"
    return invalid(path, f"must be {expected}, and is {cut}")


def _is_huge(value: Any) -> bool:
    """Python refuses to print an integer with thousands of digits."""
    return isinstance(value, int) and value.bit_length() > 4 * _SHOWN_LENGTH_MAX


def _bytes_text(content: bytes) -> str:
    return f"<{len(content)} bytes>"


def _unreadable(hint: Any, path: str) -> SlctError:
    return invalid(
        path, f"cannot be read as {_name(form_of(hint).bare)}: give this type a form with slct.register_form"
    )


def _unresolved(hint: Any, error: NameError, path: str) -> SlctError:
    return invalid(path, f"cannot be read as {_name(hint)}: in its type hints, {error}")


def _name(hint: Any) -> str:
    return str(getattr(hint, "__name__", hint))
