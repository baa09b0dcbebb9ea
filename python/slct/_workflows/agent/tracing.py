"""The tracing of the OpenAI Agents SDK in workflow code: a replay has the same IDs, and tells the processors nothing.

Only `slct.openai` imports it. Traces outside of workflow code stay as they are.
"""

# mypy: disable-error-code="import-not-found"

import asyncio
import hashlib
from collections.abc import Callable
from contextvars import ContextVar
from typing import Any, TypeAlias

from agents import tracing
from agents.tracing.scope import Scope

from ..context import now
from ..replay.execution import Branch, current

Position: TypeAlias = tuple[Any, Any]
"""The current trace and span."""

# The operation before which this task has drawn its last ID, and how many it has drawn there.
_drawn: ContextVar[tuple[str, int]] = ContextVar("slct.trace_ids", default=("", 0))


def install() -> None:
    provider: Any = tracing.get_trace_provider()
    if not isinstance(provider, _Provider):
        wrapped: Any = _Provider(provider)
        tracing.set_trace_provider(wrapped)


def position() -> Position:
    return tracing.get_current_trace(), tracing.get_current_span()


def continue_at(position: Position) -> None:
    """A step has the context of the program, so its spans would have no trace."""
    Scope.set_current_trace(position[0])
    Scope.set_current_span(position[1])


class _Provider:
    """It is no subclass of `TraceProvider`, so that it passes on the methods of later releases too."""

    def __init__(self, inner: Any) -> None:
        self._inner = inner

    def __getattr__(self, name: str) -> Any:
        return getattr(self._inner, name)

    def time_iso(self) -> Any:
        branch = current.get()
        return now().isoformat() if branch is not None and branch.execution.is_replay else self._inner.time_iso()

    def create_trace(self, name: str, trace_id: str | None = None, *args: Any, **kwargs: Any) -> Any:
        if (branch := current.get()) is None:
            return self._inner.create_trace(name, trace_id, *args, **kwargs)
        return _guarded(self._inner.create_trace(name, trace_id or f"trace_{_draw(branch)[:32]}", *args, **kwargs))

    def create_span(self, span_data: Any, span_id: str | None = None, *args: Any, **kwargs: Any) -> Any:
        if (branch := current.get()) is None:
            return self._inner.create_span(span_data, span_id, *args, **kwargs)
        return _guarded(self._inner.create_span(span_data, span_id or f"span_{_draw(branch)[:24]}", *args, **kwargs))


def _draw(branch: Branch) -> str:
    """It does not use `slct.random`, whose numbers must not depend on whether tracing is on."""
    op, (last, count) = branch.next_op, _drawn.get()
    count = count + 1 if last == op else 1
    _drawn.set((op, count))
    return hashlib.sha256(f"{branch.execution.seed} {branch.execution.info.id} {op} {count}".encode()).hexdigest()


def _guarded(traced: Any) -> Any:
    if hasattr(traced, "_processor"):
        traced._processor = _Processor(traced._processor)
    return traced


class _Processor:
    def __init__(self, inner: Any) -> None:
        self._inner = inner

    def __getattr__(self, name: str) -> Callable[..., None]:
        method = getattr(self._inner, name)

        def call(*args: Any) -> None:
            branch = current.get()
            # Without a branch, the garbage collector is closing the code of a run that has left memory.
            if branch is None or branch.execution.is_replay or branch.scope.is_over:
                return
            # A processor is no workflow code. A task or a step of it would be missing in a replay.
            token, loop = current.set(None), asyncio._get_running_loop()
            asyncio._set_running_loop(None)
            try:
                method(*args)
            finally:
                asyncio._set_running_loop(loop)
                current.reset(token)

        return call
