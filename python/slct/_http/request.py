"""Requests and responses as plain data, and the names and times in them."""

import json
import math
import re
from collections.abc import Awaitable, Callable, Generator, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any, Literal, TypeAlias, TypeVar
from urllib.parse import quote

from .._errors import SlctError
from .._values.codecs import Codecs
from .._values.encode import encode

T = TypeVar("T")

Duration: TypeAlias = float | timedelta
"""A number is seconds."""


@dataclass(frozen=True)
class Request:
    method: Literal["GET", "PUT", "POST", "PATCH", "DELETE"]
    path: str
    query: Mapping[str, Any] = field(default_factory=dict)
    # JSON, or a function that makes it from the seconds since the first attempt.
    body: Mapping[str, Any] | Callable[[float], Mapping[str, Any]] | None = None
    headers: Mapping[str, str] = field(default_factory=dict)
    # How long the service may hold the request, in seconds. It is sent again after each `not_ready` within this time.
    wait: float = 0
    # It replaces the client's time for all attempts.
    retry_for: float | None = None
    # No attempt lasts beyond this many seconds. A change has no such limit, because its caller must learn the outcome.
    limit: float = math.inf
    # It is sent after this many seconds.
    delay: float = 0
    # It does not queue for a connection, because a lease depends on it.
    is_urgent: bool = False
    # An upload sends these bytes in place of `body`.
    content: bytes | None = field(default=None, repr=False)
    # The body of its response is bytes, and not JSON.
    is_download: bool = False
    # Each attempt gets this many extra seconds for the size of an upload or a download.
    transfer: float = 0
    # The positions of its cases that receive, by their channels.
    receives: Mapping[str, int] = field(default_factory=dict)


@dataclass(frozen=True)
class NodeResponse:
    status: int
    body: Any
    # This many seconds have passed since the first attempt.
    elapsed: float


Call: TypeAlias = Generator[Request, NodeResponse, T]
"""A call without its I/O. It yields requests, and is sent their responses. A refusal is raised at the yield."""


def resume(call: Call[T], response: NodeResponse | SlctError | None) -> Request:
    """The next request of a call, or with None its first one. Raises StopIteration with its result."""
    if isinstance(response, SlctError):
        return call.throw(response)
    return next(call) if response is None else call.send(response)


async def drive(call: Call[T], send: Callable[[Request], Awaitable[NodeResponse]]) -> T:
    """Makes the requests of a call with `send`, and returns its result."""
    response: NodeResponse | SlctError | None = None
    while True:
        try:
            request = resume(call, response)
        except StopIteration as end:
            return end.value  # type: ignore[no-any-return]
        try:
            response = await send(request)
        except SlctError as error:
            response = error


@dataclass(frozen=True)
class Namespace:
    """The run `order/17` of the namespace `shop` is `shop:order/17` in the service, and so it is with channels."""

    prefix: str
    # These are the codecs of the client. Each call needs them together with the prefix.
    codecs: Codecs = field(default_factory=Codecs, kw_only=True, compare=False)

    def whole(self, name: str) -> str:
        if not isinstance(name, str) or not name:
            raise SlctError("bad_id", f"A name must be text that is not empty: {name!r}")
        return self.prefix + str(encode(name, "a name"))

    def local(self, name: str) -> str:
        return name.removeprefix(self.prefix)

    def path(self, route: str, name: str, action: str = "") -> str:
        part = quote(self.whole(name), safe="")
        # httpx would resolve these as in a file system.
        part = part.replace(".", "%2E") if part in (".", "..") else part
        return f"/{route}/{part}/{action}".rstrip("/")


def check_type(name: str, what: str) -> None:
    if not isinstance(name, str) or not re.fullmatch(r"[A-Za-z0-9_.-]+", name):
        raise SlctError(
            "bad_id", f"The name of a {what} has only letters, digits, dots, dashes and underscores: {name!r}"
        )


def given(**members: Any) -> dict[str, Any]:
    """The members that are not None."""
    return {name: value for name, value in members.items() if value is not None}


def once(request_id: str | None) -> dict[str, str]:
    """The header with a caller's own ID of a change."""
    if request_id is not None and not re.fullmatch("[!-~]{1,128}", request_id):
        raise SlctError("bad_request", "A request_id has 1 to 128 ASCII characters, without spaces")
    return given(**{"request-id": request_id})


def seconds(duration: Duration | None) -> float:
    """None is for ever, and a duration below zero is over."""
    if duration is None:
        return math.inf
    value = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if isinstance(value, bool) or not isinstance(value, int | float) or math.isnan(value):
        raise SlctError("bad_request", f"A duration is a number of seconds or a timedelta: {duration!r}")
    return max(0, value)


def milliseconds(duration: Duration | None) -> int | None:
    """Rounds up, so that no timer fires early. None is for ever."""
    value = seconds(duration)
    return None if value == math.inf else math.ceil(round(value * 1000, 3))


def instant(moment: datetime | None) -> int | None:
    """Unix milliseconds."""
    if moment is None:
        return None
    if not isinstance(moment, datetime) or moment.utcoffset() is None:
        raise SlctError("bad_request", f"A time is a datetime with a time zone: {moment!r}")
    return math.ceil(round(moment.timestamp() * 1000, 3))


def to_bytes(body: Mapping[str, Any]) -> bytes:
    try:
        return json.dumps(body, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode()
    except (TypeError, ValueError) as error:
        raise SlctError("bad_request", f"The request cannot be sent: {error}") from None
