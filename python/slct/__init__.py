"""Workflows, activities and the client for slct, a service for durable workflows.

Values travel as JSON, and JavaScript reads each number as a double. A value that would change on the way raises
`invalid_value` with its path, such as `input.items[2].price`, before anything is sent. As the input or the result of an
activity, it fails the task without a retry. A type hint converts the JSON back, and without a hint you get plain JSON
values. These are the types:

- `None`, `bool` and `str` stay as they are. A lone surrogate is refused.
- An `int` beyond ±(2^53-1) is refused, so send it as a string. The hint accepts any whole number.
- A `float` is refused if it is `nan`, `inf`, or a whole number from 2^53 to 10^21. The hint accepts any number.
- `Decimal` and `UUID` become strings. The hint `Decimal` also accepts a number.
- `datetime` and `date` become ISO 8601 strings. A `datetime` without a zone is refused. The hint `datetime` also
  accepts a `Date` of TypeScript.
- `Enum` and `Literal` become their value. The hint accepts one of its values, or a combination of flags.
- `list`, `tuple` and `NamedTuple` become arrays.
- `dict`, `TypedDict` and dataclasses become objects, whose keys must be strings. The hint ignores unknown fields, and a
  missing optional one is `None`. In a workflow, keys that look like integers come back first, and sorted.
- A model of pydantic 2 becomes its JSON by aliases. `nan`, `inf`, secrets and a `datetime` without a zone are refused.
  A field is also read under the key with which it is sent.
- A dataclass of pydantic 2 becomes an object with the names of its fields. It is read by aliases or by names.
- `bytes`, `bytearray` and `memoryview` become a `Uint8Array`. Without a hint you get `bytes`.
- A `set`, any other class, a cycle, and more than 56 levels are refused.

Hints can be nested, generic, or `type` aliases. Pydantic checks its own types and constraints anywhere in a hint, so
`list[PositiveInt]` refuses `[-5]`. A worker raises `TypeError` at its start if no input can fit a hint, such as `set`.

A value can be read more than once, for example in each iteration of a loop. So a validator or a `__post_init__` must
leave its own result unchanged. One that turns euros into cents would do that each time.

A union takes the first type that fits, but among classes the one that ignores the fewest fields. So
`FullRefund | PartRefund` reads an object with `cents` as a `PartRefund` if only that class has this field. If all its
types are classes of pydantic, pydantic chooses.

In the input of an activity and in what a client reads, a sender cannot set a field of a dataclass that has
`init=False`. A workflow does read such fields, so that each replay sees the same value, and so does the `result()` of a
handle that `start` has made from the workflow. So a sender can set such a field in an input or a signal: decide a right
such as `is_admin` in a step.

Inputs, results, signals, requests, replies, promises and the state of a loop can be large values: see
docs/sdk/values.md#large-values. They and the values of streams can also contain `bytes`. Channels, variables, and the
details of errors and heartbeats are plain JSON.

- A value above 100 MiB, or above about 4 MiB without a store, raises `too_large`.
- If the store is down, a client tries for `retry_for`, and raises `no_store`. A worker keeps its lease and waits.
- If the store lacks a value or has damaged it, a client raises `bad_answer`. A run is paused, and the task of an
  activity is released.
- A worker holds a value several times while it converts it. A result of 100 MiB can take over 600 MiB of memory.
- Pydantic writes the `bytes` of a model as a string, as the model is configured. If they are not UTF-8, all bytes of
  that model travel as bytes, and its serializers for JSON do not apply.

PYTEST_DONT_REWRITE: otherwise pytest warns if a program imports this package before pytest loads its plugin.
"""

import importlib as _importlib
import typing as _typing

from ._cases import Case, Need, Place, Received, Selected, after, at, otherwise, recv, send, take
from ._classes import register_form
from ._client import AsyncClient, AsyncRun, Client, Run
from ._codec import Codec, encrypted
from ._embedded import Embedded, embed
from ._errors import Failure, SlctError
from ._interceptors import AttemptCall, ClientCall, Interceptor, Message, RunEnd, WorkflowCall
from ._release import RELEASE as _RELEASE
from ._responses import (
    Attempt,
    ChangedRuns,
    ChannelInfo,
    Dropped,
    Problem,
    Record,
    Repeated,
    RetryPlan,
    RunInfo,
    SetAside,
    Status,
    Total,
)
from ._schedules import ScheduleInfo
from ._streams import Published
from ._task import Task
from ._worker import Worker
from ._workflows.blocking import block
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
from ._workflows.execution import Info
from ._workflows.loops import Done, loop
from ._workflows.maps import map
from ._workflows.selects import Request, free, inbox, request, select
from ._workflows.step_context import StepContext, current_step
from ._workflows.step_definitions import Retry
from ._workflows.steps import Step, step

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
    "RunEnd",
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
    "inbox",
    "info",
    "log",
    "loop",
    "make_channel",
    "map",
    "now",
    "otherwise",
    "promise",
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
