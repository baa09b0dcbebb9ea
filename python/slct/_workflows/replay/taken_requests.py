"""The requests that tasks have taken and not answered. If such a task ends, the caller must not wait for ever."""

import asyncio
import dataclasses
from collections import deque
from typing import Any

from .execution import Execution


class Taken:
    """The base of `Request`, by which this module finds a request in a result."""


def note_taken(execution: Execution, op: str) -> None:
    execution.unanswered[op] = asyncio.current_task()


def leave_requests(execution: Execution, task: Any) -> None:
    """Call it when a task has ended. A result that can reply passes its requests on to the creator of the task."""
    held = [op for op, holder in execution.unanswered.items() if holder is task]
    if not held:
        return
    heir = task.creator if _can_reply(task._result) else None
    while heir is not None and asyncio.Future.done(heir):
        heir = getattr(heir, "creator", None)
    for op in held:
        if heir is not None:
            execution.unanswered[op] = heir
            continue
        del execution.unanswered[op]
        task.branch.send({"Do": "drop", "Op": op, "Unanswered": True})


def _can_reply(result: object) -> bool:
    parts, seen = [result], {id(result)}
    for part in parts:
        if isinstance(part, Taken | asyncio.Future) or callable(part):
            return True
        inner = {id(one): one for one in _parts_of(part) if id(one) not in seen}
        seen.update(inner)
        parts.extend(inner.values())
    return False


def _parts_of(value: Any) -> list[object]:
    if isinstance(value, dict):
        return list(value.values())
    if isinstance(value, list | tuple | set | frozenset | deque):
        return list(value)
    if dataclasses.is_dataclass(value):
        return [getattr(value, field.name, None) for field in dataclasses.fields(value)]
    return list(getattr(value, "__dict__", {}).values())
