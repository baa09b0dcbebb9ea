"""Tells whether a Python value has the type of a hint already. It runs no code of the program."""

from collections import abc
from contextlib import suppress
from typing import Any, Literal, Union, get_args, get_origin

from . import pydantic_types as _pydantic
from .hints import cached, form_of, is_subclass
from .shapes import entry_hints, fields, is_named_tuple, is_record, is_typed_dict, item_hints

_UNCHANGED = (str, int, bool, type(None), Literal)
_ATOMS = (str, int, float, bool)
_STANDARD = ("builtins", "collections", "collections.abc", "typing")


def fits(value: Any, hint: Any, *, is_checked: bool) -> bool:
    """`is_checked`: the value is an output already. Otherwise it does not fit where pydantic has a rule for a part."""
    if is_exact(value, hint):
        return True
    try:
        return _fits(value, hint, is_checked)
    except NameError:
        return is_checked


def _fits(value: Any, hint: Any, is_checked: bool) -> bool:
    def part_fits(part: Any, part_hint: Any) -> bool:
        return (is_checked or not _pydantic.rules(part_hint)) and _fits(part, part_hint, is_checked)

    form = form_of(hint)
    kind = form.kind
    if kind is Any:
        return True
    if kind is Union:
        return any(part_fits(value, one) for one in form.args)
    if kind is Literal:
        return any(type(one) is type(value) and one == value for one in form.args)
    if is_typed_dict(kind):
        members = fields(hint) if isinstance(value, dict) else None
        return members is not None and all(
            part_fits(value[one.name], one.hint) if one.name in value else not one.is_required for one in members
        )
    if not _is_instance(value, kind, is_checked):
        return False
    if is_record(kind) or isinstance(value, str | bytes | bytearray) or not isinstance(value, abc.Collection):
        return True
    if not is_subclass(kind, abc.Iterable):
        return True
    if isinstance(value, abc.Mapping) and is_subclass(kind, abc.Mapping):
        keys, others = entry_hints(hint)
        return all(part_fits(key, keys) and part_fits(one, others) for key, one in value.items())
    hints = item_hints(hint, len(value))
    return len(hints) == len(value) and all(map(part_fits, value, hints))


def is_exact(value: Any, hint: Any) -> bool:
    """Whether it has exactly the class of a simple hint, or is a list of such. This saves the walk through a vector."""
    kinds, is_list = _exact_classes(hint)
    return type(value) is list and kinds.issuperset(map(type, value)) if is_list else type(value) in kinds


@cached
def _exact_classes(hint: Any) -> tuple[frozenset[type], bool]:
    is_list = get_origin(hint) is list and len(get_args(hint)) == 1
    kind = get_args(hint)[0] if is_list else hint
    is_simple = isinstance(kind, type) and (kind in _ATOMS or (is_record(kind) and not is_typed_dict(kind)))
    return frozenset([kind] if is_simple else []), is_list and is_simple


def _is_instance(value: Any, kind: Any, is_checked: bool) -> bool:
    if is_checked and ((kind is float and isinstance(value, int)) or (_pydantic.knows(kind) and not is_record(kind))):
        return True
    try:
        return isinstance(value, kind) and (is_checked or kind is not int or not isinstance(value, bool))
    except TypeError:
        # A protocol cannot tell its instances.
        return True


@cached
def classes_in(hint: Any) -> tuple[type, ...]:
    """The classes that a hint names, except those of Python itself. It does not look into the fields of instances."""
    kinds = (form_of(one).kind for one in _parts_of(hint))
    return tuple(one for one in kinds if isinstance(one, type) and one.__module__ not in _STANDARD)


@cached
def changes_plain_data(hint: Any) -> bool:
    """Whether the hint can change plain data that fits it, as `UUID | str` does for a string."""
    forms = [form_of(one) for one in _parts_of(hint)]
    unions = ([form_of(one).kind for one in form.args if one is not type(None)] for form in forms if form.kind is Union)
    is_ambiguous = any(len(kinds) > 1 and not all(one in _UNCHANGED for one in kinds) for kinds in unions)
    return is_ambiguous or any(is_typed_dict(form.kind) for form in forms)


def _parts_of(hint: Any) -> list[Any]:
    parts, found = [hint], []
    for part in parts:
        with suppress(NameError):
            form = form_of(part)
            has_fields = is_typed_dict(form.kind) or is_named_tuple(form.kind)
            inner = [one.hint for one in fields(part)] if has_fields else () if form.kind is Literal else form.args
            parts += [one for one in inner if one not in parts]
            found.append(part)
    return found
