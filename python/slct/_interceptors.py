"""`Interceptor`: hooks around the calls of a client and the code that a worker runs, and how they are chained."""

import contextvars
import inspect
import logging
from collections.abc import Callable, Coroutine, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass, field
from typing import Any, Literal, TypeAlias

log = logging.getLogger("slct.worker")

Hook: TypeAlias = Callable[..., Any]


@dataclass(frozen=True)
class ClientCall:
    """A call of a client about the run `id`. An `ask` has the kind `tell`. `input` is its value or its reason.

    A hook can change `headers` before its `yield`. They travel with a start and a signal.
    """

    kind: Literal["start", "tell", "cancel", "retry"]
    id: str
    input: Any
    headers: dict[str, str] = field(repr=False)


@dataclass(frozen=True)
class WorkflowCall:
    """An execution of the workflow `name`, with its `input` as JSON. `is_replay` says that the run has begun before.

    A hook can change `headers` before its `yield`. The run stores them, and passes them on.
    """

    id: str
    name: str
    input: Any
    headers: dict[str, str] = field(repr=False)
    is_replay: bool


@dataclass(frozen=True)
class AttemptCall:
    """An attempt of the step or activity `name` in the run `id`. `input` is that of an activity as JSON, or None."""

    id: str
    name: str
    input: Any
    headers: Mapping[str, str] = field(repr=False)
    attempt: int


@dataclass(frozen=True)
class Message:
    """A signal or a request that the run `id` takes. `headers` are those of its sender, and `input` is JSON."""

    id: str
    name: str
    input: Any
    headers: Mapping[str, str] = field(repr=False)
    run_headers: Mapping[str, str] = field(repr=False)


@dataclass(frozen=True)
class RunEnd:
    """A run of the workflow `name` has ended, or is paused.

    `error` is the exception of the workflow's function with its traceback, if that is the cause. Otherwise it is a
    Failure with the reason, or None for a run that has completed.
    """

    id: str
    name: str
    status: Literal["completed", "failed", "cancelled", "paused"]
    error: BaseException | None
    headers: Mapping[str, str] = field(repr=False)


class Interceptor:
    """Override some of its hooks, and give an instance to a client or a worker. The first of a list is the outermost.

    A hook that returns an `Iterator` is a plain `def` with one `yield`, at which the wrapped code runs, even if that
    code is a coroutine. The `yield` raises the exception of that code. A hook can replace it, but cannot suppress it.

    Your code reads the headers that hooks have set in `slct.info()`, `slct.current_step()` and its `Task`. `message`
    and `ended` run in the event loop, so they must not block. The worker logs their exceptions.
    """

    def client(self, call: ClientCall) -> Iterator[None]:
        """Wraps `start`, `tell`, `ask`, `cancel` and `retry`."""
        yield

    def workflow(self, call: WorkflowCall) -> Iterator[None]:
        """Wraps the function of a workflow. It is workflow code, so each replay calls it again.

        It also ends when a run leaves memory, so use `ended` to learn the outcome. The check before a deployment runs
        no hooks, so do not call functions such as `slct.tell` here.
        """
        yield

    def step(self, call: AttemptCall) -> Iterator[None]:
        """Wraps each attempt of a step. The step sees the context variables that the hook sets."""
        yield

    def activity(self, call: AttemptCall) -> Iterator[None]:
        """Wraps each attempt of an activity. The activity sees the context variables that the hook sets."""
        yield

    def request(self) -> Iterator[None]:
        """Wraps the loops in which a worker sends its own requests, such as polls and heartbeats."""
        yield

    def message(self, message: Message) -> None:
        """Is called when a run takes a signal or a request. A replay does not call it."""

    def ended(self, end: RunEnd) -> None:
        """Is called when the end or the pause of a workflow's run is stored. A replay does not call it.

        Only the worker that has ended or paused the run calls it, so a crash just then loses the call. No worker hears
        of a run that is terminated, or that is paused because its workers keep dying.
        """


class Hooks:
    """The hooks that a list of interceptors overrides. An empty list of hooks costs its caller only one test."""

    def __init__(self, interceptors: Sequence[Interceptor] = ()) -> None:
        for one in interceptors:
            if not isinstance(one, Interceptor):
                raise TypeError(f"An interceptor is an instance of a subclass of slct.Interceptor: {one!r}")
        self.client = _overridden(interceptors, "client")
        self.workflow = _overridden(interceptors, "workflow")
        self.step = _overridden(interceptors, "step")
        self.activity = _overridden(interceptors, "activity")
        self.request = _overridden(interceptors, "request")
        self.message = _overridden(interceptors, "message")
        self.ended = _overridden(interceptors, "ended")


def _overridden(interceptors: Sequence[Interceptor], name: str) -> list[Hook]:
    default = getattr(Interceptor, name)
    wraps = inspect.isgeneratorfunction(default)
    hooks = [getattr(one, name) for one in interceptors]
    hooks = [hook for hook in hooks if getattr(hook, "__func__", None) is not default]
    for hook in hooks:
        is_async = inspect.iscoroutinefunction(hook) or inspect.isasyncgenfunction(hook)
        if is_async or inspect.isgeneratorfunction(hook) != wraps:
            form = "with one `yield`, and without a decorator" if wraps else "without `yield`"
            raise TypeError(f"The hook `{name}` must be a plain def {form}: {hook!r}")
    return hooks


@contextmanager
def around(hooks: Sequence[Hook], *call: object) -> Iterator[None]:
    """Runs the body of the `with` inside of all hooks."""
    with ExitStack() as stack:
        for hook in hooks:
            _enter(stack, contextmanager(hook)(*call))
        yield


def _enter(stack: ExitStack, hook: AbstractContextManager[object]) -> None:
    def leave(*raised: Any) -> None:
        # The result is dropped. Otherwise a hook that only reports an error would turn a failed step into a success.
        hook.__exit__(*raised)

    hook.__enter__()
    stack.push(leave)


def call_within(hooks: Sequence[Hook], call: AttemptCall, code: Callable[[], Any]) -> Any:
    """Calls `code` inside of all hooks. If it returns a coroutine, so does this function, and the hooks end with that.

    The hooks have a context of their own, because a coroutine that a thread has returned continues in an event loop.
    """
    context, manager = contextvars.copy_context(), around(hooks, call)

    async def finish(coroutine: Coroutine[Any, Any, Any]) -> Any:
        for variable, setting in context.items():
            variable.set(setting)
        with hooked:
            return await coroutine

    context.run(manager.__enter__)
    with ExitStack() as stack:
        stack.push(lambda *raised: context.run(manager.__exit__, *raised))
        value = context.run(code)
        if not inspect.iscoroutine(value):
            return value
        hooked = stack.pop_all()
    return finish(value)


def notify(hooks: Sequence[Hook], event: Message | RunEnd) -> None:
    """These hooks are not workflow code, and a replay does not call them. So their errors must not change the run."""
    for hook in hooks:
        try:
            contextvars.Context().run(hook, event)
        except Exception:
            log.exception("The hook %r has failed for run %s", hook, event.id)


def written_headers(headers: Mapping[str, str]) -> dict[str, str]:
    """A copy of the headers that hooks have changed. The error leaves the value out, because it can be a secret."""
    for name, value in headers.items():
        if not isinstance(name, str) or not isinstance(value, str):
            raise TypeError(f"The header {name!r} must be a string, not {type(value).__name__}")
    return dict(headers)
