"""Turns Python values into JSON, and refuses those that would lose something on the way to JavaScript."""

import dataclasses
import json
import math
import numbers
import re
from collections import deque
from collections.abc import Iterator, Mapping
from datetime import date, datetime, timezone
from decimal import Decimal
from enum import Enum
from typing import Any
from uuid import UUID

from ._errors import SlctError
from ._forms import is_form, write_bytes, write_escaped
from ._pydantic import adapter, is_model

INTEGER_MAX = 2**53 - 1
# The service takes 64 levels in a request, and a run needs some of them around its values.
DEPTH_MAX = 56

_SURROGATE = re.compile("[\ud800-\udfff]")
_BYTES = bytes | bytearray | memoryview
_ADVICE = (
    (_BYTES, "send base64 text. Only inputs, results, signals, requests and promises can have bytes"),
    (set | frozenset, "send a list"),
    (object, "send a dict, a dataclass or text"),
)


# The metadata of a field that is left out while it is None.
SPARSE = {"slct": "sparse"}


def encode(value: object, path: str) -> Any:
    """A copy of `value` that has only the types of JSON. Raises `invalid_value`, with `path` as the value's name."""
    return _encode(value, path, (), False)


def encode_with_forms(value: object, path: str) -> Any:
    """Encodes a value of a run, which can have bytes. It escapes a dict that looks like the JSON for bytes."""
    return _encode(value, path, (), True)


def invalid(path: str, problem: str) -> SlctError:
    return SlctError("invalid_value", f"{path} {problem}", details={"path": path})


def member_path(path: str, key: str) -> str:
    return f"{path}.{key}" if key.isidentifier() else f"{path}[{json.dumps(key)}]"


def _encode(value: Any, path: str, parents: tuple[int, ...], has_forms: bool) -> Any:
    if value is None or isinstance(value, bool):
        return value
    if isinstance(value, Enum):
        return _encode(value.value, path, parents, has_forms)
    if isinstance(value, str):
        return _text(value, path)
    if isinstance(value, numbers.Integral | float | Decimal):
        return _number(value, path)
    if isinstance(value, datetime):
        return _time(value, path)
    if isinstance(value, date):
        return value.isoformat()
    if isinstance(value, UUID):
        return str(value)
    if has_forms and isinstance(value, _BYTES):
        return write_bytes(value)
    return _container(value, path, parents, has_forms)


def _text(value: str, path: str) -> str:
    if found := _SURROGATE.search(value):
        raise invalid(path, f"has the lone surrogate U+{ord(found[0]):X} at {found.start()}, which UTF-8 cannot hold")
    return value


def _time(value: datetime, path: str) -> str:
    if value.utcoffset() is None:
        raise invalid(path, "is a datetime without a time zone: give it a tzinfo")
    return (value if _has_plain_offset(value) else value.astimezone(timezone.utc)).isoformat()


def _has_plain_offset(value: datetime) -> bool:
    """JavaScript cannot read an offset with seconds, as zones had them long ago."""
    offset = value.utcoffset()
    return offset is not None and offset.total_seconds() % 60 == 0


def _number(value: numbers.Integral | float | Decimal, path: str) -> int | float | str:
    # JavaScript writes a float below 1e21 as an integer, with other digits than it has.
    if isinstance(value, numbers.Integral) or (isinstance(value, float) and INTEGER_MAX < abs(value) < 1e21):
        if abs(int(value)) > INTEGER_MAX:
            raise invalid(path, "is an integer beyond ±(2^53-1), which JavaScript would round: send it as text")
        return int(value)
    if not (value.is_finite() if isinstance(value, Decimal) else math.isfinite(value)):
        raise invalid(path, f"is {value}, which JSON cannot hold: send None or text")
    return str(value) if isinstance(value, Decimal) else float(value)


def _container(value: Any, path: str, parents: tuple[int, ...], has_forms: bool) -> Any:
    if id(value) in parents:
        raise invalid(path, "contains itself")
    if len(parents) == DEPTH_MAX:
        raise invalid(path, f"is nested deeper than {DEPTH_MAX} levels")
    if is_model(type(value)):
        return _encode(_dump(value, path), path, parents, has_forms)
    parents = (*parents, id(value))
    if isinstance(value, list | tuple):
        return [_encode(item, f"{path}[{at}]", parents, has_forms) for at, item in enumerate(value)]
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        fields = ((field, getattr(value, field.name)) for field in dataclasses.fields(value))
        value = {field.name: one for field, one in fields if one is not None or field.metadata != SPARSE}
    if isinstance(value, Mapping):
        members = ((_key(key, path), member) for key, member in value.items())
        written = {key: _encode(member, member_path(path, key), parents, has_forms) for key, member in members}
        return write_escaped(encode(value, path)) if has_forms and is_form(written) else written
    advice = next(advice for kinds, advice in _ADVICE if isinstance(value, kinds))
    raise invalid(path, f"is of type {type(value).__name__}, which JSON cannot hold: {advice}")


def _key(key: object, path: str) -> str:
    text = key.value if isinstance(key, Enum) else key
    if not isinstance(text, str):
        raise invalid(path, f"has a key of type {type(key).__name__}: the keys of JSON are text")
    return _text(text, f"a key of {path}")


def _dump(model: Any, path: str) -> Any:
    """The JSON of a model, under the same checks as other values."""
    try:
        times, has_bytes = {}, False
        fields = model.model_dump(by_alias=True)
        for leaf, where in _leaves(fields, path):
            _refuse_loss(leaf, where)
            has_bytes = has_bytes or isinstance(leaf, _BYTES)
            if isinstance(leaf, datetime) and not _has_plain_offset(leaf):
                times[leaf.isoformat()] = times[adapter(datetime).dump_python(leaf, mode="json")] = leaf
        try:
            written = model.model_dump(mode="json", by_alias=True)
        except ValueError:
            # Pydantic writes bytes as text, and programs rely on that. It fails for those that are no UTF-8.
            if not has_bytes:
                raise
            written = _around_bytes(fields)
    except (ValueError, TypeError) as error:
        raise invalid(path, f"cannot be written as JSON: {error}") from error
    return _with_times(written, times, path) if times else written


def _around_bytes(value: Any) -> Any:
    """What pydantic writes as JSON, except that bytes stay."""
    if isinstance(value, Mapping):
        keys = adapter(Any).dump_python(dict.fromkeys(value), mode="json")
        return dict(zip(keys, map(_around_bytes, value.values()), strict=True))
    if isinstance(value, list | tuple | set | frozenset | deque):
        return [_around_bytes(item) for item in value]
    return value if isinstance(value, _BYTES) else adapter(Any).dump_python(value, mode="json")


def _leaves(value: Any, path: str) -> Iterator[tuple[Any, str]]:
    if isinstance(value, Enum):
        yield from _leaves(value.value, path)
    elif isinstance(value, Mapping):
        for key, member in value.items():
            # A number as a key becomes a string, which can hold `inf`.
            if not isinstance(key, float | Decimal):
                yield key, f"a key of {path}"
            yield from _leaves(member, member_path(path, str(key)))
    elif isinstance(value, list | tuple | set | frozenset | deque):
        for at, item in enumerate(value):
            yield from _leaves(item, f"{path}[{at}]")
    else:
        yield value, path


def _refuse_loss(value: Any, path: str) -> None:
    """Pydantic would write null for NaN, and asterisks for a secret."""
    if isinstance(value, float | Decimal):
        _number(value, path)
    elif hasattr(value, "get_secret_value"):
        raise invalid(path, "is a secret, which would arrive as asterisks")


def _with_times(value: Any, times: dict[str, datetime], path: str) -> Any:
    """Refuses or rewrites these times. They are found by their strings, because a serializer may have added a zone."""
    if isinstance(value, dict):
        return {
            _with_times(key, times, f"a key of {path}"): _with_times(member, times, member_path(path, key))
            for key, member in value.items()
        }
    if isinstance(value, list):
        return [_with_times(item, times, f"{path}[{at}]") for at, item in enumerate(value)]
    return _time(times[value], path) if isinstance(value, str) and value in times else value
