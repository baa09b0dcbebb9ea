"""Matches the keys of JSON with the fields of a hint. It builds no objects, so it runs no code of the program."""

import math
from collections import abc
from dataclasses import MISSING, is_dataclass
from enum import Enum
from typing import Any, Literal, Union

from . import pydantic_types as _pydantic
from .hints import form_of, is_optional, is_subclass
from .shapes import Field, Place, entry_hints, fields, is_record, item_hints

# The numbers of keys that a hint ignores: in the value itself, and in its parts.
_Loss = tuple[float, float]
_Known = dict[tuple[int, int], tuple[Any, _Loss]]
_NO_FIT = (math.inf, 0)


def closest_first(value: Any, hints: list[Any]) -> list[Any]:
    """Sorts the types of a union by how many keys of the value they ignore."""
    if len(hints) == 1 or not isinstance(value, dict | list):
        return hints
    known: _Known = {}
    losses: list[_Loss] = []
    worst: _Loss = (0, 0)
    for hint in hints:
        loss = _loss(value, hint, known)
        # In `Order | dict`, the dict is a fallback. Programs rely on that, so it can overtake only a dataclass.
        losses.append(loss if has_record(hint) else max(loss, worst))
        if loss != _NO_FIT and not is_dataclass(hint):
            worst = max(worst, loss)
    return [hints[at] for at in sorted(range(len(hints)), key=losses.__getitem__)]


def has_record(hint: Any, parents: tuple[Any, ...] = ()) -> bool:
    form = form_of(hint)
    if hint in parents or form.kind is Literal:
        return False
    return is_record(form.kind) or any(has_record(one, (*parents, hint)) for one in form.args)


def find(given: dict[str, Any], field: Field) -> tuple[Place, Any]:
    """The place and the value of a field. If no place has one, the first place and `MISSING`."""
    for place in field.places:
        value: Any = given
        for step in place:
            value = _get(value, step)
        if value is not MISSING:
            return place, value
    return field.places[0], MISSING


def for_pydantic(value: Any, hint: Any, is_in_model: bool = False) -> Any:
    """A copy in which each field is where pydantic reads it, which may not be where it was written."""
    if not isinstance(value, dict | list):
        return value
    try:
        hint = _without_root(hint)
        form = form_of(hint)
        if form.kind is Union:
            choices = [one for one in form.args if one is not type(None)]
            return for_pydantic(value, closest_first(value, choices)[0], is_in_model)
        if isinstance(value, dict) and is_record(form.kind):
            return _record_for_pydantic(value, hint, is_in_model or _pydantic.is_model(form.kind))
        items = _items(value, hint)
    except NameError:
        # Pydantic also knows the local names of the function that has defined a class.
        return value
    copy: Any = value.copy()
    for at, item_hint in items or ():
        copy[at] = for_pydantic(copy[at], item_hint, is_in_model)
    return copy


def _record_for_pydantic(given: dict[str, Any], hint: Any, is_in_model: bool) -> Any:
    kind = form_of(hint).kind
    taken = {place[0] for field in fields(hint) for place in field.places}
    copy = dict(given)
    for field in fields(hint):
        place, value = find(given, field)
        if value is MISSING and field.key in given and field.key not in taken:
            value = given[field.key]
            if _pydantic.config(kind).get("extra") in ("allow", "forbid"):
                copy.pop(field.key, None)
        if value is not MISSING:
            if (changed := for_pydantic(value, field.hint, is_in_model)) is not _get(copy, place[0]):
                copy = _put(copy, place, changed)
        elif field.is_required and not is_in_model and is_optional(field.hint):
            copy = _put(copy, place, None)
    return copy


def _loss(value: Any, hint: Any, known: _Known) -> _Loss:
    """Without `known`, a recursive union would take exponential time."""
    if not isinstance(value, dict | list):
        return (0, 0)
    key = (id(value), id(hint))
    if key not in known:
        try:
            known[key] = (hint, _count_loss(value, _without_root(hint), known))
        except NameError:
            return (0, 0)
    return known[key][1]


def _count_loss(value: Any, hint: Any, known: _Known) -> _Loss:
    form = form_of(hint)
    if form.kind is Union:
        return min(_loss(value, one, known) for one in form.args)
    if isinstance(value, dict) and is_record(form.kind):
        return _record_loss(value, hint, known)
    if (items := _items(value, hint)) is not None:
        return (0, _inner_loss([(value[at], one) for at, one in items], known))
    may_fit = form.kind is Any or is_subclass(form.kind, Enum) or _pydantic.needs_json(hint)
    return (0, 0) if may_fit else _NO_FIT


def _record_loss(given: dict[str, Any], hint: Any, known: _Known) -> _Loss:
    kind = form_of(hint).kind
    if _pydantic.is_model(kind) and _pydantic.rewrites_input(kind) and _lacks_fields(given, hint):
        # Its validator makes the fields from keys that only it knows.
        return (0, 0)
    used: set[str | int] = set(getattr(kind, "model_computed_fields", ()))
    parts = []
    for field in fields(hint):
        place, value = find(given, field)
        if value is MISSING:
            place, value = (field.key,), given.get(field.key, MISSING)
        if _is_other_tag(value, field.hint):
            return _NO_FIT
        used.add(place[0])
        parts.append((value, field.hint))
    keeps_all = _pydantic.is_record(kind) and _pydantic.config(kind).get("extra") == "allow"
    return (0 if keeps_all else len(given.keys() - used), _inner_loss(parts, known))


def _inner_loss(parts: list[tuple[Any, Any]], known: _Known) -> float:
    """A part that seems not to fit counts nothing, because a validator may convert it."""
    losses = (_loss(value, hint, known) for value, hint in parts)
    return sum(sum(loss) for loss in losses if loss != _NO_FIT)


def _lacks_fields(given: dict[str, Any], hint: Any) -> bool:
    return any(find(given, field)[1] is MISSING for field in fields(hint))


def _is_other_tag(value: Any, hint: Any) -> bool:
    form = form_of(hint)
    return (
        form.kind is Literal
        and isinstance(value, str)
        and value not in (getattr(one, "value", one) for one in form.args)
    )


def _without_root(hint: Any) -> Any:
    return _without_root(fields(hint)[0].hint) if _pydantic.is_root_model(form_of(hint).kind) else hint


def _items(value: Any, hint: Any) -> list[tuple[Any, Any]] | None:
    """The index or key of each item with its hint, if the hint is a collection for such a value."""
    kind = form_of(hint).kind
    if is_record(kind) or is_subclass(kind, str | bytes) or not is_subclass(kind, abc.Iterable):
        return None
    if isinstance(value, dict) != is_subclass(kind, abc.Mapping):
        return None
    if isinstance(value, dict):
        return [(key, entry_hints(hint)[1]) for key in value]
    return list(enumerate(item_hints(hint, len(value))[: len(value)]))


def _get(value: Any, step: str | int) -> Any:
    if isinstance(value, list) and isinstance(step, int) and -len(value) <= step < len(value):
        return value[step]
    return value.get(step, MISSING) if isinstance(value, dict) else MISSING


def _put(target: Any, place: Place, value: Any) -> Any:
    """A copy of `target` with the value at this place."""
    if not place:
        return value
    step = place[0]
    inner = _put(_get(target, step), place[1:], value)
    if isinstance(step, str):
        return {**(target if isinstance(target, dict) else {}), step: inner}
    items = list(target) if isinstance(target, list) else []
    items += [None] * (max(step + 1, -step) - len(items))
    items[step] = inner
    return items
