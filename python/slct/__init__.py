"""Client and activity worker for slct, a service for durable workflows."""

from ._answers import Attempt, ChangedRuns, ChannelInfo, Problem, Record, Repeated, RetryPlan, RunInfo, Status
from ._cases import Case, Need, Place, Received, Selected, after, at, otherwise, recv, send, take
from ._client import AsyncClient, AsyncRun, Client, Run
from ._errors import Failure, SlctError
from ._streams import Published
from ._task import Task
from ._worker import Worker

__version__ = "0.3.0"

__all__ = [
    "AsyncClient",
    "AsyncRun",
    "Attempt",
    "Case",
    "ChangedRuns",
    "ChannelInfo",
    "Client",
    "Failure",
    "Need",
    "Place",
    "Problem",
    "Published",
    "Received",
    "Record",
    "Repeated",
    "RetryPlan",
    "Run",
    "RunInfo",
    "Selected",
    "SlctError",
    "Status",
    "Task",
    "Worker",
    "after",
    "at",
    "otherwise",
    "recv",
    "send",
    "take",
]
