"""Workflows, activities and the client for slct, a service for durable workflows.

A stored value comes back with the same type and content. A value that cannot be stored raises `invalid_value` with its
path, such as `input.items[2].price`, before anything is sent. As the result of a step or an activity, it pauses the run
that gets it. These can be stored:

- `None`, `bool`, `str`, `bytes`, and each `int` and `float`. A `memoryview` comes back as `bytes`.
- `Decimal`, `UUID`, `date`, `time`, `datetime`, `timedelta`, paths and enums. Of the classes for time zones, only
  `ZoneInfo` keeps its rules. Any other zone becomes its offset.
- `list`, `tuple`, `set`, `frozenset`, `deque` and `dict` with any keys, and the subclasses of these.
- Dataclasses and models of pydantic 2, with all their attributes. That includes private and excluded fields, and which
  fields are set.
- A class that has a form: see `register_form`.

A secret of pydantic, a lone surrogate, a cycle, and more than 56 levels of JSON are refused. An instance takes two
levels. TypeScript gets the types that it has too. For the others it gets plain JSON, as HTTP clients do: see
docs/api/values.md.

An instance is rebuilt without its constructor and its validators. Nothing is imported for that, so the program must
have loaded the class. Otherwise a client or a signal gives plain JSON, and the result of a step pauses its run.

A type hint converts and validates each value that does not have that type yet, such as JSON from outside:

- `int` accepts any whole number, and `float` any number. `Decimal` accepts a string or a number.
- `datetime` accepts ISO 8601 with a zone, and `timedelta` a number of seconds. An enum or a `Literal` accepts a value.
- A dataclass or a `TypedDict` ignores unknown fields, and a missing optional one is `None`. JSON cannot set a field
  with `init=False`. Pydantic reads a field by its aliases, and by the key with which it is sent.
- A union takes the first type that fits, but among classes the one that ignores the fewest fields. If all its types are
  classes of pydantic, pydantic chooses.
- A workflow or an activity refuses an instance of another class that it knows, such as a `Reject` for an `Approve`.

Hints can be nested, generic, or `type` aliases. Pydantic checks its own types and constraints anywhere in a hint, so
`list[PositiveInt]` refuses `[-5]`. A worker raises `TypeError` at its start if no input can fit a hint.

A value above 100 MiB, or above about 4 MiB without a store, raises `too_large`. If the store is down, a client tries
for `retry_for`, and raises `no_store`. If the store has lost a value, a client raises `bad_answer`, a run is paused,
and a task is released. See docs/sdk/values.md#large-values.

PYTEST_DONT_REWRITE: otherwise pytest warns if a program imports this package before pytest loads its plugin.
"""

import importlib as _importlib
import typing as _typing

from ._client.cases import Case, Need, Place, Received, Selected, after, at, otherwise, recv, send, take
from ._client.client import AsyncClient, AsyncRun, Client, Run
from ._client.responses import (
    Attempt,
    ChangedRuns,
    ChannelInfo,
    Dropped,
    Items,
    Problem,
    Record,
    Repeated,
    RetryPlan,
    RunCount,
    RunGroup,
    RunInfo,
    SetAside,
    Status,
    Total,
)
from ._client.schedules import ScheduleInfo
from ._client.streams import Published
from ._embedded import Embedded, embed
from ._errors import Failure, SlctError
from ._interceptors import AttemptCall, ClientCall, Interceptor, Message, RunEnd, WorkflowCall
from ._release import RELEASE as _RELEASE
from ._values.classes import register_form
from ._values.codec import Codec, encrypted
from ._worker.task import Task
from ._worker.worker import Worker
from ._workflows.calls import (
    Child,
    Promise,
    ask,
    call,
    cancel,
    close_channel,
    make_channel,
    promise,
    reject,
    resolve,
    result,
    spawn,
    tell,
)
from ._workflows.check import Checked, CheckReport, Finding, check
from ._workflows.context import defer, info, log, now, random, scheduled_at, set_vars, since, uuid
from ._workflows.definitions import Batch, Debounce, Limit, Schedule, Workflow, workflow
from ._workflows.loops import Done, loop
from ._workflows.maps import map
from ._workflows.publishing import publish
from ._workflows.replay.blocking import block
from ._workflows.replay.execution import Info
from ._workflows.selects import Request, free, idle, inbox, request, select
from ._workflows.steps.context import StepContext, current_step
from ._workflows.steps.definitions import Retry
from ._workflows.steps.steps import Step, step

__version__ = _RELEASE

__all__ = [
    "AsyncClient",
    "AsyncRun",
    "Attempt",
    "AttemptCall",
    "Batch",
    "Case",
    "ChangedRuns",
    "ChannelInfo",
    "CheckReport",
    "Checked",
    "Child",
    "Client",
    "ClientCall",
    "Codec",
    "Debounce",
    "Done",
    "Dropped",
    "Embedded",
    "Failure",
    "Finding",
    "Info",
    "Interceptor",
    "Items",
    "Limit",
    "Message",
    "Need",
    "Place",
    "Problem",
    "Promise",
    "Published",
    "Received",
    "Record",
    "Repeated",
    "Request",
    "Retry",
    "RetryPlan",
    "Run",
    "RunCount",
    "RunEnd",
    "RunGroup",
    "RunInfo",
    "Schedule",
    "ScheduleInfo",
    "Selected",
    "SetAside",
    "SlctError",
    "Status",
    "Step",
    "StepContext",
    "Task",
    "Total",
    "Worker",
    "Workflow",
    "WorkflowCall",
    "after",
    "ask",
    "at",
    "block",
    "call",
    "cancel",
    "check",
    "close_channel",
    "current_step",
    "defer",
    "embed",
    "encrypted",
    "free",
    "idle",
    "inbox",
    "info",
    "log",
    "loop",
    "make_channel",
    "map",
    "now",
    "otherwise",
    "promise",
    "publish",
    "random",
    "recv",
    "register_form",
    "reject",
    "request",
    "resolve",
    "result",
    "scheduled_at",
    "select",
    "send",
    "set_vars",
    "since",
    "spawn",
    "step",
    "take",
    "tell",
    "uuid",
    "workflow",
]

# A type checker would accept any attribute. It knows `slct.openai` after `import slct.openai`.
if not _typing.TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        if name not in ("openai", "otel"):
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return _importlib.import_module(f".{name}", __name__)
