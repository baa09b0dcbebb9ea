"""The calls about runs, without their I/O. They are the methods of both clients."""

import uuid
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal, TypeAlias

from .._errors import Failure, SlctError
from .._http.request import Call, Duration, Namespace, Request, check_type, given, instant, milliseconds, once, seconds
from .._interceptors import ClientCall, Hook, around
from .._remote_errors import read_error
from .._values.codecs import Codecs, shown_error
from .._values.decode import WHOLE, decode, decode_as
from .._values.encode import encode, encode_with_forms
from .._values.forms import is_reference, plain, revive
from .._values.large import Sending, pack, receive
from .._workflows.definitions import Workflow
from .responses import Record, RunInfo, read

PAGE_MAX = 1000
ASK_SECONDS = 10
# A read has this many seconds after its timeout, which is enough for an election or to leave a frozen node.
OVERTIME_MAX = 5

Until: TypeAlias = str | Callable[[Mapping[str, Any]], object] | None
"""The name of a variable, or a function that gets all variables and returns true when the wait should end."""

_ENDED = frozenset({"completed", "failed", "cancelled", "terminated"})


@dataclass(frozen=True)
class Caller(Namespace):
    """The namespace of a client, with the hooks `client` of its interceptors."""

    hooks: Sequence[Hook] = ()

    @contextmanager
    def intercept(
        self,
        kind: Literal["start", "tell", "cancel", "retry"],
        id: str,
        input: object,
        headers: Mapping[str, str] | None = None,
    ) -> Iterator[Mapping[str, str] | None]:
        """Runs the body of the `with` inside of the hooks, and gives it the headers that they have changed."""
        if not self.hooks:
            yield headers
            return
        call = ClientCall(kind, id, input, dict(headers or {}))
        with around(self.hooks, call):
            yield call.headers or None


@dataclass(frozen=True)
class Started:
    id: str
    created: bool
    # The type of the output.
    returns: Any = Any


def start(
    caller: Caller,
    workflow: str | Workflow[Any, Any],
    input: object = None,
    *,
    id: str | None = None,
    if_ended: Literal["restart"] | None = None,
    version: str | int | None = None,
    activity: str | None = None,
    start_at: datetime | None = None,
    timeout: Duration | None = None,
    labels: Mapping[str, str] | None = None,
    priority: int | None = None,
    headers: Mapping[str, str] | None = None,
) -> Call[Started]:
    """Starts the run `workflow/id`, and returns its handle.

    A second start with the same ID and input has no effect. With another input it raises `exists`.

    Args:
        workflow: A name, or a workflow of this program, which also gives the version and the type of the result.
        id: The key of the run. The default is a random one.
        if_ended: With `"restart"`, an ended run with this key is deleted, and a new one starts. An open run stays as it
            is. A run with a failed compensation raises `owed`.
        version: The version of the workflow. For a name, the default is the newest one that the first worker has.
        activity: Starts a task of this activity. `workflow` is then its queue.
        start_at: The run begins at this time.
        timeout: The time for the whole run.
        labels: Strings by which `list` finds the run.
        priority: Runs with a higher priority come first at limits, channels and busy workers.
        headers: Strings that the run passes on to everything that it starts.
    """
    workflow, version, returns = _target(workflow, version)
    run_id = f"{workflow}/{uuid.uuid4() if id is None else id}"
    path, sending = caller.path("run", run_id), Sending(caller, run_id)
    with caller.intercept("start", run_id, input, headers) as sent:
        options = _start_options(version, start_at, timeout, labels, priority, _headers(caller.codecs, sent))
        body = options | given(Activity=activity, IfEnded=if_ended)
        body["Input"] = yield from sending.write(pack(input, "input", f"The input of {run_id}"), is_input=True)
        try:
            response = yield from sending.send(Request("PUT", path, body=body))
        except SlctError as error:
            # A node compares large inputs by their text, in which the keys can have another order.
            is_doubtful = error.code == "exists" and (bool(caller.codecs) or is_reference(body["Input"]))
            if not is_doubtful or not (yield from _has_input(caller, run_id, body["Input"])):
                raise
            return Started(run_id, False, returns)
        is_created = response.status == 201
        if caller.codecs and not is_created and (yield from _has_input(caller, run_id, body["Input"])) is False:
            raise _other_input(run_id)
    return Started(run_id, is_created or id is None, returns)


def _other_input(id: str, more: str = "") -> SlctError:
    return SlctError("exists", f'"{id}" exists, and was started with another input{more}', 409)


def _has_input(namespace: Namespace, id: str, input: Any, *, ignores_ended: bool = False) -> Call[bool | None]:
    """A node cannot compare encoded inputs. Returns None if the node shows none, as for a run of TypeScript."""
    try:
        run = (yield Request("GET", namespace.path("run", id))).body
    except SlctError as error:
        if error.code not in ("not_found", "forbidden"):
            raise
        return None
    if "Input" not in run or (ignores_ended and run["Status"] in _ENDED):
        return None
    stored = yield from receive(namespace.codecs, run["Input"])
    return bool(plain(stored) == plain((yield from receive(namespace.codecs, input))))


def _headers(codecs: Codecs, headers: Mapping[str, str] | None) -> Any:
    return codecs.encode_headers(encode(headers, "headers"))


def start_and_tell(
    caller: Caller,
    workflow: str | Workflow[Any, Any],
    input: object = None,
    *,
    id: str,
    inbox: str,
    data: object = None,
    if_ended: Literal["restart"] | None = None,
    request_id: str | None = None,
    version: str | int | None = None,
    start_at: datetime | None = None,
    timeout: Duration | None = None,
    labels: Mapping[str, str] | None = None,
    priority: int | None = None,
    headers: Mapping[str, str] | None = None,
) -> Call[Started]:
    """Sends the signal `inbox` to the run `workflow/id`. If there is no such run, the same write starts it.

    A run that has ended raises `ended`, or is replaced with `if_ended="restart"`. An open run with another input raises
    `exists`, unless `input` is None. Calls with the same `request_id` store one signal.
    The other arguments are those of `start`.
    """
    workflow, version, returns = _target(workflow, version)
    if id is None:
        raise TypeError("start_and_tell needs the key of the run as id")
    run_id = f"{workflow}/{id}"
    path, sending = caller.path("run", run_id, "tell"), Sending(caller, run_id)
    with (
        caller.intercept("start", run_id, input, headers) as of_start,
        caller.intercept("tell", run_id, data, headers) as of_signal,
    ):
        first = _start_options(version, start_at, timeout, labels, priority, _headers(caller.codecs, of_start))
        packed = pack(input, "input", f"The input of {run_id}")
        body = (yield from _tell_body(sending, inbox, data, of_signal)) | given(Start=first, IfEnded=if_ended)
        first["Input"] = yield from sending.write(packed, is_input=input is not None)
        compares = bool(caller.codecs) and input is not None
        is_same = (yield from _has_input(caller, run_id, first["Input"], ignores_ended=True)) if compares else True
        if is_same is False:
            raise _other_input(run_id)
        response = yield from sending.send(Request("POST", path, body=body, headers=once(request_id)))
        # Another caller may have started the run meanwhile. An error of this look must not cause a second signal.
        if is_same is None and not response.body["Created"]:
            with suppress(SlctError):
                is_same = yield from _has_input(caller, run_id, first["Input"], ignores_ended=True)
        if is_same is False:
            raise _other_input(run_id, ". That run has got this signal")
    return Started(run_id, response.body["Created"], returns)


def add_event(
    caller: Caller,
    name: str,
    key: str,
    event: object,
    *,
    headers: Mapping[str, str] | None = None,
    request_id: str | None = None,
) -> Call[None]:
    """Stores an event for the window of `key` in the debounce or batch `name`. It waits for no worker."""
    yield from start_and_tell(
        caller, name, id=key, inbox="event", data=event, if_ended="restart", headers=headers, request_id=request_id
    )


def find(id: str | Workflow[Any, Any], key: str | None) -> Started:
    """Reads the arguments of `client.run`."""
    if isinstance(id, Workflow) == (key is None):
        raise TypeError('run takes a workflow and a key, as in run(order, "17"), or a whole ID, as in run("order/17")')
    if not isinstance(id, Workflow):
        return Started(id, False)
    return Started(f"{id.name}/{key}", False, id.returns)


def _target(workflow: str | Workflow[Any, Any], version: str | int | None) -> tuple[str, str | int | None, Any]:
    if isinstance(workflow, Workflow):
        return workflow.name, workflow.version if version is None else version, workflow.returns
    check_type(workflow, "workflow")
    return workflow, version, Any


def _start_options(
    version: str | int | None,
    start_at: datetime | None,
    timeout: Duration | None,
    labels: Mapping[str, str] | None,
    priority: int | None,
    headers: Mapping[str, str] | None,
) -> dict[str, Any]:
    timeout_ms = milliseconds(timeout)
    return given(
        CodeVersion=None if version is None else str(version),
        StartAt=instant(start_at),
        Timeout=None if timeout_ms is None else f"{timeout_ms}ms",
        Labels=encode(labels, "labels"),
        Priority=priority,
        Headers=headers,
    )


def _tell_body(sending: Sending, inbox: str, data: object, headers: Mapping[str, str] | None) -> Call[dict[str, Any]]:
    body = {"Inbox": inbox, **given(Headers=_headers(sending.codecs, headers))}
    return body | {"Data": (yield from sending.write(pack(data, "data", f"The signal {inbox}")))}


def read_value(namespace: Namespace, wire: Any, returns: Any, path: str) -> Call[Any]:
    return decode((yield from receive(namespace.codecs, wire)), returns, path)


def _decoded(namespace: Namespace, run: dict[str, Any]) -> Call[dict[str, Any]]:
    """A response about a run, with its values as a run without a codec has them."""
    codecs = namespace.codecs
    if not codecs:
        return run
    # A TypeScript worker encodes the whole data of its runs, so the node has shown no value.
    while codecs.has(run.get("Codec", "")):
        state = (yield Request("GET", namespace.path("state", namespace.local(run["ID"])))).body
        if run["Status"] not in _ENDED or state["Version"] == run["Version"]:
            run = {name: one for name, one in run.items() if name != "Codec"}
            return codecs.decode(run) | _values_in(codecs, state["Data"])  # type: ignore[no-any-return]
        run = (yield Request("GET", namespace.path("run", namespace.local(run["ID"])))).body
    return codecs.decode(run)  # type: ignore[no-any-return]


def _values_in(codecs: Codecs, stored: dict[str, Any]) -> dict[str, Any]:
    """The fields of a response that are in the data of a run. A node has written that of a terminated run."""
    if "codec" not in stored:
        return {}
    data = codecs.decode_envelope(stored)
    run, end = data.get("run") or data.get("ran") or data, data.get("result", {})
    holder = run.get("input", {}) if run.get("task") else run
    values = {"Input": holder["input"]} if "input" in holder and "spilled" not in run else {}
    return values | ({"Error": shown_error(end["error"])} if "error" in end else {"Output": end.get("value")})


def get(namespace: Namespace, id: str) -> Call[RunInfo]:
    """Reads the run as it is now."""
    response = yield Request("GET", namespace.path("run", id))
    return read(RunInfo, (yield from _decoded(namespace, response.body)), namespace)


def result(namespace: Namespace, id: str, returns: Any, timeout: Duration | None, declared: Any = Any) -> Call[Any]:
    """`declared` is the return hint of the workflow. It counts if the caller has given no type in `returns`."""
    if isinstance(returns, int | float):
        raise TypeError(f"result takes the type of the output first. For a time limit, write timeout={returns}")
    path, left = namespace.path("run", id, "result"), seconds(timeout)
    query: dict[str, Any] = {}
    while True:
        response = yield Request("GET", path, query, wait=left, limit=left + OVERTIME_MAX)
        status, left = response.body["Status"], left - response.elapsed
        if status in _ENDED and returns is Any:
            output = _output(namespace, id, response.body)
            return decode_as(WHOLE, (yield from receive(namespace.codecs, output)), declared, "result")
        if status in _ENDED:
            return (yield from read_value(namespace, _output(namespace, id, response.body), returns, "result"))
        if left <= 0 or status == "paused":
            yield from _check_progress(namespace, id, is_late=left <= 0)
        # A pause would end the next wait at once.
        query = {"after": response.body["Version"]} if status == "paused" else {}


def _check_progress(namespace: Namespace, id: str, *, is_late: bool) -> Call[None]:
    """Raises `not_ready` with the problem of an open run, if the time is over or that problem has paused the run."""
    response = yield Request("GET", namespace.path("run", id), {"values": "none"}, limit=OVERTIME_MAX)
    run = read(RunInfo, response.body, namespace)
    if run.status not in _ENDED and (is_late or (run.status == "paused" and run.problem)):
        reason = run.problem.message if run.problem else run.paused_reason
        message = f"Run {id} is {run.status}" + (f": {reason}" if reason else "")
        raise SlctError("not_ready", message, details={"Status": run.status})


def _output(namespace: Namespace, id: str, ended: dict[str, Any]) -> Any:
    codecs, status, codec = namespace.codecs, ended["Status"], ended.get("Codec")
    if codec is not None and not codecs.has(codec):
        raise SlctError("encoded", f"Run {id} is {status}, but the codec {codec} hides its result")
    values = _values_in(codecs, ended["Stored"]) if codec else codecs.decode(ended) if codecs else ended
    if "Error" in values:
        raise read_error(values["Error"])
    return values.get("Output")


def tell(
    caller: Caller,
    id: str,
    inbox: str,
    data: object = None,
    *,
    headers: Mapping[str, str] | None = None,
    request_id: str | None = None,
    ahead: bool = False,
) -> Call[None]:
    """Stores a signal, which the workflow reads with `slct.inbox(inbox)`.

    Calls with the same `request_id` store one signal. Raises `ended` if the run has ended, and `not_found` if it does
    not exist. With `ahead`, the signal waits for its start instead, during the retention time (7 days by default).
    """
    path, sending = caller.path("run", id, "tell"), Sending(caller, id)
    with caller.intercept("tell", id, data, headers) as sent:
        body = yield from _tell_body(sending, inbox, data, sent)
        body |= given(Ahead=ahead or None)
        yield from sending.send(Request("POST", path, body=body, headers=once(request_id)))


def ask(
    caller: Caller,
    id: str,
    name: str,
    data: object,
    returns: Any,
    *,
    timeout: Duration | None,
    headers: Mapping[str, str] | None,
    request_id: str | None,
) -> Call[Any]:
    if isinstance(returns, int | float):
        raise TypeError(f"ask takes the type of the reply after the value. For a time limit, write timeout={returns}")
    path, sending = caller.path("run", id, "ask"), Sending(caller, id)
    with caller.intercept("tell", id, data, headers) as sent:
        body = {"Name": name, **given(Headers=_headers(caller.codecs, sent))}
        body["Data"] = yield from sending.write(pack(data, "data", f"The request {name}"))
        try:
            # An attempt that has no time left must say so, because this route waits by default.
            response = yield from sending.send(
                Request("POST", path, {"wait": 0}, body, once(request_id), wait=seconds(timeout))
            )
        except SlctError as error:
            message = caller.codecs.decode_text(error.message)
            if error.code == "refused":
                raise Failure(message, error.details.get("reason") or error.code) from None
            if message != error.message:
                raise SlctError(error.code, message, error.status, error.details) from None
            raise
        return (yield from read_value(caller, response.body["Data"], returns, "reply"))


def variables(namespace: Namespace, id: str, returns: Any, until: Until, timeout: Duration | None) -> Call[Any]:
    if isinstance(returns, str):
        raise TypeError(f"vars takes the type of the variables first. To wait for one, write until={returns!r}")
    path, left = namespace.path("run", id), seconds(timeout)
    request = Request("GET", path, limit=left + OVERTIME_MAX)
    while True:
        response = yield request
        run = read(RunInfo, response.body, namespace)
        left -= response.elapsed
        if until is None or (until in run.vars if isinstance(until, str) else until(run.vars)):
            return decode(revive(response.body.get("Vars") or {}), returns, "vars")
        if run.status in _ENDED or left <= 0:
            lack = f"has no variable {until}" if isinstance(until, str) else "its variables do not meet the condition"
            code = "ended" if run.status in _ENDED else "not_ready"
            raise SlctError(code, f"Run {id} is {run.status}, and {lack}", details={"Status": run.status})
        request = Request("GET", path, {"after": run.version}, wait=left, limit=left + OVERTIME_MAX)


def timeline(namespace: Namespace, id: str, *, values: Literal["full", "none"] = "full") -> Call[list[Record]]:
    """Reads everything that the run has done, oldest first. With `values="none"` the records have no values."""
    wires = yield from pages(namespace.path("run", id, "timeline"), {"values": values}, "Records", None)
    decoded = namespace.codecs.decode(wires) if namespace.codecs else wires
    return [read(Record, wire, namespace) for wire in decoded]


def cancel(caller: Caller, id: str, reason: object = None) -> Call[None]:
    """Asks the workflow to stop, so that its compensations run. Raises `ended` if the run has ended otherwise."""
    with caller.intercept("cancel", id, reason):
        written = None if reason is None else caller.codecs.encode_for_channel(encode_with_forms(reason, "reason"))
        yield Request("POST", caller.path("run", id, "cancel"), body=given(Reason=written))


def terminate(namespace: Namespace, id: str, reason: str | None = None) -> Call[None]:
    """Ends the run at once, without a worker and without compensations. Raises `ended` if it has ended otherwise."""
    yield Request(
        "POST", namespace.path("run", id, "terminate"), body=given(Reason=namespace.codecs.encode_text(reason))
    )


def pages(path: str, query: Mapping[str, Any], member: str, limit: int | None) -> Call[list[Any]]:
    items: list[Any] = []
    cursor = None
    while limit is None or len(items) < limit:
        response = yield Request("GET", path, {**query, **given(cursor=cursor)})
        items += response.body[member]
        if not (cursor := response.body["Cursor"]):
            break
    return items[:limit]
