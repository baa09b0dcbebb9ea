"""What a workflow does to the world outside of its run: children, activities, other runs, promises and channels."""

import asyncio
from collections.abc import Awaitable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING, Any, Generic, TypedDict, TypeVar, overload

from .._client.cases import Case
from .._errors import Failure
from .._http.request import Duration, given, instant, milliseconds
from .._values.encode import encode, encode_with_forms
from .._values.hints import TypeForm
from .._values.large import pack
from .accepted import read_result
from .definitions import Startable, Workflow
from .failures import write_error
from .replay.execution import branch_for
from .replay.waits import Issued, raise_held
from .session.wire import Wire
from .steps.definitions import Retry, write_retry

if TYPE_CHECKING:
    from typing_extensions import Unpack

In = TypeVar("In")
T = TypeVar("T")
Answer = TypeVar("Answer")


class CallOptions(TypedDict, total=False):
    """The options of `call` and `spawn`. With `queue`, they start an activity of that queue.

    `version`, `id`, `start_at`, `timeout`, `priority`, `labels` and `headers` are as for `Client.start`, except that
    the `timeout` of an activity is for one attempt. Only an activity has `retry` and `heartbeat`, which are as for a
    step, and `within`, which limits the time for the whole call.
    """

    queue: str | None
    version: str | int | None
    id: str | None
    start_at: datetime | None
    timeout: Duration | None
    priority: int | None
    labels: Mapping[str, str] | None
    headers: Mapping[str, str] | None
    retry: Retry | None
    heartbeat: Duration | None
    within: Duration | None


@dataclass(frozen=True)
class Child(Generic[T]):
    """The handle of a run that `spawn` has started."""

    id: str
    _op: str = field(repr=False)
    _returns: Any = field(repr=False)

    def result(self) -> Case[T]:
        """Returns the case for the result of the child. Await it, or use it in a select."""
        return Case("result", self._op, returns=self._returns)

    def tell(self, inbox: str, data: object = None) -> Awaitable[None]:
        """Sends a signal to the child."""
        return tell(self.id, inbox, data)

    @overload
    def ask(
        self, name: str, data: object, returns: TypeForm[Answer], *, wait: Duration | None = None
    ) -> Awaitable[Answer]: ...
    @overload
    def ask(
        self, name: str, data: object = None, returns: Any = Any, *, wait: Duration | None = None
    ) -> Awaitable[Any]: ...
    def ask(self, name: str, data: object = None, returns: Any = Any, *, wait: Duration | None = None) -> Any:
        """Sends a request to the child, as `slct.ask` does."""
        return ask(self.id, name, data, returns, wait=wait)

    def cancel(self, reason: object = None) -> Awaitable[None]:
        """Cancels the child."""
        return cancel(self.id, reason)


@dataclass(frozen=True, eq=False)
class Promise(Case[T]):
    """Anyone who knows its `id` can settle it once. Await it, or use it as a case of a select."""

    id: str = ""


@overload
def call(target: Startable[In, T], input: In, **options: "Unpack[CallOptions]") -> Case[T]: ...
@overload
def call(target: Startable[None, T], **options: "Unpack[CallOptions]") -> Case[T]: ...
@overload
def call(target: str, input: object = None, *, returns: TypeForm[T], **options: "Unpack[CallOptions]") -> Case[T]: ...
@overload
def call(target: str, input: object = None, *, returns: Any = Any, **options: "Unpack[CallOptions]") -> Case[Any]: ...
def call(target: Any, input: object = None, *, returns: Any = Any, **options: "Unpack[CallOptions]") -> Case[Any]:
    """Starts a child workflow, or with `queue` an activity. Await its result, or use that as a case of a select.

    Cancelling the task that awaits it cancels the child. See docs/sdk/children.md#children.

    `call`, `spawn`, `promise`, `tell`, `ask` and `cancel` take effect when you call them, even without `await`. The run
    or the loop iteration then waits for them at its end, and raises their errors.

    If `target` is a name, `returns` is the type of the result.
    """
    branch, members = branch_for("slct.call"), _write_start(target, input, options)
    if asyncio.current_task() in branch.execution.held and not branch.execution.has_quirk("hiddenResults"):
        # A worker could begin the child before the wait for its result has cancelled it.
        raise_held(branch)
    place, hint = branch.here(), _returns(target, returns)
    op = branch.issue("call", place, members)
    branch.scope.unawaited_calls[op] = None
    return Case("result", op, returns=hint)


@overload
def spawn(target: Startable[In, T], input: In, **options: "Unpack[CallOptions]") -> Awaitable[Child[T]]: ...
@overload
def spawn(target: Startable[None, T], **options: "Unpack[CallOptions]") -> Awaitable[Child[T]]: ...
@overload
def spawn(
    target: str, input: object = None, *, returns: TypeForm[T], **options: "Unpack[CallOptions]"
) -> Awaitable[Child[T]]: ...
@overload
def spawn(
    target: str, input: object = None, *, returns: Any = Any, **options: "Unpack[CallOptions]"
) -> Awaitable[Child[Any]]: ...
def spawn(target: Any, input: object = None, *, returns: Any = Any, **options: "Unpack[CallOptions]") -> Any:
    """Starts a child that continues on its own. Await it only if you need its handle."""
    hint = _returns(target, returns)
    return Issued("spawn", _write_start(target, input, options), lambda op, id: Child(id, op, hint))


def _returns(target: object, returns: Any) -> Any:
    return target.result_hint if isinstance(target, Workflow) and returns is Any else returns


def _write_start(target: object, input: object, options: CallOptions) -> Wire:
    execution = branch_for("A call").execution
    if unknown := options.keys() - CallOptions.__annotations__.keys():
        execution.refuse(f"A call has no option {min(unknown)}")
    is_activity = options.get("queue") is not None
    for name in ("version",) if is_activity else ("retry", "heartbeat", "within"):
        if options.get(name) is not None:
            execution.refuse_if_new(f"Only the call of {'a workflow' if is_activity else 'an activity'} has {name}")
    version = options.get("version")
    if isinstance(target, Workflow):
        version = target.version if version is None else version
        target = target.name
    if not isinstance(target, str):
        raise TypeError(f"A call needs a workflow or a name. Call a step like a function: {target!r}")
    written = given(
        id=options.get("id"),
        startAt=instant(options.get("start_at")),
        timeout=milliseconds(options.get("timeout")),
        priority=options.get("priority"),
        labels=options.get("labels"),
        headers=options.get("headers"),
        retry=write_retry(options.get("retry")),
        heartbeat=milliseconds(options.get("heartbeat")),
        within=milliseconds(options.get("within")),
    )
    return given(
        Name=target,
        Value=pack(input, "input", f"The input of {target}"),
        Version=None if version is None else str(version),
        Queue=options.get("queue"),
        Options=encode(written, "options") or None,
    )


@overload
def result(id: str, returns: TypeForm[T]) -> Case[T]: ...
@overload
def result(id: str, returns: Any = Any) -> Case[Any]: ...
def result(id: str, returns: Any = Any) -> Case[Any]:
    """Waits for the result of any run, such as `order/17`. Await it, or use it as a case of a select."""
    return Case("result_of", id, returns=returns)


def tell(id: str, inbox: str, data: object = None) -> Awaitable[None]:
    """Sends a signal to the run with this ID."""
    return Issued(
        "tell", {"ID": id, "Name": inbox, "Value": pack(data, "data", f"The signal {inbox}")}, _nothing, numbers=2
    )


@overload
def ask(id: str, name: str, data: object, returns: TypeForm[T], *, wait: Duration | None = None) -> Awaitable[T]: ...
@overload
def ask(
    id: str, name: str, data: object = None, returns: Any = Any, *, wait: Duration | None = None
) -> Awaitable[Any]: ...
def ask(id: str, name: str, data: object = None, returns: Any = Any, *, wait: Duration | None = None) -> Any:
    """Sends a request to the run with this ID, and gives the answer as the type `returns`.

    `wait` limits the time in which the run must take the request. After that, it has any time to answer.
    """
    members = given(ID=id, Name=name, Value=pack(data, "data", f"The request {name}"), Wait=milliseconds(wait))
    return Issued("ask", members, lambda _, answer: read_result(answer, returns, "answer", source="run"), numbers=3)


def cancel(id: str, reason: object = None) -> Awaitable[None]:
    """Cancels the run with this ID, even if it starts only later."""
    return Issued("cancel", given(ID=id, Value=encode_with_forms(reason, "reason")), _nothing)


@overload
def promise(returns: TypeForm[T]) -> Awaitable[Promise[T]]: ...
@overload
def promise(returns: Any = Any) -> Awaitable[Promise[Any]]: ...
def promise(returns: Any = Any) -> Any:
    """Makes a promise: `decision = await slct.promise(bool)`. Pass `decision.id` on, and then await `decision`."""
    return Issued("promise", {}, lambda op, id: Promise("result", op, returns=returns, id=id))


def resolve(promise: str, value: object = None) -> Awaitable[None]:
    """Resolves the promise that has this `id`."""
    return Issued("resolve", {"ID": promise, "Value": pack(value, "value", "The value of a promise")}, _nothing)


def reject(promise: str, error: BaseException | str) -> Awaitable[None]:
    """Rejects the promise that has this `id`, so that the workflow that awaits it gets a Failure."""
    written = write_error(Failure(error) if isinstance(error, str) else error)
    return Issued("resolve", {"ID": promise, "Error": written}, _nothing)


def make_channel(chan: str, buffer: int) -> Awaitable[None]:
    """Gives a channel a buffer for `buffer` values."""
    return Issued("make", {"Chan": chan, "Buffer": buffer}, _nothing)


def close_channel(chan: str, value: object = None) -> Awaitable[None]:
    """Closes a channel. Current and later receivers get the values in its buffer, and then `value`."""
    return Issued("close", {"Chan": chan, "Value": encode_with_forms(value, "value")}, _nothing)


def _nothing(op: str, value: Any) -> None:
    return None
