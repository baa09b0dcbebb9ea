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

_CHANGING_METHODS = frozenset(
    {"add", "append", "clear", "discard", "extend", "insert", "pop", "remove", "setdefault", "update"}
)


def warn_of_assignments(function: Callable[..., Any], what: str) -> None:
    """Finds `nonlocal` in a function that workflow code has made."""
    code = getattr(function, "__code__", None)
    if isinstance(code, CodeType) and code.co_freevars and current.get() is not None:
        for name in _assigned_in(code):
            _warn(code, what, name)


def warn_of_changed_collections(step: Callable[..., Any]) -> None:
    """Finds the lists, sets and dicts that a step changes, and that the workflow code around it has made and reads."""
    code = getattr(step, "__code__", None)
    if not isinstance(code, CodeType) or not code.co_freevars or current.get() is None:
        return
    read = {name for frame, _ in places.stack() if code in frame.f_code.co_consts for name in _read_in(frame.f_code)}
    for name in _sizes_in(step):
        if name in read and name in _changed_in(code):
            _warn(code, "a step", name)


class Collections:
    """The sizes of the lists, sets and dicts that the body of a loop shares with the code around it."""

    def __init__(self, body: Callable[..., Any]) -> None:
        self._body = body
        self._sizes = _sizes_in(body)

    def warn_of_changes(self) -> None:
        for name, size in _sizes_in(self._body).items():
            if size != self._sizes.get(name, size):
                _warn(self._body.__code__, "the body of a loop", name)


def _sizes_in(function: Callable[..., Any]) -> dict[str, int]:
    sizes = {}
    for at, cell in enumerate(getattr(function, "__closure__", None) or ()):
        # A cell is empty until its variable has a value.
        with suppress(ValueError):
            if isinstance(cell.cell_contents, list | set | dict):
                sizes[function.__code__.co_freevars[at]] = len(cell.cell_contents)
    return sizes


@functools.lru_cache(CODES_MAX)
def _read_in(code: CodeType) -> set[str]:
    """The variables that this function shares with its inner functions, and also reads itself."""
    loaded = {one.argval for one in dis.get_instructions(code) if one.opname == "LOAD_DEREF"}
    return loaded.intersection(code.co_cellvars)


@functools.lru_cache(CODES_MAX)
def _changed_in(code: CodeType) -> set[str]:
    """The outer variables in calls such as `name.append(…)`, and in `name[key] = …` with a simple key."""
    found = list(dis.get_instructions(code))
    changed = set()
    for load, second, third in zip(found, found[1:], found[2:], strict=False):
        is_call = second.opname in ("LOAD_ATTR", "LOAD_METHOD") and second.argval in _CHANGING_METHODS
        # From Python 3.13 on, one instruction can load both another collection and its key.
        is_store = third.opname == "STORE_SUBSCR" and second.opname.count("LOAD") == 1
        if load.opname == "LOAD_DEREF" and (is_call or is_store):
            changed.add(load.argval)
    return changed


@functools.lru_cache(CODES_MAX)
def _assigned_in(code: CodeType) -> list[str]:
    stored = {one.argval for one in dis.get_instructions(code) if one.opname == "STORE_DEREF"}
    return [name for name in code.co_freevars if name in stored]


def _warn(code: CodeType, what: str, name: str) -> None:
    if (branch := current.get()) is not None:
        change = f"{what} changes the outer variable {name} ({places.of_code(code)})"
        branch.execution.warn_once(f"{change}. A replay skips that code, so return the value instead")
