"""The cases of a select, and its outcome."""

import math
from collections.abc import Generator, Mapping, Sequence
from dataclasses import InitVar, dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING, Any, Generic, Literal, NamedTuple, TypeAlias, TypeVar, overload

from .._errors import Failure, SlctError
from .._http.request import Duration, Namespace, given, instant, milliseconds, seconds
from .._values.codecs import Codecs
from .._values.decode import decode, shown
from .._values.encode import SPARSE, encode_with_forms
from .._values.forms import is_encoded_for_channel, revive
from .._values.hints import TypeForm
from .._workflows.replay.execution import branch_for, current, must_be_awaited

if TYPE_CHECKING:
    import typing_extensions

    Value = typing_extensions.TypeVar("Value", covariant=True, default=Any)
else:
    Value = TypeVar("Value", covariant=True)
T = TypeVar("T")

PLACE_PREFIX = "take."
LEASE_MIN = 1
LEASE_MAX = 3600


@dataclass(frozen=True)
class Need:
    """What a take needs of one limit. Each `key` has its own count. `weight` is rounded up, and is at least 1."""

    limit: str
    key: str | int | None = None
    weight: float | None = None


@dataclass(frozen=True)
class Place:
    """The place that a take holds at its limits. Give it to `client.free`, or in a workflow to `slct.free`."""

    name: str


class Selectable(Generic[Value]):
    """A case, with the type that `value` has after its select.

    That type always includes None. mypy joins several unions to one union, but two classes to `object`.
    """


@dataclass(frozen=True)
class Case(Selectable[Value | None], Generic[Value]):
    """One thing that `select` can wait for, such as the result of `recv` or `after`. A workflow can await it alone."""

    op: Literal["recv", "send", "time", "default", "take", "inbox", "request", "result", "result_of", "idle"]
    # The name of a channel, a signal, a request, an operation or a run.
    chan: str | None = None
    data: Any = None
    returns: Any = Any
    after: float | None = None
    at: int | None = None
    needs: tuple[Need, ...] = ()
    lease: float = 0
    has_receipt: bool = False

    def __hash__(self) -> int:
        """`asyncio.gather` would take two equal cases for one wait."""
        return object.__hash__(self)

    def __await__(self) -> Generator[Any, None, Value]:
        execution = branch_for("Awaiting a case").execution
        value: Value = yield from execution.wait_for_case(self).__await__()
        return value


Cases: TypeAlias = Selectable[T] | Sequence[Selectable[T] | None] | None
"""What a keyword of a select takes."""


class NamedCase(NamedTuple):
    tag: str
    # The position in the list that the keyword has, if it has one.
    position: int | None
    case: Case[Any]


@dataclass(frozen=True)
class Received:
    """The result of a receive. If `ok` is false, the channel is closed and empty, and `value` is that of the close."""

    value: Any
    ok: bool


@dataclass(frozen=True, eq=False, repr=False)
class Selected(Generic[Value]):
    """The result of a select. `tag` is the keyword of the case that has fired.

    After a receive, `value` and `ok` are as in `Received`. The `value` of a take is its `Place`. After a failed call,
    child or promise, `ok` is false and `value` is the Failure. `index` is the position in a list of cases.

    A signal or a request has `headers`, and its verified sender in `by`: see docs/sdk/waiting.md#who-has-sent-it. After
    a receive in a workflow, `sender` is the ID of the sending run, or None for a client.
    """

    tag: str
    value: Value
    ok: bool
    headers: Mapping[str, str] = field(default_factory=dict)
    index: int | None = None
    sender: str | None = None
    by: str | None = None
    if not TYPE_CHECKING:
        # They are arguments but no fields, because programs unpack `astuple` of a client's select into three names.
        headers: InitVar[Mapping[str, str] | None] = None
        index: InitVar[int | None] = None
        sender: InitVar[str | None] = None
        by: InitVar[str | None] = None

        def __post_init__(self, *arguments: Any) -> None:
            # A subclass that has the fields passes no arguments.
            if arguments:
                headers, index, sender, by = arguments
                vars(self).update(headers=headers or {}, index=index, sender=sender, by=by)

    @property
    def error(self) -> Failure | None:
        """The Failure of the call, the child or the promise that has fired, or None."""
        return self.value if not self.ok and isinstance(self.value, Failure) else None

    @property
    def receiver(self) -> Case[str | None]:
        """After a send with `receipt=True`: the ID of the run that has the value for good, or None for a client.

        Raises the Failure `unread` if that run ends first. See docs/sdk/waiting.md#senders-and-receipts.
        """
        receipt: Case[str | None] | None = vars(self).get("__receipt")
        if receipt is None:
            raise AttributeError(
                "Only the result of a send with receipt=True has a receiver, within its loop iteration"
            )
        return receipt

    # The generated methods would tell this class from its subclass.
    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Selected):
            return NotImplemented
        return (self.tag, self.value, self.ok, self.index) == (other.tag, other.value, other.ok, other.index)

    def __hash__(self) -> int:
        return hash((self.tag, self.value, self.ok))

    def __repr__(self) -> str:
        index = "" if self.index is None else f", index={self.index}"
        return f"Selected(tag={self.tag!r}, value={self.value!r}, ok={self.ok!r}{index})"


@dataclass(frozen=True, eq=False, repr=False)
class SelectedInWorkflow(Selected):
    """It has all its data in fields, so that stays in the result of a workflow or in the state of a loop."""

    headers: Mapping[str, str] = field(default_factory=dict)
    index: int | None = field(default=None, metadata=SPARSE)
    sender: str | None = field(default=None, metadata=SPARSE)
    by: str | None = field(default=None, metadata=SPARSE)


@overload
def recv(chan: str | None, returns: TypeForm[T]) -> Case[T]: ...
@overload
def recv(chan: str | None, returns: Any = Any) -> Case[Any]: ...
def recv(chan: str | None, returns: Any = Any) -> Case[Any]:
    """Receives a value, and converts it to the type `returns`. Without a channel the case is never ready."""
    return Case("recv", chan, returns=returns)


@overload
def send(chan: str | None, value: object, *, receipt: Literal[True]) -> Case[Selected]: ...
@overload
def send(chan: str | None, value: object, *, receipt: Literal[False] = False) -> Case[None]: ...
def send(chan: str | None, value: object, *, receipt: bool = False) -> Case[Any]:
    """Sends a value. The select raises `closed` if the channel is closed.

    A workflow can give `receipt` to learn who has got the value. The result of the send then has `receiver`.
    """
    case: Case[Any] = Case("send", chan, encode_with_forms(value, "value"), has_receipt=receipt)
    if (branch := current.get()) is not None and chan is not None:
        branch.execution.calls.add_send(case, branch, branch.here())
    return must_be_awaited(case, "slct.send")


def take(*needs: str | Need, lease: Duration = 600) -> Case[Place]:
    """Gets a place at each of 1 to 16 limits, all or none. A string names a limit.

    The place is freed after `lease`, in case the program dies: from a second to an hour. A workflow needs no lease.
    """
    whole = tuple(need if isinstance(need, Need) else Need(need) for need in needs)
    if not whole:
        raise SlctError("bad_request", "take needs at least one limit")
    if not LEASE_MIN <= seconds(lease) <= LEASE_MAX:
        raise SlctError("bad_request", f"The lease of a take is from {LEASE_MIN} to {LEASE_MAX} seconds: {lease!r}")
    for weight in (need.weight for need in whole if need.weight is not None):
        if not isinstance(weight, int | float) or not 0 <= weight < math.inf:
            raise SlctError("bad_request", f"A weight is a number from 0 on: {weight!r}")
    return Case("take", needs=whole, lease=seconds(lease))


def after(duration: Duration) -> Case[None]:
    """Fires when `duration` has passed since the select began."""
    case: Case[None] = recv(None) if milliseconds(duration) is None else Case("time", after=seconds(duration))
    return must_be_awaited(case, "slct.after")


def at(moment: datetime) -> Case[None]:
    """Fires at this time, by the clock of the cluster."""
    return must_be_awaited(Case("time", at=instant(moment)), "slct.at")


def otherwise() -> Case[None]:
    """Wins if no other case is ready at once."""
    return Case("default")


def named_cases(cases: Mapping[str, Cases[Any]]) -> list[NamedCase]:
    """The cases that are not None, in their order. The caller checks that they are cases."""
    named: list[NamedCase] = []
    for tag, one in cases.items():
        listed: Any = enumerate(one) if isinstance(one, list | tuple) else [(None, one)]
        named += (NamedCase(tag, position, case) for position, case in listed if case is not None)
    return named


def no_case_text(cases: Mapping[str, Cases[Any]]) -> str:
    if cases:
        return f"All cases of the select are left out ({', '.join(cases)}), so it would wait for ever"
    return "select takes cases as keywords: select(job=recv('jobs'), late=after(10))"


def write_case(case: Case, namespace: Namespace, elapsed: float) -> dict[str, Any]:
    """A timer is shortened by `elapsed`, so that a repeated request does not start it again."""
    if case.op in ("inbox", "request", "result", "result_of", "idle"):
        raise SlctError("bad_request", f"Only the select of a workflow can wait for the case `{case.op}`")
    if case.has_receipt:
        raise SlctError("bad_request", "Only the send of a workflow can have a receipt")
    if case.op == "take":
        return {"Op": "take", "Needs": [write_need(need, namespace) for need in case.needs], "Revocable": True}
    wire = given(
        Op=case.op,
        Chan=None if case.chan is None else namespace.whole(case.chan),
        After=None if case.after is None else milliseconds(case.after - elapsed),
        At=case.at,
    )
    return {**wire, "Data": namespace.codecs.encode_for_channel(case.data)} if case.op == "send" else wire


def write_need(need: Need, namespace: Namespace) -> dict[str, Any]:
    return given(
        Limit=namespace.whole(need.limit),
        Key=None if need.key is None else str(need.key),
        Weight=None if need.weight is None else max(1, math.ceil(need.weight)),
    )


def read_result(codecs: Codecs, case: Case, wire: Mapping[str, Any]) -> Received:
    value, ok = wire.get("Data"), wire["Ok"]
    if case.op == "take":
        return Received(Place(PLACE_PREFIX + wire["Select"]), ok)
    if case.op == "send" and not ok:
        raise SlctError("closed", f"Channel {case.chan} is closed")
    try:
        if codecs or is_encoded_for_channel(value):
            value = codecs.decode(value)
        return Received(decode(revive(value), case.returns, "value") if ok else shown(value), ok)
    except SlctError as error:
        # The value has left its channel, so the caller must be able to get it.
        error.details["value"] = shown(value)
        raise
