"""What happens between the end of a function and the end of its scope, so that nothing which it has begun is lost."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any, TypeVar

from ..._client.cases import Case
from ..failures import add_causes, bug_in, causes_of
from ..session.wire import Wire
from .execution import Execution, Scope, branch_for

T = TypeVar("T")

# The key of the event with which the host asks for the errors of the work that compensations have left.
LEFT_KEY = "left"


async def settled(scope: Scope, code: Callable[[], Awaitable[T]], *, is_shared: bool = False) -> T:
    """Runs the code of a scope. If it `is_shared` with other code, its tasks go on, and the host waits for them."""
    try:
        value = await code()
        await _finish(scope, is_shared)
    except (Exception, asyncio.CancelledError) as error:
        if not scope.is_over and (isinstance(error, asyncio.CancelledError) or bug_in(error) is None):
            if not is_shared and (interrupted := await _stop_tasks(scope, has_failed=True)):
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
    if unused := execution.calls.unused_sends(execution.branch):
        execution.refuse_if_new(f"slct.send ({unused[0]}) is never awaited, so it has no effect. Await or select it")
    if not is_shared:
        await _stop_tasks(scope, has_failed=False)
    for unawaited in list(scope.unawaited.values()):
        await unawaited.answer
    for task in scope.failed_tasks:
        if task._log_traceback:
            task.result()
    if is_shared or scope.is_over:
        return
    if (unread := _unread_passed_errors(scope)) and not execution.has_quirk("stoppedWork"):
        raise unread[0]
    while scope.unawaited_calls and not execution.has_quirk("stoppedWork"):
        scope.note_awaited(call := next(iter(scope.unawaited_calls)))
        await Case("result", call)


def left_work(execution: Execution) -> Wire:
    """Returns the fields of `next` that make the host wait for what the compensations have not awaited."""
    scope = execution.compensating
    if not (scope.tasks or scope.unawaited_calls or _unread_passed_errors(scope)):
        return {}
    outermost: list[Any] = _outermost(list(scope.tasks))
    given_up = [one.branch.path for one in outermost if one.is_started_by_code and one.is_given_up]
    return {"Left": LEFT_KEY, "GivenUp": given_up}


async def raise_uncaught(execution: Execution) -> None:
    """Raises the first error of that work that nothing has caught. It never waits, because the host has done that."""
    scope = execution.compensating
    tasks: list[Any] = list(scope.failed_tasks)
    errors = [one.exception() for one in tasks if one._log_traceback] + _unread_passed_errors(scope)
    scope.passed_errors.clear()
    for answer in [one.answer for op, one in scope.unawaited.items() if op not in scope.operations]:
        try:
            await answer
        except Exception as error:
            errors.append(error)
    if errors:
        # A retry repeats only the causes.
        add_causes(errors[0], [op for one in errors[1:] for op in causes_of(one)])
        raise errors[0]


def _unread_passed_errors(scope: Scope) -> list[BaseException]:
    return [error for outer, error in scope.passed_errors if outer._log_traceback and not _is_cancellation(outer)]


def _is_cancellation(future: Any) -> bool:
    return isinstance(future._exception, asyncio.CancelledError)


async def _stop_tasks(scope: Scope, *, has_failed: bool) -> list[str]:
    """Cancels the other tasks and waits for them, as `asyncio.run` does. Returns the operations that this interrupts.

    A task is cancelled only after its creator has ended, because it may be a part of the cleanup of that creator.
    A task that is only a step, a call or a send is not cancelled, unless the code has given it up. After a failure,
    that holds only for those that an exception handler has begun.
    """
    execution, own = branch_for("await").execution, asyncio.current_task()
    scope.is_ending, cancellation = True, None
    interrupted: list[list[str]] = []
    while outermost := _outermost([one for one in scope.tasks if one is not own and not one.done()]):
        interrupted.append(execution.interrupted)
        for task in outermost:
            is_begun = task.is_operation and not task.is_given_up and (task.is_of_handler or not has_failed)
            is_spared = is_begun and cancellation is None and not execution.has_quirk("stoppedWork")
            if not task.cancelling() and not is_spared:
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


def _outermost(tasks: list[Any]) -> list[Any]:
    known = set(tasks)
    return [one for one in tasks if one.creator not in known]
