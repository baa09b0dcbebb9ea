"""Workflows, activities and the client for slct, a service for durable workflows.

PYTEST_DONT_REWRITE: otherwise pytest warns if a program imports this package before pytest loads its plugin.
"""

import importlib as _importlib
import sys as _sys
import typing as _typing

from . import _earlier
from ._cases import Case, Need, Place, Received, Selected, after, at, otherwise, recv, send, take
from ._client import AsyncClient, AsyncRun, Client, Run
from ._codec import Codec, encrypted
from ._embedded import Embedded, embed
from ._errors import Failure, SlctError
from ._interceptors import AttemptCall, ClientCall, Interceptor, Message, RunEnd, WorkflowCall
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
    Status,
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

__version__ = "0.4.0"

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
    "SlctError",
    "Status",
    "Step",
    "StepContext",
    "Task",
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
    _PUBLIC = __all__
    del __all__

    def __getattr__(name: str) -> object:
        if name == "__all__":
            return _earlier.star_import_names(_sys._getframe(1), _PUBLIC)
        if name not in ("openai", "otel"):
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return _importlib.import_module(f".{name}", __name__)
