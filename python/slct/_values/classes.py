"""Names classes in stored values, and finds them again among those that the program has loaded. It imports nothing."""

import functools
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple, TypeVar
from weakref import WeakValueDictionary

T = TypeVar("T")

# The most names whose search is remembered.
SEARCHES_MAX = 1024


class Registered(NamedTuple):
    kind: type
    name: str
    write: Callable[[Any], object]
    read: Callable[[Any], object]


registered_by_class: dict[type, Registered] = {}
registered_by_name: dict[str, Registered] = {}
# A module does not lead to the classes that its functions define.
_written: WeakValueDictionary[str, type] = WeakValueDictionary()


def register_form(cls: type[T], *, name: str, write: Callable[[T], object], read: Callable[[Any], T]) -> None:
    """Lets runs store the instances of a class. Call it at the top of a module, in each program that uses them.

    For example: `slct.register_form(Fraction, name="fraction", write=str, read=Fraction)`. See
    docs/sdk/values.md#your-own-classes.

    Args:
        name: It is stored with each value, so never change it. TypeScript can register the same name.
        write: Returns a value that can be stored.
        read: Makes the instance of that value. Both functions must be deterministic.
    """
    if not isinstance(cls, type) or cls.__module__ == "builtins" or not (callable(write) and callable(read)):
        raise TypeError("register_form takes a class that is not built in, and the functions write and read")
    if not isinstance(name, str) or not name or ":" in name:
        raise ValueError(f"The name of a form is a string without a colon: {name!r}")
    # A module that is loaded again registers a new class with the same name.
    if name in registered_by_name and name_of(registered_by_name[name].kind) != name_of(cls):
        raise ValueError(f"The class {registered_by_name[name].kind.__qualname__} has the form {name} already")
    registered_by_class[cls] = registered_by_name[name] = Registered(cls, name, write, read)


def name_of(kind: type) -> str:
    """Returns a name such as `shop.orders:Order`."""
    name = f"{kind.__module__}:{kind.__qualname__}"
    if _written.get(name) is not kind:
        _written[name] = kind
    return name


def class_named(name: str, expected: Sequence[type]) -> type | None:
    """Prefers the classes of a hint and their subclasses. Such a class may be in another module than the stored one."""
    module, _, own_name = name.partition(":")
    if expected and expected[0].__qualname__ == own_name and expected[0].__module__ == module:
        return expected[0]
    namesakes = []
    for kind in _with_subclasses(expected):
        if kind.__qualname__ == own_name and kind.__module__ == module:
            return kind
        if kind.__name__ == own_name.rpartition(".")[2]:
            namesakes.append(kind)
    if len(set(namesakes)) == 1:
        return namesakes[0]
    return _in_module(module, own_name) or _written.get(name) or _search(name, len(sys.modules))


def _with_subclasses(kinds: Iterable[type]) -> Iterator[type]:
    """Yields the given classes first."""
    found = list(kinds)
    for kind in found:
        yield kind
        found += type.__subclasses__(kind)


def _in_module(module: str, own_name: str) -> type | None:
    """It avoids `getattr`, with which a module can import others."""
    owner: Any = sys.modules.get(module)
    for part in own_name.split("."):
        owner = getattr(owner, "__dict__", {}).get(part)
    return owner if isinstance(owner, type) and owner.__qualname__ == own_name else None


@functools.lru_cache(SEARCHES_MAX)
def _search(name: str, module_count: int) -> type | None:
    """Finds a class that a function has made, or whose module is the main one in only one of two programs."""
    module, _, own_name = name.partition(":")
    namesakes = {one for one in _with_subclasses([object]) if one.__qualname__ == own_name}
    found = [one for one in namesakes if module in (one.__module__, "__main__") or one.__module__ == "__main__"]
    return found[0] if len(found) == 1 else None
