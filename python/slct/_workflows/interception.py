"""Calls the hooks of interceptors for the runs of a worker. It runs in the thread of the workflow code."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Literal, NamedTuple

from .._interceptors import Hooks, Message, RunEnd, WorkflowCall, around, notify, written_headers
from .._remote_errors import read_error
from .._values.forms import plain
from .failures import bug_in
from .replay.execution import Execution
from .session.wire import Wire

# The most runs whose headers are kept for their end. A run that ends on another worker leaves them behind.
SEEN_MAX = 10_000

_STATUSES: Mapping[str, Literal["completed", "failed", "cancelled", "paused"]] = {
    "done": "completed",
    "failed": "failed",
    "cancelled": "cancelled",
    "paused": "paused",
}


class _Seen(NamedTuple):
    """Keeps the facts of a run's last execution that the host's report of its end lacks."""

    headers: Mapping[str, str]
    raised: Exception | None


class Interception:
    def __init__(self, hooks: Hooks) -> None:
        self._hooks = hooks
        # The oldest comes first.
        self._seen: dict[str, _Seen] = {}

    @contextmanager
    def workflow(self, execution: Execution, input: Any) -> Iterator[None]:
        """Wraps the function of a workflow."""
        info, raised = execution.info, None
        call = WorkflowCall(info.id, info.workflow, plain(input), dict(info.headers), execution.is_replay)
        self._note(execution, None)
        try:
            with around(self._hooks.workflow, call):
                self._store(execution, written_headers(call.headers))
                yield
        except Exception as error:
            raised = error
            raise
        finally:
            self._note(execution, raised)

    def message(self, execution: Execution, name: str, event: Wire) -> None:
        if self._hooks.message and not execution.is_replay:
            info = execution.info
            message = Message(info.id, name, plain(event.get("Value")), event.get("Headers") or {}, info.headers)
            notify(self._hooks.message, message)

    def left(self, report: Wire) -> None:
        """Takes the report `left` of the host."""
        headers, raised = self._seen.pop(report["ID"], _Seen({}, None))
        if (status := _STATUSES.get(report["Result"])) is None:
            return
        error: Exception | None = read_error(report["Error"]) if "Error" in report else None
        # A compensation can pause a run whose function has raised a Failure, which is then not the cause.
        if raised is not None and status == ("failed" if bug_in(raised) is None else "paused"):
            error = raised
        notify(self._hooks.ended, RunEnd(report["ID"], report["Workflow"], status, error, headers))

    def _store(self, execution: Execution, headers: dict[str, str]) -> None:
        # `info` and the steps of the run share this dict.
        own: Any = execution.info.headers
        if headers != own:
            own.clear()
            own.update(headers)
            execution.main.send({"Do": "headers", "Value": headers})

    def _note(self, execution: Execution, raised: Exception | None) -> None:
        if not self._hooks.ended:
            return
        self._seen.pop(execution.info.id, None)
        self._seen[execution.info.id] = _Seen(execution.info.headers, raised)
        if len(self._seen) > SEEN_MAX:
            del self._seen[next(iter(self._seen))]
