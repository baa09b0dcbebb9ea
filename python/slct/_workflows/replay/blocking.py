"""Workflows that are a plain `def`. Either the thread of such a function runs or the loop of its run, never both."""

import asyncio
import contextvars
import functools
import inspect
import sys
import threading
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from queue import SimpleQueue
from typing import Any, NamedTuple, TypeVar

from .execution import Execution, Profile, branch_for

T = TypeVar("T")


class _Outcome(NamedTuple):
    value: Any = None
    error: BaseException | None = None

    def get(self) -> Any:
        if self.error is not None:
            raise self.error
        return self.value


class _Wait(NamedTuple):
    awaitable: Awaitable[Any]
    context: contextvars.Context
    handled: BaseException | None


class _Bridge(threading.local):
    queues: "tuple[SimpleQueue[_Wait | _Outcome], SimpleQueue[_Outcome]] | None" = None
    profile: Profile | None = None


_bridge = _Bridge()


def block(awaitable: Awaitable[T]) -> T:
    """Stands for `await` in a workflow that is a plain `def`: `slct.block(slct.inbox("go"))`."""
    branch = branch_for("slct.block")
    if _bridge.queues is None:
        raise RuntimeError("slct.block is for a workflow that is a plain def. In a coroutine, write `await`")
    branch.place, branch.execution.watched = branch.here(), None
    asks, answers = _bridge.queues
    asks.put(_Wait(awaitable, contextvars.copy_context(), sys.exc_info()[1]))
    outcome = answers.get()
    _follow_guard(branch.execution)
    value: T = outcome.get()
    return value


def _follow_guard(execution: Execution) -> None:
    """Each thread has its own profile function."""
    if execution.profile is not sys.getprofile() and (execution.profile or _bridge.profile):
        _bridge.profile = execution.profile
        sys.setprofile(execution.profile)


def can_block() -> bool:
    return _bridge.queues is not None


async def invoke(function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
    """Calls workflow code of any form: a step, an `async def`, a `def`, or a lambda that returns an awaitable."""
    function = getattr(function, "aio", function)
    call = functools.partial(function, *args, **kwargs)
    if inspect.iscoroutinefunction(function) or not branch_for("await").execution.has_thread:
        result = call()
    else:
        result = await _in_thread(call)
    return await result if inspect.isawaitable(result) else result


async def _in_thread(call: Callable[[], Any]) -> Any:
    asks: SimpleQueue[_Wait | _Outcome] = SimpleQueue()
    answers: SimpleQueue[_Outcome] = SimpleQueue()
    branch = branch_for("await")
    execution = branch.execution
    task: Any = asyncio.current_task()

    def run() -> None:
        task.thread = threading.get_ident()
        _follow_guard(execution)
        _bridge.queues = asks, answers
        # The function needs the loop to build an `asyncio.gather` or a task.
        asyncio._set_running_loop(execution.loop)
        try:
            outcome = _Outcome(call())
        except BaseException as error:
            outcome = _Outcome(error=error)
        asyncio._set_running_loop(None)
        task.thread = None
        asks.put(outcome)

    initial = contextvars.copy_context()
    thread = threading.Thread(target=initial.copy().run, args=(run,), name="slct-workflow", daemon=True)
    # In an empty context, the guard does not take it for a thread that the workflow code has started itself.
    contextvars.Context().run(thread.start)
    while not isinstance(asked := asks.get(), _Outcome):
        branch.handled = asked.handled
        try:
            with _with_changes(asked.context, since=initial):
                outcome = _Outcome(await asked.awaitable)
        except BaseException as error:
            outcome = _Outcome(error=error)
        branch.handled = None
        answers.put(outcome)
    return asked.get()


@contextmanager
def _with_changes(context: contextvars.Context, *, since: contextvars.Context) -> Iterator[None]:
    """Gives the task the context variables that its thread has set, such as the context of `decimal`."""
    tokens = [one.set(value) for one, value in context.items() if one not in since or since[one] is not value]
    try:
        yield
    finally:
        for token in tokens:
            token.var.reset(token)
