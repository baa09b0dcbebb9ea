"""Finds the defaults in a received value that would differ in a replay, such as a new UUID or the current time."""

import contextvars
import dataclasses
import sys
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from types import FrameType
from typing import Any, NamedTuple

from ..._values.encode import member_path
from ..._values.forms import Form
from ..._values.hints import cached
from ..._values.matching import find
from ..._values.pydantic_types import is_root_model
from ..._values.shapes import Field, fields, is_record
from ..steps.plain_data import hash_of
from .guard import is_unrepeatable

_TREES = frozenset({Form, list, dict})


class Filled(NamedTuple):
    """A field that the JSON lacks, with the value that its class has given it."""

    path: str
    value: Any
    # The field of a dataclass or of pydantic.
    declared: Any

    @property
    def has_changing_factory(self) -> bool:
        factory = getattr(self.declared, "default_factory", None)
        return callable(factory) and _changes(factory)

    @property
    def is_computed(self) -> bool:
        """Whether code of the class, such as `__post_init__`, has replaced a constant default."""
        is_constant = not callable(getattr(self.declared, "default_factory", None))
        return is_constant and self.value is not getattr(self.declared, "default", None)


def filled_in(read: Any, given: Any, path: str) -> Iterator[Filled]:
    """`read` is what a hint has made of the JSON `given`."""
    if isinstance(given, Form):
        apart = given.fields.get("fields")
        given = {**given.value, **apart} if isinstance(given.value, dict) and isinstance(apart, dict) else given.value
    if read is given or not isinstance(given, (dict, list)):
        return
    kind = type(read)
    if is_root_model(kind):
        yield from filled_in(read.root, given, path)
    elif is_record(kind) and isinstance(given, dict):
        for field in _fields_of(kind):
            name = field.name
            member = given[field.key] if field.key in given else given.get(name, find(given, field)[1])
            if member is dataclasses.MISSING:
                declared = getattr(kind, "__pydantic_fields__", None) or getattr(kind, "model_fields", None) or {}
                own = declared.get(name) or _dataclass_field(kind, name)
                yield Filled(member_path(path, name), getattr(read, name, None), own)
            elif type(member) in _TREES and (value := getattr(read, name, None)) is not member:
                yield from filled_in(value, member, member_path(path, name))
    elif isinstance(read, Mapping) and isinstance(given, dict):
        # A key may have another type than in JSON, such as a UUID. Then only its position tells the member.
        members = [given[key] for key in read] if read.keys() <= given.keys() else given.values()
        for (key, value), member in zip(read.items(), members, strict=False):
            yield from filled_in(value, member, member_path(path, str(key)))
    elif isinstance(read, list | tuple) and isinstance(given, list) and not _TREES.isdisjoint(map(type, given)):
        for at, (value, member) in enumerate(zip(read, given, strict=False)):
            yield from filled_in(value, member, f"{path}[{at}]")


def _fields_of(kind: type) -> list[Field]:
    try:
        return fields(kind)
    except NameError:
        # Pydantic has read it, and also knows the local names of the function that has defined it.
        return []


def _dataclass_field(kind: Any, name: str) -> Any:
    """A dataclass can have pydantic's `Field(…)` as a default."""
    field = getattr(kind, "__dataclass_fields__", {}).get(name)
    return field.default if field is not None and hasattr(field.default, "default_factory") else field


@cached
def _changes(factory: Callable[[], object]) -> bool:
    """Tries the factory in a thread with a profile function. `slct.uuid` raises there, so it counts as repeatable."""
    with ThreadPoolExecutor(1) as pool:
        return contextvars.Context().run(pool.submit, _try, factory).result()


def _try(factory: Callable[[], object]) -> bool:
    """Two calls alone would miss a clock that counts in seconds or days."""
    calls = []

    def note(_: FrameType, event: str, function: Any) -> None:
        if event == "c_call" and is_unrepeatable(function):
            calls.append(function)

    sys.setprofile(note)
    try:
        first, second = factory(), factory()
    except Exception:
        return False
    finally:
        sys.setprofile(None)
    return bool(calls) or hash_of(first, "") != hash_of(second, "")
