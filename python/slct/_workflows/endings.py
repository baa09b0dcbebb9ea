"""What happens between the end of a function and the end of its scope, so that nothing which it has begun is lost."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any, TypeVar

from .execution import Execution, Scope, branch_for
from .failures import add_causes, bug_in, causes_of
from .wire import Wire

T = TypeVar("T")

# The key of the event with which the host asks for the errors of the work that compensations have left.
LEFT_KEY = "left"

_LEFT_BY_HANDLER = (
    "an exception handler has not awaited the task of {}, so the run does not wait for its work. Await the task, or "
    "cancel it"
)
_LEFT_BY_COMPENSATION = (
    "a compensation has not awaited the task of {}, so the run may end before that task. Await the task, or cancel it"
)


async def settled(scope: Scope, code: Callable[[], Awaitable[T]], *, is_shared: bool = False) -> T:
    """Runs the code of a scope. If the scope `is_shared` with other code, its tasks go on."""
    try:
        value = await code()
        await _finish(scope, is_shared)
    except (Exception, asyncio.CancelledError) as error:
        if not scope.is_over and (isinstance(error, asyncio.CancelledError) or bug_in(error) is None):
            _warn_of_tasks(_LEFT_BY_HANDLER, [one for one in _left_tasks(scope) if one.is_of_handler])
            if not is_shared and (interrupted := await _stop_tasks(scope)):
                add_causes(error, interrupted)
            for issued in [one.answer for one in scope.unawaited.values() if one.is_quick]:
                with suppress(Exception):
                    await issued
            scope.settle_receipts()
        raise
    scope.settle_receipts()
    return value


async def _finish(scope: Scope, is_shared: bool) -> None:
    """Ends a scope whose code has returned, and raises the errors that nothing has awaited."""
    if len(scope.tasks) > 1:
        # A task that was created last has not asked for its step yet.
        await asyncio.sleep(0)
    if scope.is_over:
        return
    execution = branch_for("await").execution
    if is_shared:
        _warn_of_tasks(_LEFT_BY_COMPENSATION, _left_tasks(scope))
    else:
        for step in filter(None, (one.step for one in scope.operations.values())):
            execution.warn(f"nothing has awaited the step {step}, so it is stopped")
        await _stop_tasks(scope)
    for unawaited in list(scope.unawaited.values()):
        await unawaited.answer
    for task in scope.failed_tasks:
        if task._log_traceback:
            task.result()
    for call in () if scope.is_over else scope.unawaited_calls.values():
        execution.warn(f"nothing has awaited {call}. Use slct.spawn if you need no result")


def left_work(execution: Execution) -> Wire:
    """Returns the fields of `next` that make the host wait for what the compensations have not awaited."""
    scope = execution.compensating
    if not (scope.tasks or scope.unawaited_calls or _unread_passed_errors(execution)):
        return {}
    outermost: list[Any] = _outermost(list(scope.tasks))
    given_up = [one.branch.path for one in outermost if one.is_started_by_code and one.is_given_up]
    return {"Left": LEFT_KEY, "GivenUp": given_up}


async def raise_uncaught(execution: Execution) -> None:
    """Raises the first error of that work that nothing has caught. It never waits, because the host has done that."""
    scope = execution.compensating
    tasks: list[Any] = list(scope.failed_tasks)
    errors = [one.exception() for one in tasks if one._log_traceback] + _unread_passed_errors(execution)
    execution.passed_errors.clear()
    for answer in [one.answer for op, one in scope.unawaited.items() if op not in scope.operations]:
        try:
            await answer
        except Exception as error:
            errors.append(error)
    if errors:
        # A retry repeats only the causes.
        add_causes(errors[0], [op for one in errors[1:] for op in causes_of(one)])
        raise errors[0]


def _unread_passed_errors(execution: Execution) -> list[BaseException]:
    return [error for outer, error in execution.passed_errors if outer._log_traceback]


def _left_tasks(scope: Scope) -> list[Any]:
    """Returns the tasks that the code has neither awaited nor cancelled. A creator that still runs can do that yet."""
    own = asyncio.current_task()
    outermost: list[Any] = _outermost([one for one in scope.tasks if one is not own and not one.done()])
    return [one for one in outermost if one.is_started_by_code and not one.cancelling()]


def _warn_of_tasks(text: str, tasks: list[Any]) -> None:
    for task in tasks:
        task.branch.execution.warn_of_loss(text.format(task.branch.place))


async def _stop_tasks(scope: Scope) -> list[str]:
    """Cancels the other tasks and waits for them, as `asyncio.run` does. Returns the operations that this interrupts.

    A task is cancelled only after its creator has ended, because it may be a part of the cleanup of that creator.
    """
    execution, own = branch_for("await").execution, asyncio.current_task()
    scope.is_ending, cancellation = True, None
    interrupted: list[list[str]] = []
    while outermost := _outermost([one for one in scope.tasks if one is not own and not one.done()]):
        interrupted.append(execution.interrupted)
        for task in outermost:
            if not task.cancelling():
                task.cancel()
        try:
            await asyncio.wait(outermost)
        except asyncio.CancelledError as error:
            if scope.is_over:
                raise
            cancellation = error
    operations = list(dict.fromkeys(op for ops in interrupted for op in ops))
    if cancellation is not None:
        add_causes(cancellation, operations)
        raise cancellation
    return operations


def _outermost(tasks: list[Any]) -> list["asyncio.Task[Any]"]:
    known = set(tasks)
    return [one for one in tasks if one.creator not in known]
