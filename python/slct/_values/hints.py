"""Reduces the many forms of `typing` to one. It looks only at hints, never at values."""

import dataclasses
import sys
import types
import typing
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Annotated, Any, Literal, NamedTuple, TypeVar, Union, get_args, get_origin

# Unlike `type[T]`, it takes any hint, such as `Order | None` (PEP 747).
if TYPE_CHECKING:
    from typing_extensions import TypeForm as TypeForm
else:
    TypeForm = type

_CACHED_HINTS_MAX = 4096
_QUALIFIERS = ("Required", "NotRequired", "ReadOnly", "Final")
_SYNONYMS: dict[str, Any] = {"Any": Any, "Literal": Literal, "LiteralString": str}

T = TypeVar("T")


class Form(NamedTuple):
    """A hint without its aliases and wrappers. For `list[int]`, `kind` is `list` and `args` is `(int,)`."""

    bare: Any
    kind: Any
    args: tuple[Any, ...] = ()
    metadata: tuple[Any, ...] = ()
    qualifiers: tuple[str, ...] = ()


def cached(function: Callable[[Any], T]) -> Callable[[Any], T]:
    """Caches by identity, because some hints have no hash, and `A | B` equals `B | A`."""
    known: dict[int, tuple[Any, T]] = {}

    def get(hint: Any) -> T:
        if (entry := known.get(id(hint))) is None:
            if len(known) >= _CACHED_HINTS_MAX:
                known.clear()
            # The entry holds the hint, so that no other object gets its ID.
            entry = known[id(hint)] = (hint, function(hint))
        return entry[1]

    return get


@cached
def form_of(hint: Any) -> Form:
    """Raises `NameError` for an alias of something that is not defined."""
    kind, args = get_origin(hint) or hint, get_args(hint)
    name = _typing_name(kind)
    if kind is Annotated:
        inner = form_of(args[0])
        return inner._replace(metadata=(*inner.metadata, *args[1:]))
    if name in _QUALIFIERS:
        inner = form_of(args[0] if args else Any)
        return inner._replace(qualifiers=(*inner.qualifiers, name))
    if _typing_name(type(kind)) == "NewType":
        return form_of(kind.__supertype__)
    if _typing_name(type(kind)) == "TypeAliasType":
        variables = dict(zip(kind.__type_params__, args, strict=False))
        return form_of(filled(resolved(kind.__value__, kind), variables))
    if isinstance(hint, dataclasses.InitVar):
        return form_of(hint.type)
    if hint is None:
        return form_of(types.NoneType)
    if hint is object or isinstance(hint, TypeVar):
        return form_of(Any)
    return Form(hint, Union if kind is types.UnionType else _SYNONYMS.get(name, kind), args)


def resolved(hint: Any, owner: Any) -> Any:
    """Evaluates the strings in a hint that was written in `owner`, a class or an alias."""
    module = getattr(sys.modules.get(owner.__module__), "__dict__", {})
    names = {**getattr(owner, "__dict__", {}), **module, "__list__": list}
    local = {one.__name__: one for one in getattr(owner, "__type_params__", ())}
    if owner.__name__ not in names:
        local[owner.__name__] = owner
    # Python refuses `Final` and `InitVar` at the top of such a hint, but not inside a list.
    wrapped = f"__list__[{hint}]" if isinstance(hint, str) else types.GenericAlias(list, (hint,))

    def evaluate(one: Any) -> Any:
        holder = types.SimpleNamespace(__annotations__={"hint": one})
        return typing.get_type_hints(holder, names, local, include_extras=True)["hint"]

    result = evaluate(wrapped)
    if sys.version_info < (3, 11):
        # An unknown name in `list["Item"]` matters only if the list has items.
        with suppress(NameError):
            result = evaluate(_with_references(result))
    return get_args(result)[0]


def _with_references(hint: Any) -> Any:
    """Python 3.10 does not take the string in `list["Item"]` for a reference."""
    if isinstance(hint, str):
        return typing.ForwardRef(hint)
    kind: Any = get_origin(hint)
    if kind is Annotated:
        return hint.copy_with((_with_references(get_args(hint)[0]),))
    if kind in (Union, types.UnionType) or type(hint) is types.GenericAlias:
        args = tuple(_with_references(one) for one in get_args(hint))
        generic: Any = Union if kind is types.UnionType else kind
        return hint if args == get_args(hint) else generic[args]
    return hint


def filled(hint: Any, variables: dict[Any, Any]) -> Any:
    """A hint from a generic class or alias, with the types that stand for its variables."""
    if isinstance(hint, TypeVar):
        return variables.get(hint, Any)
    if get_origin(hint) and (parameters := getattr(hint, "__parameters__", ())):
        return hint[tuple(variables.get(one, Any) if isinstance(one, TypeVar) else one for one in parameters)]
    return hint


@cached
def ancestors(hint: Any) -> dict[Any, tuple[Any, ...]]:
    """A class and then its bases, each with its type arguments."""
    kind, args = get_origin(hint) or hint, get_args(hint)
    found = {kind: args}
    for base in vars(kind).get("__orig_bases__", kind.__bases__):
        origin = get_origin(base) or base
        if isinstance(origin, type) and not _typing_name(origin):
            try:
                base = resolved(base, kind)
            except NameError:
                # The argument in `Box["Item"]` may be imported only for type checkers.
                base = origin
            for one, given in ancestors(filled(base, variables_of(kind, args))).items():
                found[one] = found.get(one) or given
    return found


def variables_of(kind: Any, args: tuple[Any, ...]) -> dict[Any, Any]:
    # `class Rows(list[T])` has its variables only in its bases.
    inherited = (one for base in getattr(kind, "__orig_bases__", ()) for one in getattr(base, "__parameters__", ()))
    return dict(zip(getattr(kind, "__parameters__", None) or dict.fromkeys(inherited), args, strict=False))


def is_optional(hint: Any) -> bool:
    form = form_of(hint)
    return form.kind is Union and any(one is types.NoneType or is_optional(one) for one in form.args)


def is_subclass(kind: Any, base: Any) -> bool:
    return isinstance(kind, type) and issubclass(kind, base)


def _typing_name(thing: Any) -> str:
    """`typing_extensions` has its own objects for many names of `typing`."""
    is_special = getattr(thing, "__module__", None) in ("typing", "typing_extensions")
    return str(getattr(thing, "__name__", "")) if is_special else ""
