"""The cases of a select, and its outcome."""

import math
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal

from ._decode import decode
from ._encode import encode
from ._errors import SlctError
from ._request import Duration, Namespace, given, instant, milliseconds, seconds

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
    """What a take has got, at all its limits. Give it to `client.free`."""

    name: str


@dataclass(frozen=True)
class Case:
    """One thing that `select` can wait for. `recv`, `send`, `take`, `after`, `at` and `otherwise` make it."""

    op: Literal["recv", "send", "time", "default", "take"]
    chan: str | None = None
    data: Any = None
    returns: Any = Any
    after: float | None = None
    at: int | None = None
    needs: tuple[Need, ...] = ()
    lease: float = 0


@dataclass(frozen=True)
class Received:
    """If `ok` is false, the channel is closed and empty, and `value` is that of the close."""

    value: Any
    ok: bool


@dataclass(frozen=True)
class Selected:
    """`tag` is the keyword of the case that has won. `value` and `ok` are as in `Received`, or None and true.

    The `value` of a take is its `Place`.
    """

    tag: str
    value: Any
    ok: bool


def recv(chan: str | None, returns: Any = Any) -> Case:
    """Receives a value, and converts it to the type `returns`. Without a channel the case is never ready."""
    return Case("recv", chan, returns=returns)


def send(chan: str | None, value: object) -> Case:
    """Sends a value. The select raises `closed` if the channel is closed."""
    return Case("send", chan, encode(value, "value"))


def take(*needs: str | Need, lease: Duration = 600) -> Case:
    """Gets a place at each of 1 to 16 limits, all or none. A string names a limit. It needs cluster version 3.

    The place is freed after `lease`, in case the program dies: from a second to an hour.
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


def after(duration: Duration) -> Case:
    """Fires so many seconds after the select has begun."""
    return recv(None) if milliseconds(duration) is None else Case("time", after=seconds(duration))


def at(moment: datetime) -> Case:
    """Fires at this time, by the clock of the cluster."""
    return Case("time", at=instant(moment))


def otherwise() -> Case:
    """Wins if no other case is ready at once."""
    return Case("default")


def write_case(case: Case, namespace: Namespace, elapsed: float) -> dict[str, Any]:
    """A timer is shortened by `elapsed`, so that a repeated request does not start it again."""
    if case.op == "take":
        return {"Op": "take", "Needs": [_write_need(need, namespace) for need in case.needs], "Revocable": True}
    wire = given(
        Op=case.op,
        Chan=None if case.chan is None else namespace.whole(case.chan),
        After=None if case.after is None else milliseconds(case.after - elapsed),
        At=case.at,
    )
    return {**wire, "Data": case.data} if case.op == "send" else wire


def _write_need(need: Need, namespace: Namespace) -> dict[str, Any]:
    return given(
        Limit=namespace.whole(need.limit),
        Key=None if need.key is None else str(need.key),
        Weight=None if need.weight is None else max(1, math.ceil(need.weight)),
    )


def read_result(case: Case, wire: Mapping[str, Any]) -> Received:
    value, ok = wire.get("Data"), wire["Ok"]
    if case.op == "take":
        return Received(Place(PLACE_PREFIX + wire["Select"]), ok)
    if case.op == "send" and not ok:
        raise SlctError("closed", f"Channel {case.chan} is closed")
    try:
        return Received(decode(value, case.returns, "value") if ok else value, ok)
    except SlctError as error:
        # The value has left its channel, so the caller must be able to get it.
        error.details["value"] = value
        raise
