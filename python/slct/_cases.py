"""The cases of a select, and its outcome."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal

from ._decode import decode
from ._encode import encode
from ._errors import SlctError
from ._request import Duration, Namespace, given, instant, milliseconds, seconds


@dataclass(frozen=True)
class Case:
    """One thing that `select` can wait for. `recv`, `send`, `after`, `at` and `otherwise` make it."""

    op: Literal["recv", "send", "time", "default"]
    chan: str | None = None
    data: Any = None
    returns: Any = Any
    after: float | None = None
    at: int | None = None


@dataclass(frozen=True)
class Received:
    """If `ok` is false, the channel is closed and empty, and `value` is that of the close."""

    value: Any
    ok: bool


@dataclass(frozen=True)
class Selected:
    """`tag` is the keyword of the case that has won. `value` and `ok` are as in `Received`, or None and true."""

    tag: str
    value: Any
    ok: bool


def recv(chan: str | None, returns: Any = Any) -> Case:
    """Receives a value, and converts it to the type `returns`. Without a channel the case is never ready."""
    return Case("recv", chan, returns=returns)


def send(chan: str | None, value: object) -> Case:
    """Sends a value. The select raises `closed` if the channel is closed."""
    return Case("send", chan, encode(value, "value"))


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
    wire = given(
        Op=case.op,
        Chan=None if case.chan is None else namespace.whole(case.chan),
        After=None if case.after is None else milliseconds(case.after - elapsed),
        At=case.at,
    )
    return {**wire, "Data": case.data} if case.op == "send" else wire


def read_result(case: Case, wire: Mapping[str, Any]) -> Received:
    value, ok = wire.get("Data"), wire["Ok"]
    if case.op == "send" and not ok:
        raise SlctError("closed", f"Channel {case.chan} is closed")
    try:
        return Received(decode(value, case.returns, "value") if ok else value, ok)
    except SlctError as error:
        # The value has left its channel, so the caller must be able to get it.
        error.details["value"] = value
        raise
