"""Limits, and the selects that take places at them, without their I/O.

Only a state can hold a place, so such a select makes one, and keeps its lock. If the program dies, the lease runs out
and the state is paused. The service then frees the place, because no commit of that state has confirmed it.
"""

import uuid
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from .._errors import SlctError
from .._http.request import Call, Duration, Namespace, Request, given, seconds
from .cases import PLACE_PREFIX, Case, Place

HOLDER_PREFIX = "slct.holder/"
# While a take waits: the lease of its state, and how often that is extended, in seconds.
WAITING_LEASE = 60
EXTEND_EVERY = 20
# A client tries for this time to delete the state of a select that has got no place. After that, the state stays until
# its lease ends.
CLEAN_UP_MAX = 2


def put_limit(
    namespace: Namespace,
    name: str,
    count: int | None,
    *,
    per: Duration | None = None,
    keys: Mapping[str, int | None] | None = None,
) -> Call[None]:
    """Creates a limit for takes, or changes it at once. It allows `count` at a time, or `count` in each period `per`.

    A `count` of None means no limit, and with 0 no take passes. `keys` gives single keys a count of their own, and
    replaces the earlier `keys`. Raises `exists` if a state with this ID is not a limit.
    """
    path = namespace.path("state", name)
    own = {key: {"Count": value} for key, value in (keys or {}).items()}
    limit = {"Count": count, "Keys": own, **given(Period=None if per is None else seconds(per))}
    if (yield from _unless("lock_error", Request("PUT", path, body={"Limit": limit}))):
        return
    state = (yield Request("GET", path)).body
    if "Limit" not in state:
        raise SlctError("exists", f"The state {name} exists, and is no limit")
    yield Request("PATCH", path, body={"Force": True, "If": {"Life": state.get("Life", 0)}, "Limit": limit})


def free(namespace: Namespace, place: Place) -> Call[None]:
    """Releases the place of a take. A rate still counts it for one period. A second call has no effect."""
    if not isinstance(place, Place):
        raise SlctError("bad_request", "free needs the place that a take has got. A select has it as its value")
    path = namespace.path("state", HOLDER_PREFIX + place.name.removeprefix(PLACE_PREFIX))
    yield from _unless("not_found", Request("DELETE", path, {"force": "true"}))


def select_as_holder(namespace: Namespace, cases: Sequence[Case], select: Mapping[str, Any]) -> Call[Any]:
    """Returns the result of `select`, which is the wire form of `cases`."""
    id = uuid.uuid4().hex
    path = namespace.path("state", HOLDER_PREFIX + id)
    first = {"AttemptsMax": 1, "Selects": [{"ID": "lease", "Cases": [{"Op": "default"}]}]}
    lock = (yield Request("PUT", path, {"lease": WAITING_LEASE}, first, wait=EXTEND_EVERY)).body.get("Lock")
    try:
        yield Request("PATCH", path, body={"Lock": lock, "Hold": True, "Add": [{"ID": id, **select}]})
        result = yield from _result(path, id, lock)
        if (winner := cases[result["Case"]]).op == "take":
            yield Request("PATCH", path, body={"Lock": lock, "Hold": True, "Spend": [id]})
            yield Request("POST", f"{path}/lock", body={"Lock": lock, "For": winner.lease})
            return result
    except SlctError:
        yield from _clean_up(path)
        raise
    yield from _clean_up(path)
    return result


def _result(path: str, select: str, lock: str) -> Call[Any]:
    version = 0
    while True:
        state = (yield Request("GET", path, {"after": version}, wait=EXTEND_EVERY)).body
        for result in state["Results"]:
            if result["Select"] == select:
                return result
        if state["Version"] == version:
            yield Request("POST", f"{path}/lock", body={"Lock": lock, "For": WAITING_LEASE}, is_urgent=True)
        version = state["Version"]


def _clean_up(path: str) -> Call[None]:
    with suppress(SlctError):
        yield Request("DELETE", path, {"force": "true"}, retry_for=CLEAN_UP_MAX)


def _unless(code: str, request: Request) -> Call[bool]:
    """Returns false if the request is refused with this code."""
    try:
        yield request
    except SlctError as error:
        if error.code != code:
            raise
        return False
    return True
