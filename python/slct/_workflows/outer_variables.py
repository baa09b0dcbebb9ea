"""Warns of steps and loop bodies that change variables of the workflow. A replay skips them, and loses the change."""

import dis
import functools
from collections.abc import Callable
from contextlib import suppress
from types import CodeType
from typing import Any

from . import places
from .execution import current

# The most functions whose code is remembered.
CODES_MAX = 1024


def warn_of_assignments(function: Callable[..., Any], what: str) -> None:
    """Finds `nonlocal` in a function that workflow code has made."""
    code = getattr(function, "__code__", None)
    if isinstance(code, CodeType) and code.co_freevars and current.get() is not None:
        for name in _assigned_in(code):
            _warn(code, what, name)


class Collections:
    """The sizes of the lists, sets and dicts that the body of a loop shares with the code around it."""

    def __init__(self, body: Callable[..., Any]) -> None:
        self._body = body
        self._sizes = self._read()

    def warn_of_changes(self) -> None:
        for name, size in self._read().items():
            if size != self._sizes.get(name, size):
                _warn(self._body.__code__, "the body of a loop", name)

    def _read(self) -> dict[str, int]:
        sizes = {}
        for at, cell in enumerate(getattr(self._body, "__closure__", None) or ()):
            # A cell is empty until its variable has a value.
            with suppress(ValueError):
                if isinstance(cell.cell_contents, list | set | dict):
                    sizes[self._body.__code__.co_freevars[at]] = len(cell.cell_contents)
        return sizes


@functools.lru_cache(CODES_MAX)
def _assigned_in(code: CodeType) -> list[str]:
    stored = {one.argval for one in dis.get_instructions(code) if one.opname == "STORE_DEREF"}
    return [name for name in code.co_freevars if name in stored]


def _warn(code: CodeType, what: str, name: str) -> None:
    if (branch := current.get()) is not None:
        change = f"{what} changes the outer variable {name} ({places.of_code(code)})"
        branch.execution.warn_once(f"{change}. A replay skips that code, so return the value instead")
