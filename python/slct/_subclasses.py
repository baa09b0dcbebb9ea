"""Sends a subclass of Failure by its name, and with its attributes in the details of the error."""

from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from ._encode import encode_with_forms
from ._errors import ATTRIBUTES, Failure, SlctError
from ._forms import is_form

_COMMON = frozenset({"message", "code", "details", "class_name", "frames"})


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


def _subclasses(kind: type[Failure]) -> Iterator[type[Failure]]:
    for one in kind.__subclasses__():
        yield one
        yield from _subclasses(one)


def _whole_name(kind: type) -> str:
    return f"{kind.__module__}.{kind.__qualname__}"


def name_of(kind: type) -> str:
    """Returns the short name, unless another subclass has it too."""
    is_shared = any(one is not kind and one.__name__ == kind.__name__ for one in _subclasses(Failure))
    return _whole_name(kind) if is_shared else kind.__name__


def class_named(name: str | None) -> type[Failure] | None:
    """If several classes have the name, as after a module was loaded again, the last one counts."""
    if name is None:
        return None
    kinds = [one for one in _subclasses(Failure) if one.__name__ == name.rpartition(".")[2]]
    return next(reversed([one for one in kinds if _whole_name(one) == name] or kinds), None)
