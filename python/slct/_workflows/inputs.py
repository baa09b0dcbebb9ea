"""How the type hints of a workflow meet the JSON that others send to it."""

from contextlib import suppress
from typing import Any

from .._errors import SlctError
from .._values.encode import encode
from .._values.hints import form_of
from .._values.shapes import fields, is_record


def json_of(value: Any) -> Any:
    """The plain view of a value, or None if it cannot be stored."""
    with suppress(SlctError):
        return encode(value, "")
    return None


def sent_as(path: str, hint: Any) -> str:
    """The path in JSON of a field such as `usage.tokens`. Raises TypeError if a record has no such field."""
    name, dot, rest = path.partition(".")
    kind = form_of(hint).kind
    if not is_record(kind) or name in getattr(kind, "model_computed_fields", ()):
        return path
    for field in fields(hint):
        if name in (field.name, field.key) or (name,) in field.places:
            key = field.key if name == field.name else name
            return key + dot + (rest and sent_as(rest, field.hint))
    raise TypeError(f"A limit names the field {name}, but {kind.__name__} has {[one.name for one in fields(hint)]}")


def default_at(path: str, hint: Any) -> Any:
    """The JSON of the constant that a field has if an input lacks it, or None. `path` is a result of `sent_as`."""
    name, _, rest = path.partition(".")
    kind = form_of(hint).kind
    named = [one for one in fields(hint) if name == one.key or (name,) in one.places] if is_record(kind) else []
    if not named:
        return None
    field = named[0]
    if rest:
        return default_at(rest, field.hint)
    declared = getattr(kind, "model_fields", None) or getattr(kind, "__dataclass_fields__", {})
    default = getattr(declared.get(field.name), "default", None)
    # A dataclass can have pydantic's `Field(0)` as its default.
    value = json_of(getattr(default, "default", default))
    return value if isinstance(value, str | int | float) else None
