"""Refuses a step that workflow code hands to a thread or a process of its own. Each replay would execute it again.

The guard refuses any other work for a thread too, unless it is turned off.

Outside of a workflow a step is an ordinary function, and a new thread has no context variables. So only the start of
the thread, or the call of the pool, can tell that its work comes from a workflow.
"""

import functools
import sys
import threading
from collections.abc import Callable
from typing import Any

from ..._worker.threads import note_submitted
from ..replay.execution import Execution, current, log
from ..steps.definitions import Definition
from .guard import refuse_thread

_REFUSAL = (
    "Workflow code hands the step {0} to a thread or a process, where each replay would execute it again. "
    "Call it in the workflow, and use slct.map or asyncio.gather for several at a time"
)


class _Origin(threading.local):
    # The execution whose code has given this thread its current work.
    execution: Execution | None = None


_origin = _Origin()


def refuse_handed_step(name: str) -> None:
    """Call it before a step executes as an ordinary function."""
    if (execution := _origin.execution) is not None:
        bug = execution.foreign_bug = RuntimeError(_REFUSAL.format(name))
        # The run may have ended, because its code has not waited for the thread.
        log.error("Run %s: %s", execution.info.id, bug)
        raise bug


def marking_start(start: Callable[..., None]) -> Callable[..., None]:
    """Wraps `Thread.start`."""

    @functools.wraps(start)
    def marked_start(thread: Any, /, *args: Any, **kwargs: Any) -> None:
        if (execution := _giver()) is not None:
            _refuse_step(getattr(thread, "_target", None))
            refuse_thread(sys._getframe(1))
            thread.run = functools.partial(_run_for, execution, thread.run)
        start(thread, *args, **kwargs)

    return marked_start


def marking_submit(submit: Callable[..., Any]) -> Callable[..., Any]:
    """Wraps `ThreadPoolExecutor.submit`."""

    @functools.wraps(submit)
    def marked_submit(pool: object, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        if (execution := _giver()) is None:
            return note_submitted(submit(pool, function, *args, **kwargs))
        _refuse_step(function)
        refuse_thread(sys._getframe(1))
        # The pool may start a thread now, which later works for other callers too.
        token = current.set(None)
        try:
            return _run_for(None, submit, pool, functools.partial(_run_for, execution, function), *args, **kwargs)
        finally:
            current.reset(token)

    return marked_submit


def refusing_submit(submit: Callable[..., Any]) -> Callable[..., Any]:
    """Wraps `ProcessPoolExecutor.submit`. Another process cannot pause the run, so only the call shows a step."""

    @functools.wraps(submit)
    def checked_submit(pool: object, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        _refuse_step(function)
        refuse_thread(sys._getframe(1))
        return submit(pool, function, *args, **kwargs)

    return checked_submit


def _giver() -> Execution | None:
    branch = current.get()
    return _origin.execution if branch is None else branch.execution


def _refuse_step(function: Any) -> None:
    """It pauses the run at the line that hands the step over, even if the code never waits for the thread."""
    if (branch := current.get()) is None:
        return
    # `ProcessPoolExecutor.map` gives its function to another one.
    parts = [function.func, *function.args] if isinstance(function, functools.partial) else [function]
    for part in parts:
        if isinstance(definition := getattr(part, "_definition", None), Definition):
            branch.execution.refuse(_REFUSAL.format(definition.name))


def _run_for(execution: Execution | None, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
    before = _origin.execution
    _origin.execution = execution
    try:
        return function(*args, **kwargs)
    finally:
        _origin.execution = before
