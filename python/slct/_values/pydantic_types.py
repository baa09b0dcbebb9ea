"""Recognizes the types of pydantic 2, and has pydantic validate them. Other hints never import it."""

import functools
import importlib
import json
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import MISSING
from datetime import date, datetime, timezone
from decimal import Decimal
from typing import Annotated, Any, Union

from .hints import cached, form_of, is_subclass

_PACKAGES = ("pydantic", "pydantic_core", "annotated_types")
_CONSTRAINED = (int, float, str, Decimal, date, datetime, list, tuple, dict)
# These add no check to the rules of slct, which are strict already.
_WITHOUT_EFFECT = ("Strict", "SkipValidation", "PlainSerializer", "WrapSerializer", "SerializeAsAny", "WithJsonSchema")
_READING = ("__get_pydantic_core_schema__", "union_mode", "coerce_numbers_to_str")

# For `FutureDate` and `FutureDatetime`, the future begins at this unix time in seconds. None means now.
_future_start: ContextVar[float | None] = ContextVar("slct.future_start", default=None)


@cached
def is_model(kind: object) -> bool:
    """A program that has a model has imported pydantic already."""
    base = getattr(sys.modules.get("pydantic"), "BaseModel", None)
    return base is not None and hasattr(kind, "model_dump") and is_subclass(kind, base)


@cached
def is_record(kind: Any) -> bool:
    """Whether this is a model or a dataclass of pydantic."""
    return is_model(kind) or (isinstance(kind, type) and "__pydantic_fields__" in vars(kind))


@cached
def is_root_model(kind: Any) -> bool:
    return bool(getattr(kind, "__pydantic_root_model__", False))


@cached
def field_names(model: Any) -> tuple[str, ...]:
    return tuple(model.model_fields)


@cached
def has_aliases(model: Any) -> bool:
    return any(key_of(model, name) != name for name in model.model_fields)


def key_of(model: Any, name: str) -> str:
    """The key of a field in the JSON of its model."""
    return getattr(model.model_fields.get(name), "serialization_alias", None) or name


def hides(model: Any, name: str) -> bool:
    return bool(getattr(model.model_fields.get(name), "exclude", False))


def dump(model: Any) -> Any:
    """The JSON of a model. Returns MISSING if pydantic cannot write it, as for bytes that are no UTF-8."""
    try:
        return model.model_dump(mode="json", by_alias=True, warnings=False)
    except Exception:
        return MISSING


def read_field(model: Any, name: str, value: Any) -> Any:
    """Reads a field of a type that only pydantic knows, such as a URL. The validators of its model do not run."""
    info = model.model_fields[name]
    try:
        reader = adapter(info.annotation)
    except Exception:
        reader = _adapter(info.annotation, info.metadata)
    return reader.validate_json(json.dumps(value))


def reads_back(model: Any, name: str, written: Any, value: Any) -> bool:
    """Whether `read_field` gives this value again."""
    try:
        again = read_field(model, name, written)
    except Exception:
        return False
    # The comparison of two arrays gives an array.
    is_equal = again == value
    return repr(again) == repr(value) and (is_equal is True or not isinstance(is_equal, bool))


def config(kind: Any) -> Any:
    return kind.model_config if is_model(kind) else getattr(kind, "__pydantic_config__", {})


def rewrites_input(kind: Any) -> bool:
    """Whether a validator of this record gets the input before the fields do."""
    return any(one.info.mode != "after" for one in kind.__pydantic_decorators__.model_validators.values())


def field_infos(hint: Any) -> list[Any]:
    """Each `Field(…)` in an `Annotated`."""
    return [one for one in form_of(hint).metadata if is_field_info(one)]


@cached
def rules(hint: Any) -> list[Any]:
    """The constraints and validators in an `Annotated`."""
    found = []
    for one in form_of(hint).metadata:
        found += [*one.metadata, one.discriminator] if is_field_info(one) else [one]
    return [one for one in found if knows(one) and type(one).__name__ not in _WITHOUT_EFFECT]


@cached
def needs_json(hint: Any) -> bool:
    """Whether pydantic must read the JSON itself, and cannot just check a value that slct has read."""
    form = form_of(hint)
    if form.kind is Union and any(one.discriminator for one in field_infos(hint)) and is_union_of_records(hint):
        return True
    return is_record(form.kind) or not all(_is_check(one) for one in rules(hint))


@cached
def is_union_of_records(hint: Any) -> bool:
    choices = [one for one in form_of(hint).args if one is not type(None)]
    return len(choices) > 1 and all(is_record(form_of(one).kind) for one in choices)


def knows(thing: Any) -> bool:
    """Whether this class or annotation was made for pydantic, and pydantic 2 is installed."""
    package = str(getattr(thing, "__module__", "")).partition(".")[0]
    return (package in _PACKAGES or hasattr(thing, "__get_pydantic_core_schema__")) and _type_adapter() is not None


def read_objects(value: Any, hint: Any) -> Any:
    """Its other parts are still JSON, such as text for a date, which a strict type would refuse."""
    return _validator(adapter(hint)).validate_python(value, strict=False)


def read(value: Any, hint: Any) -> Any:
    form = form_of(hint)
    if is_record(form.kind) and not is_model(form.kind) and rewrites_input(form.kind) and isinstance(value, dict):
        # Such a validator of a dataclass expects the arguments of a call.
        return check(form.kind(**value), hint)
    try:
        text = json.dumps(value)
    except TypeError:
        # It has bytes.
        return read_objects(value, hint)
    if is_model(form.kind) and not rules(hint) and _future_start.get() is None:
        return form.kind.model_validate_json(text)
    return _validator(adapter(hint)).validate_json(text)


def check(value: Any, hint: Any) -> Any:
    """Applies only the outermost rules, so that the validators of the value's parts do not run twice."""
    if not rules(hint):
        return value
    return _validator(_checkers(hint)(type(value))).validate_python(value)


def has_checks(hint: Any) -> bool:
    """Whether pydantic reads the clock or calls a function for this hint."""
    try:
        return any(_is_check_in(one) for one in _parts_of(adapter(hint).core_schema))
    except Exception:
        # Pydantic applies only the rules of such a hint.
        return True


@contextmanager
def future_from(seconds: float) -> Iterator[None]:
    """Within this block, the future begins at this unix time."""
    token = _future_start.set(seconds)
    try:
        yield
    finally:
        _future_start.reset(token)


def _is_check_in(schema: dict[str, Any]) -> bool:
    return bool(schema.get("now_op") or schema.get("post_init")) or str(schema.get("type")).startswith("function-")


def _parts_of(schema: Any) -> Iterator[dict[str, Any]]:
    if type(schema) is dict:
        yield schema
    if type(schema) in (dict, list, tuple):
        for part in schema.values() if type(schema) is dict else schema:
            yield from _parts_of(part)


def _validator(adapter: Any) -> Any:
    return adapter if _future_start.get() is None else _validator_without_clock(adapter)


@cached
def _validator_without_clock(adapter: Any) -> Any:
    make, schema = importlib.import_module("pydantic_core").SchemaValidator, _without_clock(adapter.core_schema)
    try:
        # Otherwise it takes the validators that the classes have.
        return make(schema, _use_prebuilt=False)
    except TypeError:
        return make(schema)


def _without_clock(schema: Any) -> Any:
    if type(schema) in (list, tuple):
        return type(schema)(map(_without_clock, schema))
    if type(schema) is not dict:
        return schema
    if schema.get("now_op") != "future":
        return {key: _without_clock(part) for key, part in schema.items()}
    inner = {key: part for key, part in schema.items() if key not in ("now_op", "ref")}
    reference = {"ref": schema["ref"]} if "ref" in schema else {}
    return {"type": "function-after", "function": {"type": "no-info", "function": _future}, "schema": inner} | reference


def _future(moment: date) -> date:
    start = datetime.fromtimestamp(_future_start.get() or 0, timezone.utc)
    if not (moment.timestamp() > start.timestamp() if isinstance(moment, datetime) else moment > start.date()):
        raise ValueError("it should be in the future")
    return moment


@cached
def adapter(hint: Any) -> Any:
    form = form_of(hint)
    tags = [sys.modules["pydantic"].Field(discriminator=one.discriminator) for one in field_infos(hint)]
    parts = (part for one in form.metadata for part in (one.metadata if is_field_info(one) else [one]))
    return _adapter(form.bare, [*tags, *parts])


@cached
def _checkers(hint: Any) -> Callable[[type], Any]:
    def make(kind: type) -> Any:
        if kind is type(None):
            return _adapter(Any, [one for one in rules(hint) if type(one).__name__ == "AfterValidator"])
        return _adapter(kind if kind in _CONSTRAINED else Any, [one for one in rules(hint) if _is_check(one)])

    return functools.cache(make)


def _adapter(bare: Any, metadata: list[Any]) -> Any:
    # The new object defeats the cache of `Annotated`, which takes `A | B` for `B | A`.
    return _type_adapter()(Annotated[(bare, *metadata, object())] if metadata else bare)


def _is_check(rule: Any) -> bool:
    return type(rule).__name__ == "AfterValidator" or not any(hasattr(rule, name) for name in _READING)


def is_field_info(thing: Any) -> bool:
    return hasattr(thing, "validation_alias") and hasattr(thing, "metadata")


@functools.cache
def _type_adapter() -> Any:
    try:
        return getattr(importlib.import_module("pydantic"), "TypeAdapter", None)
    except ImportError:
        return None
