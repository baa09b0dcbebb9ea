"""What a worker declares: workflows with their limits, schedules, batches and debounces."""

import dis
import functools
import inspect
import sys
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from typing import TYPE_CHECKING, Any, Generic, Literal, NoReturn, Protocol, TypeAlias, TypeVar, overload

from .._errors import SlctError
from .._http.request import Duration, check_type, given, milliseconds
from .._values.decode import check_readable
from .._values.encode import encode, encode_with_forms
from .._worker.activity import resolve_hint, signature_of
from .inputs import default_at, sent_as
from .session.wire import Wire

In = TypeVar("In")
Out = TypeVar("Out")
Given = TypeVar("Given", contravariant=True)
# mypy takes a list of different workflows for a list of workflows only if both types are covariant.
Accepted = TypeVar("Accepted", covariant=True)
Returned = TypeVar("Returned", covariant=True)


@dataclass(frozen=True)
class Limit:
    """A concurrency or rate limit of a workflow, an activity or a step. See docs/sdk/limits.md.

    If a start leaves out the field in `key`, the constant default of that field counts.

    Args:
        limit: A number of runs, or a rate such as `"100/15m"`.
        key: A field of the input, or a parameter of a step. Each of its values has a limit of its own.
        weight: A field of the input, or a parameter of a step, that says how much of the limit a run takes.
        name: Workflows, activities and steps whose limits have the same name share that limit.
        full: What a new run does at a full limit. By default it waits.
        attempts: For the rate of an activity: with False, only the first attempt of a task counts.
    """

    limit: int | str
    key: str | None = None
    _: KW_ONLY
    weight: str | None = None
    name: str | None = None
    full: Literal["wait", "drop", "replace"] | None = None
    attempts: bool | None = None


Limits: TypeAlias = int | str | Limit | Sequence[int | str | Limit] | None
"""A number of runs, a rate such as `"100/15m"`, a `Limit`, or a list of these."""


class Startable(Protocol[Given, Returned]):
    """A `Workflow`, in the form in which a type checker compares its input with that of a start."""

    @property
    def _typed(self) -> Callable[[Given], Returned]: ...


class Workflow(Generic[Accepted, Returned]):
    """The result of `@slct.workflow`. Give it to a worker, to `client.start` or to `slct.call`."""

    _typed: Callable[[Accepted], Returned]

    def __init__(
        self, function: Callable[..., Any], name: str, version: str, options: Wire, *, protects_results: bool = False
    ) -> None:
        check_type(name, "workflow")
        self.function = function
        self.name = name
        self.version = version
        self.is_async = inspect.iscoroutinefunction(inspect.unwrap(function))
        # The quirks that a run of this workflow can have.
        self.quirks = frozenset({"sentFields", "stoppedWork", *(() if protects_results else ["hiddenResults"])})
        self._options = options
        self.__doc__ = function.__doc__
        parameters = list(signature_of(function).parameters.values())
        if _is_method(function, parameters):
            advice = f"Make it a function, or register a bound method: slct.workflow(version=1)(instance.{name})"
            raise TypeError(f"The workflow {name} is a method, so it would get its input as `self`. {advice}")
        needed = [one for one in parameters if one.default is one.empty and one.kind.name[:3] != "VAR"]
        self._input = parameters[0] if parameters and "POSITIONAL" in parameters[0].kind.name else None
        if any(one is not self._input for one in needed):
            raise TypeError(f"The workflow {name} can have one positional input: make a dataclass of its parameters")

    def __repr__(self) -> str:
        return f"<workflow {self.name}, version {self.version}>"

    @functools.cached_property
    def returns(self) -> Any:
        return hint_of(self.function, signature_of(self.function).return_annotation)

    @functools.cached_property
    def result_hint(self) -> Any:
        return result_hint_of(self.function, signature_of(self.function).return_annotation)

    @functools.cached_property
    def _accepts(self) -> Any:
        return Any if self._input is None else hint_of(self.function, self._input.annotation)

    def declare(self) -> Wire:
        """Raises TypeError if no input can fit, or if a limit names a field that the input does not have."""
        if self._input is not None and self._input.default is self._input.empty:
            check_readable(self._accepts)
        limits: Wire = {
            kind: [self._with_json_fields(one) for one in self._options[kind]]
            for kind in ("Concurrency", "Rate")
            if kind in self._options
        }
        return {"Name": self.name, "Version": self.version, **self._options, **limits}

    def _with_json_fields(self, limit: Wire) -> Wire:
        paths = {part: sent_as(limit[part], self._accepts) for part in ("Key", "Weight") if part in limit}
        defaults = {f"{part}Default": default_at(path, self._accepts) for part, path in paths.items()}
        return limit | paths | given(**defaults)

    def _takes(self, input: Any) -> bool:
        """Whether the function gets this input, and not the default of its parameter."""
        return self._input is not None and (input is not None or self._input.default is self._input.empty)

    if not TYPE_CHECKING:

        def __call__(self, *args: Any, **kwargs: Any) -> NoReturn:
            child, run = f"await slct.call({self.name}, …)", f"client.start({self.name}, …)"
            raise TypeError(f"{self.name} is a workflow. Start it as a child with `{child}`, or with `{run}`")


def _is_method(function: Callable[..., Any], parameters: Sequence[inspect.Parameter]) -> bool:
    """Whether the input would be taken for `self`. A method that has no input and never uses `self` works anyway."""
    if not parameters or parameters[0].name not in ("self", "cls") or inspect.ismethod(function):
        return False
    code = getattr(inspect.unwrap(function), "__code__", None)
    if code is None or function.__qualname__.split(".")[-2:-1] in ([], ["<locals>"]):
        return False
    # An instruction can have several variables.
    used = (one.argval for one in dis.get_instructions(code) if one.opname.startswith(("LOAD_FAST", "STORE_FAST")))
    names = {name for one in used for name in (one if isinstance(one, tuple) else [one])}
    return len(parameters) > 1 or parameters[0].name in {*names, *code.co_cellvars}


def hint_of(function: Callable[..., Any], written: Any) -> Any:
    """Call it late, because a hint may name a class that is defined after its function."""
    try:
        return Any if written is inspect.Parameter.empty else resolve_hint(written, function, {})
    except NameError as error:
        raise TypeError(f"The type hints of {function!r} must be known in its module: {error}") from None


def result_hint_of(function: Callable[..., Any], written: Any) -> Any:
    """A stored result has its type, so a return hint may name a class which only type checkers import."""
    try:
        return hint_of(function, written)
    except TypeError:
        return Any


def need_workflows() -> None:
    if sys.version_info < (3, 11):
        raise RuntimeError("Workflows need Python 3.11 or newer. The client and activities also work on 3.10")


class _Decorator(Protocol):
    @overload
    def __call__(self, function: Callable[[In], Awaitable[Out]], /) -> Workflow[In, Out]: ...
    @overload
    def __call__(self, function: Callable[[], Awaitable[Out]], /) -> Workflow[None, Out]: ...
    @overload
    def __call__(self, function: Callable[[In], Out], /) -> Workflow[In, Out]: ...
    @overload
    def __call__(self, function: Callable[[], Out], /) -> Workflow[None, Out]: ...


def workflow(
    *,
    version: str | int,
    name: str | None = None,
    concurrency: Limits = None,
    rate: Limits = None,
    timeout: Duration | None = None,
    priority: int | None = None,
    keep: Literal["result"] | None = None,
    labels: Sequence[str] = (),
    migrate: bool = False,
    idempotency_keys: Literal["id"] | None = None,
    require_codec: bool | None = None,
    protect_results: Literal[True] | None = None,
) -> _Decorator:
    """Makes a workflow of an `async def` or a `def` with at most one parameter. Its code must be deterministic.

    If the input does not fit the type hint, the run fails with `invalid_value`. It also fails if the input leaves out a
    field whose default changes, such as `default_factory=uuid4`, because each replay would read another value. Such a
    signal or request is refused, and such a result, promise or carry pauses the run.

    If a validator or a changed hint refuses an accepted value in a replay, the run is paused.

    A `Failure` or a `TimeoutError` fails the run, and so does an exception group that has only these. Any other
    exception pauses it.

    Everything that the code sends between two waits must fit into 4 MiB, without large values, so start many calls with
    `slct.map`. See docs/sdk/guide.md#rules-for-workflow-code and docs/python/asyncio.md.

    Args:
        version: Raise it when the code asks for other steps, waits or calls, or in another order.
        name: The default is the function's name. All versions of a workflow have the same name.
        concurrency: How many runs may have started and not ended, over all workers.
        rate: How many runs may start in a period, such as `"100/15m"`.
        timeout: The time for a whole run. After it, the run is cancelled.
        priority: Runs with a higher priority come first at limits, channels and busy workers.
        keep: With `"result"`, a run that completes keeps neither its input nor its steps.
        labels: The names of variables that are also labels of the run.
        migrate: Takes over the open runs of earlier versions. Mark each change with `slct.since`.
        idempotency_keys: It has no effect.
        require_codec: The nodes refuse an input, a signal, a request or a promise's value that no codec has encoded.
            By default they do so if the worker encrypts.
        protect_results: It has no effect on a new run, whose code always gets the result of a completed step.
    """
    if idempotency_keys not in ("id", None):
        raise TypeError("The idempotency keys of a run always survive a restore, so leave out idempotency_keys")
    if protect_results not in (True, None):
        raise TypeError("A cancellation never hides the result of a step, so leave out protect_results")
    options = given(
        Concurrency=_write_limits(concurrency),
        Rate=_write_limits(rate),
        Timeout=milliseconds(timeout),
        Priority=priority,
        Keep=keep,
        Labels=([labels] if isinstance(labels, str) else list(labels)) or None,
        Migrate=migrate or None,
        RequireCodec=require_codec,
    )

    def define(function: Callable[..., Any], /) -> Workflow[Any, Any]:
        own_name = name or function.__name__
        return Workflow(function, own_name, str(version), options, protects_results=bool(protect_results))

    return define


def _write_limits(limits: Limits) -> list[Wire] | None:
    if limits is None:
        return None
    return [_write_limit(one) for one in listed_limits(limits)]


def listed_limits(limits: Limits) -> list[Limit]:
    written = [limits] if isinstance(limits, int | str | Limit) else limits or []
    listed = [one if isinstance(one, Limit) else Limit(one) for one in written]
    if not all(isinstance(one.key, str | None) and isinstance(one.weight, str | None) for one in listed):
        raise TypeError('The key and the weight of a limit name a field of the input, as in Limit(2, key="tenant")')
    return listed


def _write_limit(one: Limit) -> Wire:
    if one.attempts:
        raise TypeError("Only the attempts of an activity can count for a rate")
    return given(Limit=one.limit, Key=one.key, Weight=one.weight, Name=one.name, Full=one.full)


Target: TypeAlias = Workflow[Any, Any] | str
"""A workflow of this program, or the name of any workflow."""


@dataclass(frozen=True)
class Schedule:
    """Starts a workflow at an interval, or at the times of a cron expression. See docs/sdk/schedules.md.

    Give it to every worker of its workflow, because it ends when one of that or a higher version starts without it.

    Args:
        every: The interval, at least a second.
        cron: In place of `every`: five fields, or six with the seconds first.
        time_zone: The zone of `cron`, such as `Europe/Berlin`. The default is UTC.
        overlap: What happens if the previous run is still open. The default is `skip`.
        missed: How many of the missed times get a run later. The default is `one`.
        labels: The labels of each run.
        headers: The headers of each run.
    """

    name: str
    workflow: Target
    input: object = None
    _: KW_ONLY
    every: Duration | None = None
    cron: str | None = None
    time_zone: str | None = None
    overlap: Literal["skip", "queue", "cancel", "allow"] | None = None
    missed: Literal["one", "all", "none"] | None = None
    labels: Mapping[str, str] | None = None
    headers: Mapping[str, str] | None = None

    def __post_init__(self) -> None:
        if (self.every is None) == (self.cron is None):
            raise SlctError("bad_request", f"The schedule {self.name} needs either `every` or `cron`")

    @property
    def declaration(self) -> Wire:
        options = given(
            every=milliseconds(self.every),
            cron=self.cron,
            timeZone=self.time_zone,
            overlap=self.overlap,
            missed=self.missed,
            labels=encode(self.labels, "labels"),
            headers=encode(self.headers, "headers"),
        )
        return {**_declare(self.name, self.workflow, options), "Input": encode_with_forms(self.input, "input")}


@dataclass(frozen=True)
class Batch:
    """Collects the events of `client.add_event` by key, and starts a workflow with the list of each window.

    Args:
        max_size: A window ends with this many events, 1 to 10,000.
        max_wait: A window ends this long after its first event.
        quiet: A window ends after this time without an event.
        max_bytes: A window ends before its events exceed this size as JSON. The default is 256 KiB.
    """

    name: str
    workflow: Target
    _: KW_ONLY
    max_size: int
    max_wait: Duration
    quiet: Duration | None = None
    max_bytes: int | None = None

    @property
    def declaration(self) -> Wire:
        times = given(maxWait=milliseconds(self.max_wait), quiet=milliseconds(self.quiet))
        return _declare(self.name, self.workflow, times | given(maxSize=self.max_size, maxBytes=self.max_bytes))


@dataclass(frozen=True)
class Debounce:
    """Starts a workflow with the last event of a key, once no other event has come for `quiet`.

    `max_wait` limits the time since the first event.
    """

    name: str
    workflow: Target
    _: KW_ONLY
    quiet: Duration
    max_wait: Duration | None = None

    @property
    def declaration(self) -> Wire:
        times = given(quiet=milliseconds(self.quiet), maxWait=milliseconds(self.max_wait))
        return _declare(self.name, self.workflow, times)


def _declare(name: str, target: Target, options: Wire) -> Wire:
    if isinstance(target, str):
        return {"Name": name, "Workflow": target, "Options": options}
    return {"Name": name, "Workflow": target.name, "Version": target.version, "Options": options}


class Definitions:
    """All that one session declares."""

    def __init__(
        self,
        workflows: Sequence[Workflow[Any, Any]],
        schedules: Sequence[Schedule] = (),
        batches: Sequence[Batch | Debounce] = (),
    ) -> None:
        need_workflows()
        self.workflows: dict[tuple[str, str], Workflow[Any, Any]] = {}
        for one in workflows:
            if not isinstance(one, Workflow):
                raise TypeError(f"{one!r} is no workflow: decorate it with @slct.workflow(version=1)")
            if self.workflows.setdefault((one.name, one.version), one) is not one:
                raise SlctError("bad_request", f"Two workflows have the name {one.name} and the version {one.version}")
        self.names = {name for name, _ in self.workflows} | {one.declaration["Name"] for one in batches}
        self._others = given(
            Schedules=[one.declaration for one in schedules] or None,
            Batches=[one.declaration for one in batches if isinstance(one, Batch)] or None,
            Debounces=[one.declaration for one in batches if not isinstance(one, Batch)] or None,
        )

    def declare(self) -> Wire:
        workflows = [one.declare() for one in self.workflows.values()]
        return {"Protocol": 1, "Epochs": True, "Workflows": workflows, **self._others}
