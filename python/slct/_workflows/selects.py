"""The select of a workflow, and the cases that only a workflow has."""

import asyncio
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Generic, Literal, TypeVar, overload

from .._client.cases import (
    Case,
    Cases,
    NamedCase,
    Place,
    Selected,
    SelectedInWorkflow,
    named_cases,
    no_case_text,
    recv,
    write_need,
)
from .._errors import Failure, SlctError, describe
from .._http.request import Duration, Namespace, milliseconds, seconds
from .._values.decode import decode
from .._values.encode import SPARSE, encode
from .._values.hints import TypeForm
from .._values.large import pack
from .accepted import read_result, read_sent
from .calls import Promise
from .failures import read_failure
from .replay.execution import Branch, Operation, branch_for, must_be_awaited
from .replay.held import note_value_used
from .replay.receipts import note_receive
from .replay.taken_requests import Taken, note_taken
from .replay.tasks import gathering_of
from .replay.waits import Pending, begin, named, wait
from .session.wire import Wire

T = TypeVar("T")

# The host adds the namespace of the session.
_LOCAL = Namespace("")


@dataclass(frozen=True)
class Request(Taken, Generic[T]):
    """A request that the run has taken. `by` is its verified sender. See docs/sdk/waiting.md#requests."""

    value: T
    headers: Mapping[str, str] = field(default_factory=dict, repr=False)
    _op: str = field(default="", repr=False)
    by: str | None = field(default=None, repr=False, metadata=SPARSE)

    def reply(self, value: object = None) -> None:
        """Sends the answer to the caller."""
        self._answer({"Value": pack(value, "the answer", "The answer")})

    def refuse(self, message: str, code: str = "refused") -> None:
        """The caller gets a Failure with this message and code."""
        self._answer({"Error": encode({"Message": message, "Code": code}, "the refusal")})

    def _answer(self, answer: Wire) -> None:
        branch = branch_for("The answer to a request")
        branch.execution.unanswered.pop(self._op, None)
        branch.send({"Do": "reply", "Op": self._op, **answer}, branch.here())


@overload
def inbox(name: str, returns: TypeForm[T]) -> Case[T]: ...
@overload
def inbox(name: str, returns: Any = Any) -> Case[Any]: ...
def inbox(name: str, returns: Any = Any) -> Case[Any]:
    """Takes the next signal of this name. It refuses one that does not fit the type `returns`, and keeps waiting.

    A signal or a request returns to its inbox if the code cancels a task that has only received it, and has not seen
    that the task is done. Otherwise the run shows a signal that nothing uses as unread, as it does if an overdue
    `asyncio.timeout` keeps its step from beginning. See docs/python/asyncio.md#cancellation.
    """
    return Case("inbox", name, returns=returns)


@overload
def request(name: str, returns: TypeForm[T]) -> Case[Request[T]]: ...
@overload
def request(name: str, returns: Any = Any) -> Case[Request[Any]]: ...
def request(name: str, returns: Any = Any) -> Case[Request[Any]]:
    """Takes the next request of this name. If it does not fit the type `returns`, its caller gets `invalid_value`."""
    return Case("request", name, returns=returns)


def idle(duration: Duration) -> Case[None]:
    """A timer that loses to any case of its select that fires before the next commit of the run.

    So a run that returns on it leaves no unread signals in the inboxes of that select. See docs/sdk/waiting.md#signals.
    """
    return (
        must_be_awaited(Case("idle", after=seconds(duration)), "slct.idle")
        if seconds(duration) < math.inf
        else recv(None)
    )


def select(choice: Literal["random", "order"] = "random", /, **cases: Cases[T]) -> Pending[Selected[T]]:
    """Waits until one of the cases fires. The others have no effect. `choice` decides if several are ready.

    Raises `invalid_value` if the value of a channel does not fit its type. See docs/sdk/waiting.md#select.
    """
    if choice not in ("random", "order"):
        raise TypeError(no_case_text({}))
    kept = named_cases(cases)
    if not kept:
        raise TypeError(no_case_text(cases))
    for tag, _, case in kept:
        if not isinstance(case, Case):
            if asyncio.iscoroutine(case):
                case.close()
            advice = "To leave it out, give None" if not case else "To race steps or tasks, use asyncio.wait"
            raise TypeError(f"{tag} is no case of a select. {advice}")
    place = branch_for("slct.select").here()
    return named(_select(kept, choice, place), "slct.select", place)


def free(place: Place) -> None:
    """Releases the place of a take."""
    if not isinstance(place, Place):
        raise TypeError("free needs the place that a take has got. A select has it as its value")
    branch = branch_for("slct.free")
    branch.send({"Do": "free", "Value": place.name}, branch.here())


async def alone(case: Case[Any]) -> Any:
    """What `await case` does: it gives the bare value, and raises where a select has `ok` false."""
    selected = await _select([NamedCase("", None, case)], "random", branch_for("Awaiting a case").here())
    if selected.ok:
        return selected if case.has_receipt else selected.value
    if case.op == "recv":
        raise Failure(f"Channel {case.chan} is closed", "closed", selected.value)
    raise selected.value


async def _select(kept: Sequence[NamedCase], choice: str, place: str | None) -> Selected:
    cases = [one.case for one in kept]
    kinds = {case.op for case in cases}
    for case in cases:
        branch_for("slct.select").execution.calls.note_selected(case)
    receives = not kinds.isdisjoint(("inbox", "recv", "request"))
    if receives:
        # Code that waits for its next value has finished with the last.
        note_value_used(branch_for("slct.select").execution)
    branch = begin("slct.select")
    members: Wire = {"Cases": [_write(case) for case in cases]}
    if not kinds.isdisjoint(("send", "recv")) and (group := gathering_of(asyncio.current_task())):
        members["Group"] = group
    for case in cases:
        if case.op == "result":
            branch.scope.note_awaited(case.chan or "")
    if choice == "order":
        members["Choice"] = choice
    operation = branch.expect(branch.issue("select", place, members, 1 + sum(case.op == "idle" for case in cases)))
    event = await wait(branch, operation, "select")
    tag, index, case = kept[event["Case"]]
    if "Error" in event:
        return SelectedInWorkflow(tag, read_failure(event["Error"], operation.causes), False, index=index)
    if branch.execution.on_message is not None and case.op in ("inbox", "request"):
        branch.execution.on_message(branch.execution, case.chan or "", event)
    if event.get("Closed"):
        return SelectedInWorkflow(tag, decode(event.get("Value"), Any, "value"), False, index=index)
    if case.op in ("inbox", "recv", "request", "take"):
        note_receive(branch, operation, event["Value"] if case.op == "take" else None)
    value = await _read(case, event, branch, operation)
    selected = SelectedInWorkflow(
        tag, value, True, event.get("Headers") or {}, index, event.get("From"), event.get("By")
    )
    if case.has_receipt:
        vars(selected)["__receipt"] = Case("result", operation.op)
    return selected


def _write(case: Case[Any]) -> Wire:
    match case.op:
        case "inbox":
            return {"Inbox": case.chan}
        case "request":
            return {"Request": case.chan}
        case "recv":
            return {"Recv": case.chan}
        case "send":
            return {"Send": case.chan, "Value": case.data} | ({"Receipt": True} if case.has_receipt else {})
        case "result":
            return {"Result": case.chan}
        case "result_of":
            return {"ResultOf": case.chan}
        case "take":
            return {"Take": [write_need(need, _LOCAL) for need in case.needs]}
        case "time":
            return {"At": case.at} if case.after is None else {"After": milliseconds(case.after)}
        case "idle":
            return {"Idle": milliseconds(case.after)}
        case "default":
            return {}


async def _read(case: Case[Any], event: Wire, branch: Branch, operation: Operation) -> Any:
    if case.op == "take":
        return Place(event["Value"])
    if case.op == "idle":
        return None
    if case.op in ("result", "result_of"):
        return read_result(
            event.get("Value"), case.returns, "result", source="sender" if isinstance(case, Promise) else "run"
        )
    if case.op == "recv":
        # Its sender has been told that it has arrived, so the run cannot refuse it as it refuses a signal.
        return read_result(event.get("Value"), case.returns, "value", source="sender")
    execution = branch.execution
    try:
        value = read_sent(execution, event.get("Value"), case.returns, "value", is_accepted=execution.is_replay)
    except SlctError as error:
        execution.halt({"Do": "refuse", "Op": operation.op, "Message": describe(error)[1]})
        # The execution is over, and has cancelled this task.
        await asyncio.sleep(0)
        raise
    if case.op != "request":
        return value
    note_taken(execution, operation.op)
    return Request(value, event.get("Headers") or {}, operation.op, event.get("By"))
