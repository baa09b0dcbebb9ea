"""Finds steps and loop bodies that change a variable which the workflow reads later. A replay would lose the change.

It reads bytecode, because the file of the source can change under a running worker.
"""

import dis
import functools
import itertools
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from types import CodeType, FrameType
from typing import Any, NamedTuple

from ..replay.execution import Execution, current
from ..steps.plain_data import is_data, is_global
from . import places

# The most places in the code that are remembered.
CODES_MAX = 4096

_CHANGING_METHODS = frozenset(
    {"add", "append", "appendleft", "clear", "discard", "extend", "insert", "pop", "remove", "setdefault", "update"}
)
_STORES = ("STORE_ATTR", "STORE_SUBSCR", "STORE_SLICE", "DELETE_ATTR", "DELETE_SUBSCR")
_REFUSAL = "{} changes the variable {} of the workflow ({}). A replay skips that code, so return the value instead"


class Change(NamedTuple):
    name: str
    # The variable gets a new value. Otherwise the code changes the object in it.
    is_assignment: bool
    # The code sets this attribute, and the workflow uses one with that name.
    attribute: str | None = None


def outer_changes(function: Callable[..., Any], *, is_repeated: bool = False) -> list[Change]:
    """Call it in the code that makes the function. `is_repeated`: its own next call reads the variables too."""
    code = getattr(function, "__code__", None)
    if not isinstance(code, CodeType) or not code.co_freevars or current.get() is None:
        return []
    changes, own_reads = _changes_in(code)
    if not changes:
        return []
    frames = list(_frames_of_code())
    owned = {name for frame in frames for name in frame.f_code.co_cellvars}
    read = {name for frame in frames for name in _read_after(frame.f_code, frame.f_lasti, frame.f_lineno)}
    used = {name for frame in frames for name in frame.f_code.co_names}
    return [
        one if one.attribute in used else one._replace(attribute=None)
        for one in changes
        if one.name in owned and (one.name in read or (is_repeated and one.name in own_reads))
    ]


def refuse_changes(execution: Execution, function: Any, changes: list[Change], what: str) -> None:
    """Call it when the variables have their values. A client or a cache of the module may change."""
    for name, is_assignment, attribute in changes:
        value = None
        # A cell is empty until its variable has a value.
        with suppress(ValueError):
            value = function.__closure__[function.__code__.co_freevars.index(name)].cell_contents
        is_own = (is_data(value) or attribute is not None) and not is_global(value, function.__globals__)
        if is_assignment or is_own:
            execution.refuse_if_new(_REFUSAL.format(what, name, places.of_code(function.__code__)))


def read_later() -> dict[str, tuple[Any, dict[str, Any]]]:
    """The variables that the calling workflow code reads after this call, each with its value and its module."""
    found: dict[str, tuple[Any, dict[str, Any]]] = {}
    for frame in _frames_of_code():
        names = _read_after(frame.f_code, frame.f_lasti, frame.f_lineno)
        values = frame.f_locals if names else {}
        found |= {name: (values[name], frame.f_globals) for name in names if name in values and is_data(values[name])}
    return found


def _frames_of_code() -> Iterator[FrameType]:
    return (frame for frame in places.callers(sys._getframe(1)) if not places.is_of_python(frame.f_code))


@functools.lru_cache(CODES_MAX)
def _read_after(code: CodeType, offset: int, line: int) -> frozenset[str]:
    """The variables that this code loads after the offset. In a loop, that includes those which keep their value."""
    found = [(one, _start_of(one)[0]) for one in dis.get_instructions(code)]
    lines = {one.offset: at for one, at in found}
    # The handler of an earlier `try` is at the end of the code, and also jumps back.
    loops = [
        range(one.argval, one.offset)
        for one, at in found
        if "JUMP_BACKWARD" in one.opname and one.argval <= offset < one.offset and at >= lines[one.argval]
    ]
    repeated = [one for one, _ in found if any(one.offset in loop for loop in loops)]
    later = [one for one, at in found if one.offset > offset and at >= line]
    kept = {name for one in repeated for name in _names(one, "LOAD")}
    kept -= {name for one in repeated for name in _names(one, "STORE")}
    return frozenset(kept.union(name for one in later for name in _names(one, "LOAD")) - _assigned_first(later))


def _assigned_first(instructions: list[dis.Instruction]) -> set[str]:
    """The variables that get the result of the call before these instructions, as in `order = await pay(order)`."""

    def is_in_statement(one: dis.Instruction) -> bool:
        return not one.opname.startswith(("POP_", "RETURN", "LOAD_FAST", "LOAD_DEREF", "LOAD_GLOBAL"))

    return {name for one in itertools.takewhile(is_in_statement, instructions) for name in _names(one, "STORE")}


def _names(instruction: dis.Instruction, verb: str) -> list[str]:
    """The variables that it loads or stores. From Python 3.13 on, one instruction can do that twice."""
    words = instruction.opname.split("_")
    if not {"FAST", "DEREF"}.intersection(words) or "CLEAR" in words:
        return []
    names = instruction.argval if isinstance(instruction.argval, tuple) else [instruction.argval]
    verbs = [word for word in words if word in ("LOAD", "STORE")]
    return [name for name, one in zip(names, verbs, strict=False) if one == verb]


@functools.lru_cache(CODES_MAX)
def _changes_in(code: CodeType) -> tuple[list[Change], set[str]]:
    """Returns the changes of outer variables, and the variables that the code reads apart from these.

    A change such as `name[key].append(…)` begins at the same place in the source as the load of its variable.
    """
    found = list(dis.get_instructions(code))
    loads = {_start_of(one): one.argval for one in found if one.opname == "LOAD_DEREF"}
    changes, reads = [], dict(loads)
    for one in found:
        is_method = one.opname in ("LOAD_ATTR", "LOAD_METHOD") and one.argval in _CHANGING_METHODS
        if one.opname == "STORE_DEREF":
            changes.append(Change(one.argval, True))
        elif (is_method or one.opname in _STORES) and _start_of(one) in loads:
            changes.append(Change(loads[_start_of(one)], False, one.argval if one.opname == "STORE_ATTR" else None))
        else:
            continue
        reads.pop(_start_of(one), None)
    return [one for one in changes if one.name in code.co_freevars], set(reads.values())


def _start_of(instruction: Any) -> tuple[int, int]:
    return instruction.positions.lineno or 0, instruction.positions.col_offset or 0
