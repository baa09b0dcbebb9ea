"""Sends a subclass of Failure by its name, and with its attributes in the details of the error.

Any other exception of a step is sent with the names of its classes. It arrives as a Failure that has those too.
"""

import functools
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any, NoReturn, TypeVar

from ._errors import ATTRIBUTES, Failure, SlctError
from ._values.encode import encode_with_forms
from ._values.forms import is_form

_COMMON = frozenset({"message", "code", "details", "class_name", "frames"})
# The most classes that are sent for one exception.
CLASSES_MAX = 8
# The event loop or this package would take a Failure of these classes for a signal of their own.
_NEVER_MIXED = (StopIteration, StopAsyncIteration, SlctError)

E = TypeVar("E", bound=Exception)


class Mixed(Failure):
    """The base of a Failure that also has the classes of the exception of a step."""

    # The methods of those classes may need their attributes.
    __str__ = Exception.__str__
    __repr__ = Exception.__repr__
    __eq__ = Exception.__eq__
    __hash__ = Exception.__hash__
    __setattr__ = Exception.__setattr__


def write_classes(error: BaseException) -> dict[str, Any] | None:
    """Returns the details for an exception that is no Failure. Its attributes stay here, as they can have secrets."""
    if isinstance(error, (Failure, *_NEVER_MIXED)) or hasattr(error, "exceptions"):
        return None
    kinds = [one for one in type(error).__mro__ if issubclass(one, Exception) and one is not Exception]
    names = [_whole_name(one) for one in kinds[:CLASSES_MAX]]
    # A class with a factory is only used if the error says so, because a replay must take the same `except` again.
    return (
        {ATTRIBUTES: {"classes": names, **({"factory": True} if _has_factory(type(error)) else {})}} if kinds else None
    )


def mixed_class(details: Any) -> type[Failure] | None:
    """Reads the result of `write_classes`. Code cannot name a class that is not loaded, so that one is left out."""
    added = details.get(ATTRIBUTES) if isinstance(details, dict) else None
    if not isinstance(added, dict) or not isinstance(names := added.get("classes"), list):
        return None
    loaded = [one for one in _subclasses(Exception) if not issubclass(one, (Failure, *_NEVER_MIXED))]
    found = filter(None, (_named(str(name), loaded) for name in names[:CLASSES_MAX]))
    return _mix(tuple(dict.fromkeys(one for one in found if added.get("factory") or not _has_factory(one))))


def _has_factory(kind: type) -> bool:
    """Only its own factory can make a `ValidationError` of pydantic."""
    return hasattr(kind, "from_exception_data")


def _missing(failure: Failure) -> NoReturn:
    raise AttributeError("The single errors of a ValidationError are not stored", obj=failure)


# The factory calls the constructor with its own arguments, and the methods would report that there are no errors.
_WITHOUT_DATA = {"__init__": Exception.__init__} | dict.fromkeys(("errors", "error_count", "json"), property(_missing))


@functools.lru_cache(256)
def _mix(kinds: tuple[type[Exception], ...]) -> type[Failure] | None:
    if not kinds:
        return None
    try:
        return type(blank(type(kinds[0].__name__, (Mixed, *kinds), _WITHOUT_DATA if _has_factory(kinds[0]) else {})))
    except Exception:
        # The class allows no subclass, or no instance without its constructor.
        return _mix(kinds[1:])


def blank(kind: type[Failure]) -> Failure:
    """Calls no constructor. Only the built-in class that lays out the instances, such as OSError, may make one."""
    base: Any = kind
    while base.__module__ != "builtins" and not _has_factory(base):
        base = base.__base__
    failure: Failure = base.from_exception_data("", []) if _has_factory(base) else base.__new__(kind)
    return failure


def _public_attributes(error: BaseException) -> dict[str, Any]:
    """Returns the attributes that a subclass of Failure has added. Other errors have none."""
    if not isinstance(error, Failure) or type(error) is Failure:
        return {}
    return {name: value for name, value in vars(error).items() if name not in _COMMON and not name.startswith("_")}


def with_attributes(details: Any, failure: Failure) -> Any:
    """Adds the public attributes that can be stored."""
    attributes = {}
    for name, value in _public_attributes(failure).items():
        with suppress(SlctError):
            attributes[name] = encode_with_forms(value, name)
    if not attributes:
        return details
    if isinstance(details, dict) and details and not is_form(details):
        return {**details, ATTRIBUTES: {"values": attributes}}
    return {ATTRIBUTES: {"values": attributes, "details": details}}


def _subclasses(kind: type[E]) -> Iterator[type[E]]:
    for one in type.__subclasses__(kind):
        if not issubclass(one, Mixed):
            yield one
            yield from _subclasses(one)


def _whole_name(kind: type) -> str:
    return f"{kind.__module__}.{kind.__qualname__}"


def name_of(kind: type) -> str:
    """Returns the short name, unless another subclass has it too."""
    is_shared = any(one is not kind and one.__name__ == kind.__name__ for one in _subclasses(Failure))
    return _whole_name(kind) if is_shared else kind.__name__


def class_named(name: str | None) -> type[Failure] | None:
    return None if name is None else _named(name, _subclasses(Failure))


def _named(name: str, kinds: Iterable[type[E]]) -> type[E] | None:
    """If several classes have the name, as after a module was loaded again, the last one counts.

    A class of the program is also found in another module, such as `__main__`.
    """
    namesakes = [one for one in kinds if one.__name__ == name.rpartition(".")[2]]
    moved = [one for one in namesakes if one.__module__ != "builtins"]
    return next(reversed([one for one in namesakes if _whole_name(one) == name] or moved), None)
