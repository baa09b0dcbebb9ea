"""The calls that repair one run, or change all that pass a filter, without their I/O."""

import inspect
import logging
import re
import time
import uuid
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Literal

from .._errors import Failure, SlctError, describe, main_error, refusal_of
from .._http.request import Call, Namespace, Request, given, once
from .._values.encode import encode, encode_with_forms
from .._values.large import Sending, pack
from .queries import log_warnings, namespace_name
from .responses import ChangedRuns, RetryPlan, StatusFilter, Total, read
from .runs import Caller, Started

log = logging.getLogger("slct")

# One request changes at most this many runs, because each takes a write of its own.
CHANGED_MAX = 100
# With a rate, one request changes the runs of this many seconds, and at least one.
BURST = 0.2

_RATE = re.compile(r"\s*([1-9][0-9]*)\s*/\s*([0-9]+(?:\.[0-9]+)?)?\s*([a-z]+)\s*")
_UNITS = {
    name: seconds
    for names, seconds in {
        "ms": 0.001,
        "s sec second": 1,
        "m min minute": 60,
        "h hour": 3600,
        "d day": 86400,
        "w week": 7 * 86400,
    }.items()
    for name in names.split()
}


def retry(
    caller: Caller,
    id: str,
    *,
    from_: str | None = None,
    now: bool = False,
    drop_signals: bool = False,
    force: bool = False,
    accept: Sequence[str] = (),
    reason: str | None = None,
    dry_run: bool = False,
    if_plan: str | None = None,
    request_id: str | None = None,
) -> Call[RetryPlan]:
    """Continues a failed run at its failure, or at `from_`: an `op` or the name of a step. Raises `not_failed`.

    With `now`, steps in backoff try at once, also in awaited children. `drop_signals` discards the signals that the
    repeated part has read. See docs/sdk/failed-runs.md for `force`, `accept`, `dry_run` and `if_plan`.
    """
    body = given(From=from_, Reason=reason, DryRun=dry_run, IfPlan=if_plan) | _flags(
        Now=now, DropSignals=drop_signals, Force=force
    )
    with caller.intercept("retry", id, from_):
        return (yield from _repair(caller, id, "retry", body | _accepted(accept), request_id))


def resume(
    namespace: Namespace,
    id: str,
    *,
    force: bool = False,
    accept: Sequence[str] = (),
    reason: str | None = None,
    dry_run: bool = False,
    if_plan: str | None = None,
    request_id: str | None = None,
) -> Call[RetryPlan]:
    """Continues a paused run. `resumed` is false if it was not paused. Raises `ended`.

    See docs/sdk/failed-runs.md#resume-after-a-bug.
    """
    body = given(Reason=reason, DryRun=dry_run, IfPlan=if_plan) | _flags(Force=force) | _accepted(accept)
    return (yield from _repair(namespace, id, "resume", body, request_id))


def settle(
    namespace: Namespace,
    id: str,
    step: str,
    *,
    value: object = ...,
    error: str | Exception | None = None,
    force: bool = False,
    accept: Sequence[str] = (),
    reason: str | None = None,
    dry_run: bool = False,
    if_plan: str | None = None,
    request_id: str | None = None,
) -> Call[RetryPlan]:
    """Makes a running, retrying or failed step return `value`, or raise `error`. `step` is its name or its `op`."""
    if (value is ...) == (error is None):
        raise TypeError("settle takes either value or error")
    sending = Sending(namespace)
    if error is None:
        outcome = {"Value": (yield from sending.write(pack(value, "value", f"The value of step {step}")))}
    else:
        outcome = {"Error": namespace.codecs.encode_error(_error_body(error))}
    body = (
        outcome
        | given(Step=step, Reason=reason, DryRun=dry_run, IfPlan=if_plan)
        | _flags(Force=force)
        | _accepted(accept)
    )
    return (yield from _repair(namespace, id, "settle", body, request_id, sending))


def _error_body(error: str | Exception) -> dict[str, Any]:
    if isinstance(error, str):
        return {"Message": error}
    code, message = describe(error)
    main = main_error(error)
    details = encode_with_forms(main.details, "details") if isinstance(main, Failure) else None
    return given(Message=message, Code=code, Details=details)


def reset(
    namespace: Namespace,
    id: str,
    from_: str | None = None,
    *,
    version: str | int | None = None,
    drop_signals: bool = False,
    force: bool = False,
    reason: str | None = None,
    dry_run: bool = False,
    if_plan: str | None = None,
    request_id: str | None = None,
) -> Call[RetryPlan]:
    """Sends a run of any status back to `from_`: the name of a step, an `op`, or `start`.

    Nothing is compensated, and the steps get new idempotency keys. A run that has not begun needs only `version`.
    """
    code_version = None if version is None else str(version)
    body = given(
        From=from_, CodeVersion=code_version, DropSignals=drop_signals, Reason=reason, DryRun=dry_run, IfPlan=if_plan
    )
    return (yield from _repair(namespace, id, "reset", body | _flags(Force=force), request_id))


def fork(
    namespace: Namespace,
    id: str,
    key: str | None,
    from_: str | None,
    version: str | int | None,
    force: bool,
    if_plan: str | None,
) -> Call[Started]:
    body = _fork_body(namespace, id, key, from_, version, force) | given(IfPlan=if_plan)
    response = yield Request("POST", namespace.path("run", id, "fork"), body=body)
    for warning in response.body.get("Warnings", []):
        log.warning("%s", warning)
    return Started(namespace.local(response.body["ID"]), response.status == 201)


def preview_fork(
    namespace: Namespace, id: str, key: str | None, from_: str | None, version: str | int | None, force: bool
) -> Call[RetryPlan]:
    body = _fork_body(namespace, id, key, from_, version, force)
    response = yield Request("POST", namespace.path("run", id, "fork") + "/preview", body=body)
    return read(RetryPlan, response.body, namespace)


def _fork_body(
    namespace: Namespace, id: str, key: str | None, from_: str | None, version: str | int | None, force: bool
) -> dict[str, Any]:
    return given(
        ID=None if key is None else namespace.whole(f"{id.partition('/')[0]}/{key}"),
        From=from_,
        CodeVersion=None if version is None else str(version),
    ) | _flags(Force=force)


def _flags(**flags: bool) -> dict[str, bool]:
    """Returns only the flags that are set, because a node refuses a field that it does not know."""
    return {name: flag for name, flag in flags.items() if flag}


def _accepted(names: Sequence[str]) -> dict[str, list[str]]:
    if isinstance(names, str):
        raise TypeError(f"accept takes a list of names, such as [{names!r}]")
    return {"Accept": list(names)} if names else {}


def _repair(
    namespace: Namespace,
    id: str,
    verb: str,
    body: Mapping[str, Any],
    request_id: str | None,
    sending: Sending | None = None,
) -> Call[RetryPlan]:
    request = Request("POST", namespace.path("run", id, verb), body=body, headers=once(request_id))
    response = yield from (sending or Sending(namespace)).send(request)
    return read(RetryPlan, response.body, namespace)


def change_runs(
    namespace: Namespace,
    verb: Literal["cancel", "terminate", "retry", "resume", "tell"],
    *,
    type: str | None = None,
    prefix: str | None = None,
    status: StatusFilter | None = None,
    labels: Mapping[str, str] | None = None,
    version: int | str | None = None,
    where: str | None = None,
    inbox: str | None = None,
    data: object = None,
    headers: Mapping[str, str] | None = None,
    from_: str | None = None,
    now: bool = False,
    drop_signals: bool = False,
    accept: Sequence[str] = (),
    reason: str | None = None,
    dry_run: bool = False,
    if_plan: str | None = None,
    request_id: str | None = None,
    rate: str | None = None,
    on_progress: Callable[[ChangedRuns], object] | None = None,
    cursor: str | None = None,
) -> Call[ChangedRuns]:
    """Applies `verb` to all runs that match the filter, which needs `type` or `prefix`.

    `inbox`, `data` and `headers` are for `tell`, and `from_`, `now` and `drop_signals` are for `retry`. `on_progress`
    is a plain function, which gets each page of at most 100 runs.

    The call is not atomic, so repeat an interrupted one with the same `request_id`. Raises `plan_changed` if `if_plan`
    no longer holds. See docs/sdk/failed-runs.md#many-runs.
    """
    if verb not in ("cancel", "terminate", "retry", "resume", "tell"):
        raise SlctError("bad_request", f"change_runs can cancel, terminate, retry, resume or tell, not {verb!r}")
    if labels is not None and not labels:
        raise SlctError("bad_request", "labels is empty, so it would match every run. Leave it out if you mean that")
    if cursor is not None and request_id is None:
        raise SlctError("bad_request", "cursor needs the request_id of the interrupted call, or runs may change twice")
    if inspect.iscoroutinefunction(on_progress):
        raise TypeError("on_progress must be a plain function, because nothing awaits it")
    per_run = _seconds_per_run(rate)
    sending = Sending(namespace, type)
    signal = pack(data, "data", f"The signal {inbox}")
    body = given(
        Type=None if type is None else namespace.whole(type),
        Prefix=None if prefix is None else namespace.whole(prefix),
        Status=status,
        Labels=encode(labels, "labels"),
        CodeVersion=None if version is None else str(version),
        Where=where,
        Namespace=None if where is None else namespace_name(namespace),
        Inbox=inbox,
        Data=(yield from sending.write(signal)) if verb == "tell" or data is not None else None,
        Headers=namespace.codecs.encode_headers(encode(headers, "headers")),
        From=from_,
        Reason=namespace.codecs.encode_text(reason) if verb == "terminate" else reason,
        IfPlan=if_plan,
    )
    body |= _flags(Now=now, DropSignals=drop_signals) | _accepted(accept)
    same_id = once(uuid.uuid4().hex if request_id is None else request_id)

    def pages(is_dry_run: bool, report: Callable[[ChangedRuns], object] | None = None) -> Call[list[Any]]:
        found: list[Any] = []
        pace, due = 0 if is_dry_run else per_run, time.monotonic()
        limit = min(CHANGED_MAX, max(1, int(BURST / pace))) if pace else CHANGED_MAX
        while not found or found[-1]["Cursor"]:
            page = given(DryRun=is_dry_run, Cursor=found[-1]["Cursor"] if found else cursor, Limit=limit)
            # Time that an outage has cost is not made up for.
            now = time.monotonic()
            request = Request("POST", f"/run/{verb}", body=body | page, headers=same_id, delay=max(0, due - now))
            found.append((yield from sending.send(request)).body)
            due = max(due, now) + len(found[-1]["Changed"]) * pace
            if report is not None:
                report(_joined(found[-1:], namespace))
        return found

    # A node compares only one page with the plan, so all pages are compared before the first one is changed.
    if if_plan is not None and not dry_run:
        yield from pages(True)
    changed = yield from pages(dry_run, on_progress)
    log_warnings(changed)
    return _joined(changed, namespace)


def _seconds_per_run(rate: str | None) -> float:
    if rate is None:
        return 0
    match = _RATE.fullmatch(rate) if isinstance(rate, str) else None
    period = float(match[2] or 1) * _UNITS.get(match[3], _UNITS.get(match[3].removesuffix("s"), 0)) if match else 0
    if not match or period == 0:
        raise SlctError("bad_request", f'not a rate, such as "50/s" or "100/15m": {rate!r}')
    return period / int(match[1])


def _joined(pages: Sequence[Any], namespace: Namespace) -> ChangedRuns:
    counts: Counter[Total] = Counter()
    for total in (read(Total, one, namespace) for page in pages for one in page.get("Totals", ())):
        counts[replace(total, count=0)] += total.count
    errors = {namespace.local(one["ID"]): one["Error"] for page in pages for one in page["Refused"]}
    return ChangedRuns(
        dry_run=pages[0]["DryRun"],
        changed=[namespace.local(id) for page in pages for id in page["Changed"]],
        refused={id: refusal_of(error["Code"], error["Message"]) for id, error in errors.items()},
        totals=[replace(total, count=count) for total, count in counts.items()],
        complete=all(page.get("Complete", True) for page in pages),
        plan="".join(page["Plan"] for page in pages) if "Plan" in pages[0] else None,
        cursor=pages[-1]["Cursor"],
    )
