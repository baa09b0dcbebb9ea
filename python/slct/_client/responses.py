"""What the service tells about runs and channels. The fields are those of the HTTP API, in snake case."""

import dataclasses
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone
from typing import Any, Literal, TypeAlias, TypeVar

from .._errors import Failure, SlctError
from .._http.request import Namespace
from .._remote_errors import read_error
from .._values.decode import shown

T = TypeVar("T")

Status: TypeAlias = Literal["pending", "running", "waiting", "paused", "completed", "failed", "cancelled", "terminated"]
"""The status of a run. A run with one of the last four has ended."""
StatusFilter: TypeAlias = Status | Literal["open", "retrying", "owed"]
"""`open` means not ended, `retrying` that a step waits for its next attempt, and `owed` that a compensation failed."""


@dataclass(frozen=True)
class Problem:
    """Why a run does not continue. docs/reference/problems.md lists the codes."""

    code: str
    message: str
    since: datetime
    op: str | None = None
    next_at: datetime | None = None
    attempt: int | None = None
    attempts_max: int | None = None


@dataclass(frozen=True)
class Attempt:
    """An attempt of a step that has failed."""

    attempt: int
    error: Failure
    started_at: datetime | None = None
    ended_at: datetime | None = None
    worker: str | None = None


@dataclass(frozen=True)
class Items:
    """The counts of a map. An item that is in none of the last three has not begun, or was stopped."""

    total: int
    completed: int
    failed: int
    running: int


@dataclass(frozen=True)
class Record:
    """One entry of a timeline, such as a step, a wait or a child. `op` identifies it in a repair or a fork."""

    op: str
    kind: str
    status: str
    name: str | None = None
    started_at: datetime | None = None
    ended_at: datetime | None = None
    due_at: datetime | None = None
    queued_ms: int | None = None
    attempt: int | None = None
    attempts: Sequence[Attempt] = ()
    worker: str | None = None
    child: str | None = None
    from_: str | None = None
    output: Any = None
    error: Failure | None = None
    by: str | None = None
    reason: str | None = None
    step: str | None = None
    code_version: str | None = None
    items: Items | None = None


@dataclass(frozen=True)
class RunInfo:
    """A run at one moment. `client.list` leaves out `input`, `output`, `vars`, `now` and `unread`.

    `now` has the steps and waits that are open. `code_version` is the version of the workflow, and `version` grows with
    each change of the run. `unread` counts the signals of each name that the run had not read at its end, and
    the values of each channel that its code has not dealt with. `columns` has the values that `client.list` was
    asked for.
    """

    id: str
    type: str
    status: Status
    version: int
    created_at: datetime
    updated_at: datetime
    ended_at: datetime | None = None
    code_version: str | None = None
    activity: str | None = None
    parent: str | None = None
    fork_of: str | None = None
    labels: Mapping[str, str] = field(default_factory=dict)
    priority: int = 0
    worker: str | None = None
    input: Any = None
    output: Any = None
    error: Failure | None = None
    vars: Mapping[str, Any] = field(default_factory=dict)
    streams: Mapping[str, int] = field(default_factory=dict)
    now: Sequence[Record] = ()
    problem: Problem | None = None
    paused_reason: str | None = None
    codec: str | None = None
    unread: Mapping[str, int] = field(default_factory=dict)
    columns: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True)
class RunGroup:
    """The runs that have the same values for the expressions of `by`. A value that they lack is None."""

    keys: tuple[Any, ...]
    count: int


@dataclass(frozen=True)
class RunCount:
    """The result of `client.count`. The largest group comes first, and there are none without `by`."""

    count: int
    groups: Sequence[RunGroup] = ()


@dataclass(frozen=True)
class Repeated:
    """A step or a child that a retry runs again, with the `same` or with `new` idempotency keys."""

    id: str
    op: str
    kind: str
    status: str
    keys: Literal["same", "new"]
    name: str | None = None
    child: str | None = None


@dataclass(frozen=True)
class SetAside:
    """A step or a child that the code no longer asks for. Its effect stays, and its keys are never used again."""

    id: str
    op: str
    kind: str
    status: str
    name: str | None = None
    child: str | None = None


@dataclass(frozen=True)
class Total:
    """How often a repair repeats the steps or children with one name in the runs of `type`.

    They get the `same` or `new` idempotency keys. The keys of work that is set aside are `spent`.
    """

    type: str
    kind: str
    keys: Literal["same", "new", "spent"]
    count: int
    name: str | None = None


@dataclass(frozen=True)
class Dropped:
    """A value that the run `id` has received at `op`, and that a repair discards."""

    id: str
    op: str
    kind: Literal["signal", "request", "promise", "value"]
    name: str | None = None


@dataclass(frozen=True)
class RetryPlan:
    """What a repair does, or with `dry_run` would do.

    `again` lists the work that runs again, and `set_aside` the work that `force` or `accept` sets aside. If `complete`
    is false, a list was cut or may lack something. `totals` counts the work by name, also behind the first 1,000
    entries. A dry run has a `plan`, which a repair takes as `if_plan`.

    `owed` has the runs with a failed compensation, for which the retry only finishes that compensation. The repair
    cancels the children in `cancelled`, and deletes those in `deleted`, which the code starts again. `signals` counts
    the signals that the run gets again, and `dropped` lists what it does not get again. `warnings` are sentences for
    people.

    A repair returns before a worker has continued the run. See docs/sdk/failed-runs.md.
    """

    id: str
    dry_run: bool
    again: Sequence[Repeated]
    complete: bool
    owed: Sequence[str] = ()
    settled: Record | None = None
    cancelled: Sequence[str] = ()
    signals: int = 0
    resumed: bool = False
    warnings: Sequence[str] = ()
    deleted: Sequence[str] = ()
    dropped: Sequence[Dropped] = ()
    set_aside: Sequence[SetAside] = ()
    totals: Sequence[Total] = ()
    plan: str | None = None


@dataclass(frozen=True)
class ChangedRuns:
    """The IDs of the runs that `change_runs` has changed or would change, and the errors of those that refused.

    For a retry or a resume, `totals` counts the work of all runs, and may lack some if `complete` is false. Their dry
    run has a `plan`, which `change_runs` takes as `if_plan`. In `on_progress`, `cursor` is the position behind that
    page, and None for the last one.
    """

    dry_run: bool
    changed: Sequence[str]
    refused: Mapping[str, SlctError]
    totals: Sequence[Total] = ()
    complete: bool = True
    plan: str | None = None
    cursor: str | None = None


@dataclass(frozen=True)
class ChannelInfo:
    """A channel: the size of its buffer, and how many values, senders and receivers it has."""

    chan: str
    buffer: int
    values: int
    senders: int
    receivers: int
    closed: bool


_NAMES = frozenset({"id", "type", "parent", "fork_of", "child", "from_", "chan"})
_LISTS: dict[str, type] = {
    "now": Record,
    "attempts": Attempt,
    "again": Repeated,
    "dropped": Dropped,
    "set_aside": SetAside,
    "totals": Total,
}
_EPOCH = datetime.fromtimestamp(0, timezone.utc)


def read(kind: type[T], wire: Mapping[str, Any], namespace: Namespace) -> T:
    """Ignores members that `kind` does not have."""
    members = {name.lower(): value for name, value in wire.items()}
    if stuck := members.get("stuck"):
        # The API has a field of its own for this problem.
        message = stuck["Message"].replace(f" {namespace.prefix}", " ")
        members["problem"] = {**stuck, "Message": message}
    names = (one.name for one in dataclasses.fields(kind))  # type: ignore[arg-type]
    values = {name: members.get(name.replace("_", "")) for name in names}
    return kind(**{name: _member(name, value, namespace) for name, value in values.items() if value is not None})


def _member(name: str, value: Any, namespace: Namespace) -> Any:
    if name in _NAMES:
        return namespace.local(value)
    if name in ("owed", "cancelled", "deleted"):
        return [namespace.local(item) for item in value]
    if name in _LISTS:
        return [read(_LISTS[name], item, namespace) for item in value]
    if name == "since" or name.endswith("_at"):
        latest = datetime.max.replace(tzinfo=timezone.utc) - _EPOCH
        return _EPOCH + timedelta(milliseconds=min(value, latest // timedelta(milliseconds=1)))
    if name == "settled":
        return read(Record, value, namespace)
    if name == "items":
        return read(Items, value, namespace)
    if name == "problem":
        return read(Problem, value, namespace)
    if name in ("message", "reason", "paused_reason"):
        return namespace.codecs.reveal(value)
    if name in ("input", "output", "vars", "columns"):
        return shown(value)
    return (
        read_error({**value, "Message": namespace.codecs.reveal(value.get("Message", ""))})
        if name == "error"
        else value
    )
