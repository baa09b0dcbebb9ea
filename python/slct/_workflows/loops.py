"""`slct.loop`: a run that can go on for years, because it keeps only the state between its iterations."""

import asyncio
import functools
import typing
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Generic, TypeVar, overload

from .._values.hints import form_of
from .._values.large import INLINE_STATE_BYTES_MAX, pack
from .._worker.activity import signature_of
from .accepted import read_result
from .definitions import hint_of, result_hint_of
from .failures import causes_of, read_failure
from .guard.outer_variables import outer_changes, refuse_changes
from .replay.blocking import invoke
from .replay.endings import settled
from .replay.execution import Branch, Held, Operation, Scope, branch_for
from .replay.held import hold
from .replay.waits import Pending, arrival, begin, named
from .session.wire import Wire

State = TypeVar("State")
T = TypeVar("T")
T_co = TypeVar("T_co", covariant=True)

_CANCELLED = {"Message": "The loop was cancelled", "Code": "cancelled"}


@dataclass(frozen=True)
class Done(Generic[T_co]):
    """The body of a loop returns this to end the loop with `value`."""

    value: T_co = None  # type: ignore[assignment]


@overload
def loop(body: Callable[[State], Awaitable[State | Done[T]]], state: State) -> Pending[T]: ...
@overload
def loop(body: Callable[[State], State | Done[T]], state: State) -> Pending[T]: ...
def loop(body: Callable[[Any], Any], state: object) -> Pending[Any]:
    """Calls `body` with `state`, and then with what it has returned, until that is `Done(value)`.

    See docs/sdk/children.md#loops.

    - The body must not share a `Queue` with outer tasks.
    - If the body catches a cancellation, it must return `Done`. Otherwise the loop ends with that cancellation.
      The next wait after the loop raises the cancellation again.
    """
    place = branch_for("slct.loop").here()
    looping = _Loop(body, place)
    return named(looping.run(_pack_state(state, looping.state_hint)), "slct.loop", place)


class _Loop:
    def __init__(self, body: Callable[[Any], Any], place: str | None) -> None:
        self._body = body
        self._place = place
        signature = signature_of(body)
        if not signature.parameters:
            raise TypeError("The body of a loop takes the state as its parameter")
        refuse_changes(
            branch_for("slct.loop").execution, body, outer_changes(body, is_repeated=True), "The body of a loop"
        )
        self.state_hint = hint_of(body, next(iter(signature.parameters.values())).annotation)
        self._result_hint = _result_hint(result_hint_of(body, signature.return_annotation))
        # A replay skips iterations, so it can only know that a cancellation came before the event of the loop.
        self._cancellation: asyncio.CancelledError | None = None

    async def run(self, state: Any) -> Any:
        branch = begin("slct.loop")
        task: Any = asyncio.current_task()
        level = task.cancelling() + 1
        op = branch.issue("loop", self._place, {"Value": state})
        operation = branch.expect(op)
        while "Branch" in (event := await self._event(branch, operation)):
            iteration = Branch(branch.execution, event["Branch"], Scope(branch.execution, branch.scope), self._place)
            ending = await self._iterate(branch, iteration, event.get("Value"))
            iteration.scope.end()
            branch.send({"Do": "next", "Key": op, **ending}, self._place)
            operation = branch.expect(op)
        if "Error" in event:
            raise self._cancellation or read_failure(event["Error"], operation.causes)
        if self._cancellation is not None and not branch.execution.has_quirk("hiddenResults"):
            # The last step may have overtaken it. A replay cannot tell that from a body that has caught it.
            hold(branch.execution, task, Held(self._cancellation, level))
        return read_result(event.get("Value"), self._result_hint, "the result of the loop", source="state")

    async def _event(self, branch: Branch, operation: Operation) -> Wire:
        while operation.event is None:
            try:
                await arrival(branch, operation)
            except asyncio.CancelledError as error:
                if branch.scope.is_over:
                    raise
                self._cancellation = error
        return operation.event

    async def _iterate(self, branch: Branch, iteration: Branch, state: Any) -> Wire:
        """The body has a task of its own, so this one learns of each cancellation, even if the body catches it."""
        execution = branch.execution
        task = execution.loop.start(settled(iteration.scope, functools.partial(self._call, state)), iteration)
        if (held := self._cancellation) is not None:
            execution.loop.call_idle(lambda: task.cancel(*held.args[:1]))
        while not task.done():
            try:
                await asyncio.wait([task])
            except asyncio.CancelledError as error:
                if branch.scope.is_over:
                    raise
                self._cancellation = error
                task.cancel(*error.args[:1])
        try:
            ending: Wire = task.result()
        except asyncio.CancelledError as error:
            if self._cancellation is None and not branch.scope.is_over:
                execution.pause(error, self._place)
            ending = {}
        except BaseException as error:
            return {} if branch.scope.is_over else execution.outcome_of(error) or {}
        if self._cancellation is None or "Done" in ending:
            return ending
        return {"Error": execution.cancellation or _CANCELLED, "Causes": causes_of(self._cancellation)}

    async def _call(self, state: Any) -> Wire:
        result = await invoke(self._body, read_result(state, self.state_hint, "state", source="state"))
        if isinstance(result, Done):
            packed = pack(result.value, "the result of the loop", "The result of the loop", hint=self._result_hint)
            return {"Done": True, "Value": packed}
        return {"Value": _pack_state(result, self.state_hint)}


def _pack_state(state: object, hint: Any) -> Any:
    return pack(state, "state", "The state of the loop", INLINE_STATE_BYTES_MAX, hint)


def _result_hint(returns: Any) -> Any:
    """`Total` for `State | Done[Total]`."""
    form = form_of(returns)
    choices = form.args if form.kind is typing.Union else (returns,)
    hints = tuple(next(iter(form_of(one).args), Any) for one in choices if form_of(one).kind is Done)
    with suppress(TypeError):
        return typing.cast(Any, typing.Union)[hints]
    return Any
