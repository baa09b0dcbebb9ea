"""Decides where and when a request is sent next. It has no I/O and no clock.

After a 502, 503, 504 or no response, the next node is tried at once.
When all have failed, a pause follows. This is safe because all attempts have the same Request-Id.
"""

import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from email.utils import parsedate_to_datetime
from random import Random
from typing import Any

from .._errors import SlctError, refusal_of
from .._release import is_too_old, too_old_error
from .request import NodeResponse, Request

# All times are seconds. One leg of a wait is shorter than the limit of the service and of most proxies.
LEG_MAX = 40.0
ATTEMPT_MAX = 15.0
PAUSE_FIRST = 0.05
PAUSE_MAX = 2.0
RETRY_AFTER_MAX = 30.0

# 408 and 429 also come from gateways.
_RETRIED = frozenset({408, 429, 502, 503, 504})
_STANDARD_MEMBERS = frozenset({"type", "title", "status", "code", "detail", "instance"})


@dataclass(frozen=True)
class Attempt:
    endpoint: str
    # How long the node may hold the request, and how long the whole exchange may take.
    wait: float
    limit: float
    # This time counts from the first attempt.
    elapsed: float


@dataclass(frozen=True)
class Response:
    status: int
    # The names are in lower case.
    headers: Mapping[str, str]
    content: bytes


@dataclass(frozen=True)
class Failed:
    """An attempt after which another node may succeed."""

    error: SlctError
    retry_after: float = 0
    # The node will fail in the same way again. If all do, a pause is of no use.
    is_lasting: bool = False


@dataclass(frozen=True)
class Pause:
    """The time before the next attempt. Without an error, that is the next leg of a wait."""

    seconds: float
    error: SlctError | None = None


class Nodes:
    """The endpoints of a client, in the order in which a new request tries them."""

    def __init__(self, endpoints: Sequence[str]) -> None:
        self.in_order = tuple(endpoints)

    def prefer(self, endpoint: str) -> None:
        at = self.in_order.index(endpoint)
        self.in_order = self.in_order[at:] + self.in_order[:at]

    def leave(self, endpoint: str) -> None:
        """If requests fail together, only the first one changes the order, or this node would be first again."""
        if self.in_order[0] == endpoint:
            self.in_order = (*self.in_order[1:], endpoint)


class Failover:
    """The attempts of one request. Call `attempt` and `judge` in turns."""

    def __init__(self, request: Request, nodes: Nodes, retry_for: float, random: Random, now: float) -> None:
        self._request = request
        self._nodes = nodes
        self._retry_for = retry_for if request.retry_for is None else request.retry_for
        self._random = random
        self._began = now
        self._begin_leg(now)

    def attempt(self, now: float) -> Attempt:
        wait = max(0, self._leg_end - now)
        limit = min(wait + ATTEMPT_MAX, self._deadline - now) + self._request.transfer
        return Attempt(self._endpoint, wait, limit, now - self._began)

    def judge(self, outcome: Response | Failed, now: float) -> NodeResponse | Pause:
        """Gives the response, or the pause before the next attempt. Raises the error that ends the request."""
        if isinstance(outcome, Failed):
            self._nodes.leave(self._endpoint)
            return self._pause(outcome, now)
        if is_too_old(outcome.headers):
            self._nodes.leave(self._endpoint)
            raise too_old_error(self._endpoint, outcome.headers)
        read = read_response(self._endpoint, outcome, is_download=self._request.is_download)
        if isinstance(read, Failed):
            # The order stays: during an election all healthy nodes refuse, and the frozen leader would be left over.
            return self._pause(read, now)
        if self._failures:
            self._nodes.prefer(self._endpoint)
        if not isinstance(read, SlctError):
            return NodeResponse(outcome.status, read, now - self._began)
        if not _is_end_of_wait(read) or now >= self._began + self._request.wait:
            raise read
        # A node that is about to stop ends its waits early.
        pause = PAUSE_FIRST if now < self._leg_end else 0
        self._begin_leg(now)
        return Pause(pause)

    @property
    def _endpoint(self) -> str:
        return self._order[self._failures % len(self._order)]

    def _begin_leg(self, now: float) -> None:
        self._order = self._nodes.in_order
        self._leg_end = min(now + LEG_MAX, self._began + self._request.wait)
        self._deadline = min(self._leg_end + self._retry_for, self._began + self._request.limit)
        self._failures = 0
        self._lasting_failures = 0
        self._backoff = PAUSE_FIRST

    def _pause(self, failed: Failed, now: float) -> Pause:
        self._failures += 1
        self._lasting_failures = self._lasting_failures + 1 if failed.is_lasting else 0
        pause = 0.0
        if self._failures % len(self._order) == 0:
            pause = max(self._backoff * self._random.uniform(0.5, 1), failed.retry_after)
            self._backoff = min(2 * self._backoff, PAUSE_MAX)
        if self._lasting_failures == len(self._order) or now + pause >= self._deadline:
            raise failed.error
        return Pause(pause, failed.error)


def is_served(outcome: Response | Failed) -> bool:
    """Whether a node has responded with a success or a final refusal."""
    return isinstance(outcome, Response) and outcome.status not in _RETRIED


def _is_end_of_wait(error: SlctError) -> bool:
    """Nothing was ready, or a run has taken a request and has not replied. No other node would know more."""
    return error.code == "not_ready" or (error.code == "timeout" and error.details.get("reason") == "taken")


def read_response(endpoint: str, response: Response, *, is_download: bool = False) -> Any:
    """The body of a success, the SlctError of a final refusal, or Failed."""
    status, headers = response.status, response.headers
    if is_download and status == 200:
        return response.content
    error = SlctError("bad_answer", f"{endpoint} gave an answer of status {status} that is not the service's", status)
    try:
        body = json.loads(response.content)
    except ValueError:
        body = None
    if 200 <= status < 300 and isinstance(body, dict | list):
        return body
    if isinstance(body, dict) and body.get("type") == f"/problems/{body.get('code')}":
        details = {name: value for name, value in body.items() if name not in _STANDARD_MEMBERS}
        error = refusal_of(body["code"], str(body.get("detail") or body.get("title")), status, details)
        if status == 400 and "instance" not in body:
            # The node has not read as far as the path, so the request was damaged on its way.
            return Failed(SlctError("unreachable", f"{endpoint} could not read the request: {error.message}", status))
    return Failed(error, _retry_after(headers)) if status in _RETRIED and not _is_end_of_wait(error) else error


def _retry_after(headers: Mapping[str, str]) -> float:
    """The header has seconds or a date. The clocks may differ, so a date counts from that of the response."""
    text = headers.get("retry-after", "")
    with suppress(ValueError, TypeError, KeyError):
        if text.isdecimal():
            return min(int(text), RETRY_AFTER_MAX)
        until = parsedate_to_datetime(text) - parsedate_to_datetime(headers["date"])
        return min(until.total_seconds(), RETRY_AFTER_MAX)
    return 0
