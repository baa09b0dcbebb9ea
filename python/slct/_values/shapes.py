"""Lists the parts of a type: the fields of a record, and the items of a list or a dict."""

import dataclasses
import functools
import inspect
from collections.abc import Callable
from typing import Annotated, Any, NamedTuple

from . import pydantic_types as _pydantic
from .hints import ancestors, cached, filled, form_of, is_subclass, resolved, variables_of

Place = tuple[str | int, ...]


class Field(NamedTuple):
    name: str
    hint: Any
    is_required: bool
    # The key under which the field is sent, and the places in an object from which its class reads it.
    key: str
    places: list[Place]
    is_argument: bool = True
    # A plain dataclass would take pydantic's `Field(0)` itself for the default.
    make_default: Callable[[], Any] | None = None


@cached
def is_record(kind: Any) -> bool:
    """Whether this class is sent as an object with known fields."""
    return dataclasses.is_dataclass(kind) or is_typed_dict(kind) or _pydantic.is_model(kind)


def is_named_tuple(kind: Any) -> bool:
    return is_subclass(kind, tuple) and hasattr(kind, "_fields")


@cached
def fields(hint: Any) -> list[Field]:
    """Raises `NameError` if the hint of a field names something that is not defined."""
    form = form_of(hint)
    kind = form.kind
    if _pydantic.is_record(kind):
        return _pydantic_fields(kind, form.args)
    if is_named_tuple(kind):
        return [_field(form.bare, name, name not in kind._field_defaults) for name in kind._fields]
    if is_typed_dict(kind):
        return [_field(form.bare, name, name in kind.__required_keys__) for name in kind.__annotations__]
    # `dataclasses.fields` leaves out each `InitVar`.
    stored, arguments = dataclasses.fields(kind), inspect.signature(kind.__init__).parameters
    return [
        _dataclass_field(form.bare, one)
        for name, one in kind.__dataclass_fields__.items()
        if one in stored or name in arguments
    ]


def item_hints(hint: Any, count: int) -> list[Any]:
    """The hints for `count` items. A tuple that cannot have this length gives its own number of hints."""
    kind = form_of(hint).kind
    if is_named_tuple(kind):
        return [field.hint for at, field in enumerate(fields(hint)) if at < count or field.is_required]
    args = _collection_args(hint)
    if is_subclass(kind, tuple) and args and args[-1] is not ...:
        return list(args)
    return [args[0] if args else Any] * count


def entry_hints(hint: Any) -> tuple[Any, Any]:
    """The hints for the keys and for the values of a mapping."""
    args = [*_collection_args(hint), Any, Any]
    return args[0], args[1]


@cached
def _collection_args(hint: Any) -> tuple[Any, ...]:
    standard = ("builtins", "collections", "collections.abc")
    return next(
        (args for one, args in ancestors(form_of(hint).bare).items() if args and one.__module__ in standard), ()
    )


def is_typed_dict(kind: Any) -> bool:
    # `typing.is_typeddict` does not know the class of `typing_extensions`.
    return is_subclass(kind, dict) and hasattr(kind, "__required_keys__")


def _dataclass_field(record: Any, field: dataclasses.Field[Any]) -> Field:
    default: Any = field.default
    if _pydantic.is_field_info(default):
        make_default = functools.partial(default.get_default, call_default_factory=True)
        return _field(record, field.name, default.is_required(), default)._replace(make_default=make_default)
    is_required = field.init and default is field.default_factory is dataclasses.MISSING
    return _field(record, field.name, is_required)._replace(is_argument=field.init)


def _field(record: Any, name: str, is_required: bool, field_info: Any = None) -> Field:
    hint = _field_hint(record, name)
    if field_info is not None:
        hint = Annotated[hint, field_info]
    # `__required_keys__` does not see the qualifiers in postponed annotations.
    qualifiers = form_of(hint).qualifiers
    is_required = "Required" in qualifiers or (is_required and "NotRequired" not in qualifiers)
    aliases = [place for info in _pydantic.field_infos(hint) for place in _aliases(info)]
    return Field(name, hint, is_required, name, [(name,), *aliases])


def _field_hint(record: Any, name: str) -> Any:
    """Names and type variables mean what they mean in the class that declares the field."""
    kind, bases = form_of(record).kind, ancestors(record)
    if is_typed_dict(kind):
        # A TypedDict copies the annotations of its bases.
        written = kind.__annotations__[name]
        owners = [one for one in reversed(bases) if inspect.get_annotations(one).get(name, ...) is written] or [kind]
    else:
        owners = [one for one in kind.__mro__ if name in inspect.get_annotations(one)]
    if not owners:
        return Any
    owner = owners[0]
    # A base without arguments shares the variables of its subclass.
    variables = variables_of(owner, bases.get(owner, ())) or variables_of(kind, bases[kind])
    return filled(resolved(inspect.get_annotations(owner)[name], owner), variables)


def _pydantic_fields(kind: Any, args: tuple[Any, ...]) -> list[Field]:
    is_model, config = _pydantic.is_model(kind), _pydantic.config(kind)
    if is_model and not kind.__pydantic_complete__ and kind.model_fields:
        kind.model_rebuild(raise_errors=False, _parent_namespace_depth=0)
    found = []
    for name, info in (kind.model_fields if is_model else kind.__pydantic_fields__).items():
        places = _aliases(info) if config.get("validate_by_alias", True) else []
        if not places or config.get("populate_by_name") or config.get("validate_by_name"):
            places.append((name,))
        key = (info.serialization_alias or name) if is_model else name
        hint = filled(info.annotation, variables_of(kind, args))
        is_argument = is_model or getattr(info, "init", None) is not False
        found.append(Field(name, hint, is_argument and info.is_required(), key, places, is_argument))
    return found


def _aliases(info: Any) -> list[Place]:
    alias = info.validation_alias
    choices = [] if alias is None else getattr(alias, "choices", [alias])
    return [(one,) if isinstance(one, str) else tuple(one.path) for one in choices]
