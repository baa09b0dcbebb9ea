"""The calls about schedules, without their I/O. They are the methods of both clients.

A schedule is a keyed object of the TypeScript SDK, which the host of a worker runs. Each change is a message to it, and
a message is a run whose result is the reply.
"""

import re
import uuid
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any, Literal

from .._errors import Failure, SlctError
from .._http.request import Call, Duration, Namespace, Request, check_type, given, instant, seconds
from .._interceptors import written_headers
from .._values.encode import encode
from .._workflows.definitions import Schedule, Target
from . import runs as _runs
from .runs import Caller

RESPONSE_SECONDS = 30
EVERY_MIN = 1
# The limits of the service. It would refuse each run, long after the schedule was set.
ID_BYTES_MAX = 180
LABELS_MAX = 16
LABEL_NAME_BYTES_MAX = 64
LABEL_VALUE_BYTES_MAX = 256

_PREFIX = "slct.schedule/"
_MESSAGES = "slct.schedule.message"
# Every worker takes this version of a message.
_MESSAGE_VERSION = 1
_QUEUED = "slct.schedule.queued"
# The key of a scheduled run is the name of its schedule and an ending. This is the longest ending.
_KEY_ENDING = "-2026-12-24T01:00:00.000Z-01234567"
_ENDED = ("done", "failed")
_CHOICES = {"overlap": ("skip", "queue", "cancel", "allow"), "missed": ("one", "all", "none")}


@dataclass(frozen=True)
class ScheduleInfo:
    """A stored schedule. The fields up to `labels` are those of `Schedule`.

    `every` is a string such as `1h` if a TypeScript program has given one. `next` is the next time, or None during a
    pause. `last` is the ID of the last run. `skipped_runs` counts the runs that `overlap` has left out, and
    `missed_runs` those for which no worker was there.
    """

    name: str
    workflow: str
    every: timedelta | str | None = None
    cron: str | None = None
    time_zone: str | None = None
    overlap: Literal["skip", "queue", "cancel", "allow"] = "skip"
    missed: Literal["one", "all", "none"] = "one"
    labels: Mapping[str, str] = field(default_factory=dict)
    paused: bool = False
    next: datetime | None = None
    last: str | None = None
    skipped_runs: int = 0
    last_skipped: datetime | None = None
    missed_runs: int = 0
    last_missed: datetime | None = None


def set_schedule(caller: Caller, schedule: Schedule, *, timeout: Duration | None = RESPONSE_SECONDS) -> Call[None]:
    """Creates or changes a schedule. It has no effect if the schedule is unchanged, and does not end a pause.

    Each change of a schedule raises `not_ready` if no worker responds within `timeout`, and still takes effect later.

    Several waiting changes of a schedule can take effect in any order. A schedule with a function starts that version
    of the workflow, and a schedule with a name starts the newest one.
    """
    if not isinstance(schedule, Schedule):
        raise TypeError(f"set_schedule takes a slct.Schedule: {schedule!r}")
    yield from _ask_anyway(caller, schedule.name, "set", _plan_of(schedule), timeout)


def get_schedule(namespace: Namespace, name: str) -> Call[ScheduleInfo]:
    """Reads a schedule. It needs no worker. Raises `not_found`."""
    state = yield from _state_of(namespace, name)
    if state is None or not _is_set(state):
        raise SlctError("not_found", f"There is no schedule {name}")
    return _read(state, namespace)


def list_schedules(namespace: Namespace, prefix: str = "") -> Call[list[ScheduleInfo]]:
    """Lists the schedules whose names begin with `prefix`. It needs no worker."""
    query = {"prefix": namespace.whole(_PREFIX + prefix), "limit": _runs.PAGE_MAX}
    states = yield from _runs.pages("/state", query, "States", None)
    return [_read(state, namespace) for state in states if _is_set(state)]


def pause_schedule(caller: Caller, name: str, *, timeout: Duration | None = RESPONSE_SECONDS) -> Call[None]:
    """Lets the schedule start no more runs. Raises `not_found`."""
    yield from _ask(caller, name, "pause", None, timeout)


def resume_schedule(caller: Caller, name: str, *, timeout: Duration | None = RESPONSE_SECONDS) -> Call[None]:
    """Continues a paused schedule with its next time from now. Raises `not_found`."""
    yield from _ask(caller, name, "resume", None, timeout)


def trigger_schedule(
    caller: Caller, name: str, *, at: datetime | None = None, timeout: Duration | None = RESPONSE_SECONDS
) -> Call[str | None]:
    """Starts a run now, even during a pause. Returns its ID, or None if `overlap` skips it. Raises `not_found`.

    `at` starts the missing run of an earlier time. The call then raises `exists` if that time has a run, and
    `bad_request` if it is not a past time of the schedule.
    """
    id: str | None
    # A trigger whose response the client cannot decode would seem to fail, although it has started its run.
    data = ((yield from _state_of(caller, name)) or {}).get("Data") or {}
    if "codec" in data:
        caller.codecs.decode_envelope(data)
    if at is None:
        id = yield from _ask(caller, name, "trigger", None, timeout)
        return id
    response = yield from _ask(caller, name, "due", {"repeat": instant(at)}, timeout)
    id = response["id"]
    return id


def remove_schedule(caller: Caller, name: str, *, timeout: Duration | None = RESPONSE_SECONDS) -> Call[None]:
    """Ends a schedule, if it exists. Runs that have started continue, and a queued run does not start."""
    yield from _ask_anyway(caller, name, "remove", None, timeout)
    yield from _delete_if_empty(caller, name)


def _plan_of(schedule: Schedule) -> dict[str, Any]:
    """The worker checks the cron expression and the time zone, and this function all the rest."""
    declared = schedule.declaration
    times = dict(declared["Options"])
    labels, headers = times.pop("labels", None), times.pop("headers", None)
    check_type(declared["Workflow"], "workflow")
    _check_name(schedule.name, declared["Workflow"])
    if schedule.cron is None and not EVERY_MIN <= seconds(schedule.every) < float("inf"):
        raise SlctError("bad_request", f"`every` of a schedule must be a second or longer: {schedule.every!r}")
    for option, choices in _CHOICES.items():
        if times.get(option, choices[0]) not in choices:
            raise SlctError("bad_request", f"`{option}` cannot be {times[option]!r}. Use one of {', '.join(choices)}")
    _check_labels(labels or {})
    return {
        "process": _target_of(schedule.workflow),
        "input": declared["Input"],
        "times": times,
        **given(labels=labels, headers=headers and written_headers(headers)),
        "isUnchecked": True,
    }


def _target_of(workflow: Target) -> dict[str, Any]:
    if isinstance(workflow, str):
        return {"name": workflow, "version": "", "isExternal": True, "isUnpinned": True, "isByName": True}
    options = given(priority=workflow._options.get("Priority"), timeout=workflow._options.get("Timeout"))
    return {"name": workflow.name, "version": workflow.version, **options}


def _check_name(name: str, workflow: str = "") -> None:
    if not isinstance(name, str) or not name or _has_control(encode(name, "the name of a schedule")):
        raise SlctError("bad_id", f"The name of a schedule is a string without control characters: {name!r}")
    bytes_max = ID_BYTES_MAX - max(len(workflow), len(_QUEUED)) - len("/") - len(_KEY_ENDING)
    if len(name.encode()) > bytes_max:
        raise SlctError("bad_id", f"The IDs of its runs leave {bytes_max} bytes for the name of a schedule: {name!r}")


def _check_labels(labels: Mapping[str, Any]) -> None:
    def fits(text: object, bytes_max: int) -> bool:
        return isinstance(text, str) and len(text.encode()) <= bytes_max and not _has_control(text)

    if len(labels) > LABELS_MAX:
        raise SlctError("bad_request", f"A run has at most {LABELS_MAX} labels")
    for name, value in labels.items():
        if not name or "=" in name or not fits(name, LABEL_NAME_BYTES_MAX) or not fits(value, LABEL_VALUE_BYTES_MAX):
            raise SlctError(
                "bad_request",
                f'The label {name!r} is not valid. Its name has 1 to {LABEL_NAME_BYTES_MAX} bytes and no "=", its '
                f"value is a string of at most {LABEL_VALUE_BYTES_MAX} bytes, and neither has a control character",
            )


def _has_control(text: str) -> bool:
    return re.search(r"[\x00-\x1f\x7f-\x9f]", text) is not None


def _ask_anyway(
    caller: Caller, name: str, verb: str, plan: dict[str, Any] | None, timeout: Duration | None
) -> Call[None]:
    """A schedule whose object has ended refuses all messages. So this deletes that object, and asks again."""
    try:
        yield from _ask(caller, name, verb, plan, timeout)
    except SlctError as error:
        if error.code != "ended":
            raise
        state = yield from _state_of(caller, name)
        if state is not None and state["Status"] in _ENDED:
            yield from _delete(caller, name, state)
        yield from _ask(caller, name, verb, plan, timeout)


def _ask(caller: Caller, name: str, verb: str, input: dict[str, Any] | None, timeout: Duration | None) -> Call[Any]:
    _check_name(name)
    escaped = name.replace("%", "%25").replace("/", "%2F")
    key = f"{escaped}/{verb}/{uuid.uuid4()}"
    if len(f"{_MESSAGES}/{key}".encode()) > ID_BYTES_MAX:
        key = str(uuid.uuid4())
    id, message = f"{_MESSAGES}/{key}", {"key": name, "handler": verb, "input": input}
    with caller.intercept("start", id, message, (input or {}).get("headers")) as headers:
        encoded = {**message, "input": _encode_plan(caller, input)} if verb == "set" and input else message
        body = given(CodeVersion=str(_MESSAGE_VERSION), Input=encoded, Headers=caller.codecs.encode_headers(headers))
        yield Request("PUT", caller.path("run", id), body=body)
    try:
        return (yield from _runs.result(caller, id, Any, timeout))
    except Failure as failure:
        # The message has created the object.
        with suppress(SlctError):
            yield from _delete_if_empty(caller, name)
        raise SlctError(failure.code, failure.message) from None
    except SlctError as error:
        if error.code != "not_ready":
            raise
        problem = f"The change of the schedule {name} has got no response, and stays in its queue"
        advice = "Does a worker have `scheduler=True`?"
        raise SlctError("not_ready", f"{problem}. {advice} ({error.message})", details=error.details) from None


def _encode_plan(namespace: Namespace, plan: dict[str, Any]) -> dict[str, Any]:
    """A host reads the rest of the plan."""
    codecs = namespace.codecs
    return {**plan, "input": codecs.encode(plan["input"]), **given(headers=codecs.encode_headers(plan.get("headers")))}


def _state_of(namespace: Namespace, name: str) -> Call[dict[str, Any] | None]:
    _check_name(name)
    try:
        state: dict[str, Any] = (yield Request("GET", namespace.path("state", _PREFIX + name))).body
    except SlctError as error:
        if error.code != "not_found":
            raise
        return None
    return state


def _delete_if_empty(namespace: Namespace, name: str) -> Call[None]:
    state = yield from _state_of(namespace, name)
    if state is not None and state["Status"] == "waiting" and not state.get("Vars"):
        yield from _delete(namespace, name, state)


def _delete(namespace: Namespace, name: str, state: Mapping[str, Any]) -> Call[None]:
    """A message that arrives meanwhile changes the version, and a later one creates the object again."""
    unchanged = {"if-match": f'"{state["Version"]}"'}
    try:
        yield Request("DELETE", namespace.path("state", _PREFIX + name), {"force": "true"}, headers=unchanged)
    except SlctError as error:
        if error.code not in ("version_mismatch", "not_found"):
            raise


def _is_set(state: Mapping[str, Any]) -> bool:
    return "times" in (state.get("Vars") or {}) and state["Status"] not in _ENDED


def _read(state: Mapping[str, Any], namespace: Namespace) -> ScheduleInfo:
    shown = state["Vars"]
    times = shown["times"]
    every = times.get("every")
    fields = given(
        every=timedelta(milliseconds=every) if isinstance(every, int | float) else every,
        cron=times.get("cron"),
        time_zone=times.get("timeZone"),
        overlap=times.get("overlap"),
        missed=times.get("missed"),
        labels=shown.get("labels"),
        paused=shown.get("paused"),
        next=_read_time(shown.get("next")),
        last=shown.get("last"),
        skipped_runs=shown.get("skippedRuns"),
        last_skipped=_read_time(shown.get("lastSkipped")),
        missed_runs=shown.get("missedRuns"),
        last_missed=_read_time(shown.get("lastMissed")),
    )
    return ScheduleInfo(namespace.local(state["ID"]).removeprefix(_PREFIX), shown["process"], **fields)


def _read_time(text: str | None) -> datetime | None:
    # Python 3.10 does not read the `Z`.
    return None if text is None else datetime.fromisoformat(text.replace("Z", "+00:00"))
