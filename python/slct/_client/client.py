"""`Client` and `AsyncClient`, and their handles of runs. They only drive the calls of the other modules."""

import asyncio
import functools
import inspect
import os
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING, Any, Concatenate, Generic, Literal, ParamSpec, TypeVar, overload

from .. import _background
from .._errors import SlctError
from .._http.request import Call, Duration, NodeResponse, Request, drive, resume, seconds
from .._http.settings import Verify, read_settings
from .._http.transport import Transport
from .._interceptors import Hooks, Interceptor
from .._values.codec import Codec
from .._values.codecs import Codecs
from .._values.hints import TypeForm
from .._workflows.definitions import Startable, Workflow
from .._workflows.replay.execution import refuse_in_workflow
from . import changes as _changes
from . import channels as _channels
from . import queries as _queries
from . import runs as _runs
from . import schedules as _schedules
from . import takes as _takes
from .receives import Receive, Receives
from .responses import RetryPlan
from .runs import ASK_SECONDS, Caller, Started, Until
from .streams import Published, Reader

if TYPE_CHECKING:
    import typing_extensions
    from typing_extensions import Required, TypedDict, Unpack

    Out = typing_extensions.TypeVar("Out", covariant=True, default=Any)

    class _Options(TypedDict, total=False):
        if_ended: Literal["restart"] | None
        version: str | int | None
        start_at: datetime | None
        timeout: Duration | None
        labels: Mapping[str, str] | None
        priority: int | None
        headers: Mapping[str, str] | None

    class _StartOptions(_Options, total=False):
        id: str | None
        activity: str | None

    class _TellOptions(_Options, total=False):
        id: Required[str]
        inbox: Required[str]
        data: object
        request_id: str | None

else:
    Out = TypeVar("Out", covariant=True)

P = ParamSpec("P")
T = TypeVar("T")
In = TypeVar("In")
F = TypeVar("F", bound=Callable[..., Any])

OfClient = Callable[Concatenate[Caller, P], Call[T]]
OfRun = Callable[Concatenate[Caller, str, P], Call[T]]


class BaseClient:
    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        *,
        namespace: str | None = None,
        token: str | None = None,
        token_file: str | os.PathLike[str] | None = None,
        verify: Verify = None,
        retry_for: Duration = 30,
        interceptors: Sequence[Interceptor] = (),
        codec: Codec | Sequence[Codec] | None = None,
    ) -> None:
        """The constructor makes no request.

        Args:
            endpoints: The URLs of all nodes, as a list or separated by commas. The default is SLCT_ENDPOINTS, then the
                context in SLCT_CONTEXT, then http://127.0.0.1:8081.
            namespace: The namespace of all runs, queues and channels. The default is SLCT_NAMESPACE. An empty string
                means no namespace.
            token: The default is SLCT_TOKEN.
            token_file: A file with the token in its first line, in place of `token`. The default is SLCT_TOKEN_FILE.
                See docs/security.md#rotate-a-token.
            verify: The file of a private certificate authority, or an SSLContext. By default the client trusts the
                public authorities or SSL_CERT_FILE, and NODE_EXTRA_CA_CERTS.
            retry_for: How long a request is tried while no node serves it. A call that waits has up to 40 s more.
            interceptors: Their hook `client` wraps the calls of this client. A worker has a list of its own.
            codec: Encodes the values of this client and of its workers, such as `slct.encrypted(key)`. In a list, the
                first codec writes and all of them read.
        """
        if seconds(retry_for) == 0:
            raise SlctError("bad_request", "retry_for must be more than 0: it includes the first attempt")
        settings = read_settings(endpoints, namespace, token, verify, os.environ, token_file)
        prefix = settings.namespace and f"{settings.namespace}:"
        self._namespace = Caller(prefix, Hooks(interceptors).client, codecs=Codecs(codec))
        self._verify = verify
        self._transport = Transport(settings, seconds(retry_for))
        self._receives_by_pid: dict[int, Receives] = {}

    @property
    def _receives(self) -> Receives:
        """A child of `fork` must not get the values that its parent has kept."""
        if (pid := os.getpid()) not in self._receives_by_pid:
            self._receives_by_pid.setdefault(pid, Receives(self._transport.send))
        return self._receives_by_pid[pid]

    @contextmanager
    def _sending(self, request: Request) -> Iterator[Coroutine[Any, Any, NodeResponse]]:
        """Yields the coroutine that sends the request. A value that it takes for a cancelled caller is saved."""
        if not request.receives:
            yield self._transport.send(request)
            return
        receive = Receive(request)
        try:
            yield self._receives.receive(receive)
        except SlctError:
            raise
        except BaseException:
            self._receives.abandon(receive)
            raise

    async def _close(self) -> None:
        await self._receives.close()
        await self._transport.close()

    def __repr__(self) -> str:
        settings = self._transport.settings
        return f"{type(self).__name__}({list(settings.endpoints)}, namespace={settings.namespace!r})"


def _like(call: Callable[..., Any], bound: int, returns: str | None = None) -> Callable[[F], F]:
    """Gives a method the docstring and the signature of `call`, without its first `bound` parameters."""

    def decorate(method: F) -> F:
        signature = inspect.signature(call)
        this = inspect.Parameter("self", inspect.Parameter.POSITIONAL_ONLY)
        method.__signature__ = signature.replace(  # type: ignore[attr-defined]
            parameters=[this, *list(signature.parameters.values())[bound:]],
            return_annotation=returns or signature.return_annotation.__args__[-1],
        )
        return functools.update_wrapper(method, call, ("__name__", "__doc__"))  # type: ignore[return-value]

    return decorate


def _blocking(call: OfClient[P, T]) -> Callable[Concatenate["Client", P], T]:
    @_like(call, 1)
    def method(client: "Client", /, *args: P.args, **kwargs: P.kwargs) -> T:
        return client._drive(call(client._namespace, *args, **kwargs))

    return method


def _blocking_start(call: OfClient[P, Started]) -> Callable[Concatenate["Client", P], "Run"]:
    @_like(call, 1, "Run")
    def method(client: "Client", /, *args: P.args, **kwargs: P.kwargs) -> "Run":
        started = client._drive(call(client._namespace, *args, **kwargs))
        return Run(client, started.id, started.created, started.returns)

    return method


def _blocking_of_run(call: OfRun[P, T]) -> Callable[Concatenate["Run", P], T]:
    @_like(call, 2)
    def method(run: "Run", /, *args: P.args, **kwargs: P.kwargs) -> T:
        return run.client._drive(call(run.client._namespace, run.id, *args, **kwargs))

    return method


class Client(BaseClient):
    """Starts and manages runs, and uses channels. Its calls block, and threads can share it.

    As a context manager, it calls `close` at the end.

    - It repeats a failed request at the next node, and leaves a frozen one after about 3 s. See
      docs/sdk/guide.md#errors-of-a-client.
    - During an outage, `run.result` and `run.vars` end at most 5 s after their `timeout`. `send`, `recv` and `ask` keep
      trying for `retry_for`, because they may have taken effect.
    - It works after a `fork` and under gevent, but not under eventlet. It ignores proxy variables.
    - It sends up to 64 calls at once, and queues the others. A call that waits, such as `result`, instead holds a
      connection of its own, so keep their number below `ulimit -n`.
    """

    if TYPE_CHECKING:

        @overload
        def start(self, workflow: Startable[In, T], input: In, **options: Unpack[_StartOptions]) -> "Run[T]": ...
        @overload
        def start(self, workflow: Startable[None, T], **options: Unpack[_StartOptions]) -> "Run[T]": ...
        @overload
        def start(self, workflow: str, input: object = None, **options: Unpack[_StartOptions]) -> "Run[Any]": ...
        def start(self, workflow: Any, input: Any = None, **options: Any) -> Any: ...

        @overload
        def start_and_tell(
            self, workflow: Startable[In, T], input: In, **options: Unpack[_TellOptions]
        ) -> "Run[T]": ...
        @overload
        def start_and_tell(self, workflow: Startable[None, T], **options: Unpack[_TellOptions]) -> "Run[T]": ...
        @overload
        def start_and_tell(
            self, workflow: str, input: object = None, **options: Unpack[_TellOptions]
        ) -> "Run[Any]": ...
        def start_and_tell(self, workflow: Any, input: Any = None, **options: Any) -> Any: ...

    else:
        start = _blocking_start(_runs.start)
        start_and_tell = _blocking_start(_runs.start_and_tell)

    add_event = _blocking(_runs.add_event)
    list = _blocking(_queries.list_runs)
    count = _blocking(_queries.count_runs)
    change_runs = _blocking(_changes.change_runs)
    select = _blocking(_channels.select)
    send = _blocking(_channels.send)
    recv = _blocking(_channels.recv)
    make_channel = _blocking(_channels.make_channel)
    get_channel = _blocking(_channels.get_channel)
    close_channel = _blocking(_channels.close_channel)
    delete_channel = _blocking(_channels.delete_channel)
    resolve = _blocking(_channels.resolve)
    reject = _blocking(_channels.reject)
    put_limit = _blocking(_takes.put_limit)
    free = _blocking(_takes.free)
    set_schedule = _blocking(_schedules.set_schedule)
    get_schedule = _blocking(_schedules.get_schedule)
    list_schedules = _blocking(_schedules.list_schedules)
    pause_schedule = _blocking(_schedules.pause_schedule)
    resume_schedule = _blocking(_schedules.resume_schedule)
    trigger_schedule = _blocking(_schedules.trigger_schedule)
    remove_schedule = _blocking(_schedules.remove_schedule)

    @overload
    def get_value(self, shown: object, returns: TypeForm[T]) -> T: ...
    @overload
    def get_value(self, shown: object, returns: Any = Any) -> Any: ...
    def get_value(self, shown: object, returns: Any = Any) -> Any:
        """Downloads a large value that `run.get()` or `run.timeline()` shows as a reference.

        It also takes any other value of these calls. Raises `bad_answer` if the store lacks the value or has damaged
        it.
        """
        return self._drive(_runs.read_value(self._namespace, shown, returns, "value"))

    @overload
    def run(self, id: str) -> "Run[Any]": ...
    @overload
    def run(self, id: Workflow[Any, T], key: str) -> "Run[T]": ...
    def run(self, id: str | Workflow[Any, Any], key: str | None = None) -> "Run":
        """Returns the handle of the run with this ID, such as `order/17`. It makes no request.

        `client.run(order, "17")` names the same run, and gives its `result` a type.
        """
        found = _runs.find(id, key)
        return Run(self, found.id, _returns=found.returns)

    def close(self) -> None:
        """Closes the idle connections."""
        _background.run(self._close())

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _drive(self, call: Call[T]) -> T:
        refuse_in_workflow("a client")
        response: NodeResponse | SlctError | None = None
        # After an interruption, the hooks of the call must end here, and not in the garbage collector.
        with closing(call):
            while True:
                try:
                    request = resume(call, response)
                except StopIteration as end:
                    return end.value  # type: ignore[no-any-return]
                try:
                    with self._sending(request) as sending:
                        response = _background.run(sending)
                except SlctError as error:
                    response = error


@dataclass(frozen=True)
class Run(Generic[Out]):
    """The handle of a run. `created` is true if `start` or `fork` has found no run with this ID."""

    client: Client = field(repr=False)
    id: str
    created: bool = field(default=False, compare=False)
    _returns: Any = field(default=Any, compare=False, repr=False)

    get = _blocking_of_run(_runs.get)
    tell = _blocking_of_run(_runs.tell)
    timeline = _blocking_of_run(_runs.timeline)
    cancel = _blocking_of_run(_runs.cancel)
    terminate = _blocking_of_run(_runs.terminate)
    resume = _blocking_of_run(_changes.resume)
    retry = _blocking_of_run(_changes.retry)
    reset = _blocking_of_run(_changes.reset)
    settle = _blocking_of_run(_changes.settle)

    @overload
    def ask(
        self,
        name: str,
        data: object,
        returns: TypeForm[T],
        *,
        timeout: Duration | None = ASK_SECONDS,
        headers: Mapping[str, str] | None = None,
        request_id: str | None = None,
    ) -> T: ...
    @overload
    def ask(
        self,
        name: str,
        data: object = None,
        returns: Any = Any,
        *,
        timeout: Duration | None = ASK_SECONDS,
        headers: Mapping[str, str] | None = None,
        request_id: str | None = None,
    ) -> Any: ...
    def ask(
        self,
        name: str,
        data: object = None,
        returns: Any = Any,
        *,
        timeout: Duration | None = ASK_SECONDS,
        headers: Mapping[str, str] | None = None,
        request_id: str | None = None,
    ) -> Any:
        """Sends a request, which the workflow takes with `slct.request(name)`, and returns the reply as `returns`.

        Raises Failure if the workflow refuses the request. After `timeout`, repeat it with the same `request_id`, which
        is in `details["RequestID"]`. docs/sdk/waiting.md#requests has the other errors.
        """
        space = self.client._namespace
        call = _runs.ask(space, self.id, name, data, returns, timeout=timeout, headers=headers, request_id=request_id)
        return self.client._drive(call)

    @overload
    def vars(self, returns: TypeForm[T], *, until: Until = None, timeout: Duration | None = None) -> T: ...
    @overload
    def vars(self, returns: Any = Any, *, until: Until = None, timeout: Duration | None = None) -> Any: ...
    def vars(self, returns: Any = Any, *, until: Until = None, timeout: Duration | None = None) -> Any:
        """Reads the variables of the run, as the type `returns`.

        With `until` it first waits for a variable or a condition. It then raises `not_ready` after `timeout`, and
        `ended` if the run ends first.
        """
        return self.client._drive(_runs.variables(self.client._namespace, self.id, returns, until, timeout))

    @overload
    def result(self, *, timeout: Duration | None = None) -> Out: ...
    @overload
    def result(self, returns: TypeForm[T], *, timeout: Duration | None = None) -> T: ...
    @overload
    def result(self, returns: Any, *, timeout: Duration | None = None) -> Any: ...
    def result(self, returns: Any = Any, *, timeout: Duration | None = None) -> Any:
        """Waits for the end of the run, and converts its output to the type `returns`.

        The default is the return hint of the workflow.

        Raises Failure if the run has failed, or was cancelled or terminated. Raises `not_ready` after `timeout`, and
        if a problem such as a bug has paused the run.
        """
        return self.client._drive(_runs.result(self.client._namespace, self.id, returns, timeout, self._returns))

    @overload
    def subscribe(
        self, name: str, returns: TypeForm[T], *, from_: int = 0, run: str | None = None, follow: bool = True
    ) -> Iterator[Published[T]]: ...
    @overload
    def subscribe(
        self, name: str, returns: Any = Any, *, from_: int = 0, run: str | None = None, follow: bool = True
    ) -> Iterator[Published[Any]]: ...
    def subscribe(
        self, name: str, returns: Any = Any, *, from_: int = 0, run: str | None = None, follow: bool = True
    ) -> Iterator[Published[Any]]:
        """Yields the values of a stream from the offset `from_` on, as the type `returns`, until the run has ended.

        With `follow=False` it ends after the values that are stored now. To continue, also pass the `run` of the last
        value. Raises `not_found` if that run is gone, and `encoded` if the client lacks its codec.
        """
        reader = Reader(self.client._namespace, self.id, name, from_, run, follow)
        while not reader.is_over:
            yield from self.client._drive(reader.page(returns))

    def fork(
        self,
        *,
        id: str | None = None,
        from_: str | None = None,
        version: str | int | None = None,
        force: bool = False,
        if_plan: str | None = None,
    ) -> "Run[Out]":
        """Starts a new run of the same workflow, which has the results before `from_`. `id` is as for `start`."""
        started = self.client._drive(_changes.fork(self.client._namespace, self.id, id, from_, version, force, if_plan))
        return Run(self.client, started.id, started.created, self._returns)

    def preview_fork(
        self, *, id: str | None = None, from_: str | None = None, version: str | int | None = None, force: bool = False
    ) -> RetryPlan:
        """Tells what `fork` would repeat, and starts nothing. Give its `plan` to `fork` as `if_plan`."""
        return self.client._drive(_changes.preview_fork(self.client._namespace, self.id, id, from_, version, force))


def _async(call: OfClient[P, T]) -> Callable[Concatenate["AsyncClient", P], Coroutine[Any, Any, T]]:
    @_like(call, 1)
    async def method(client: "AsyncClient", /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await client._drive(call(client._namespace, *args, **kwargs))

    return method


def _async_start(
    call: OfClient[P, Started],
) -> Callable[Concatenate["AsyncClient", P], Coroutine[Any, Any, "AsyncRun"]]:
    @_like(call, 1, "AsyncRun")
    async def method(client: "AsyncClient", /, *args: P.args, **kwargs: P.kwargs) -> "AsyncRun":
        started = await client._drive(call(client._namespace, *args, **kwargs))
        return AsyncRun(client, started.id, started.created, started.returns)

    return method


def _async_of_run(call: OfRun[P, T]) -> Callable[Concatenate["AsyncRun", P], Coroutine[Any, Any, T]]:
    @_like(call, 2)
    async def method(run: "AsyncRun", /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await run.client._drive(call(run.client._namespace, run.id, *args, **kwargs))

    return method


class AsyncClient(BaseClient):
    """`Client` for asyncio. It has the same arguments and methods, which you await. Event loops can share it.

    `run` needs no `await`, and `aclose` replaces `close`. Its handles are of the class `AsyncRun`.
    """

    if TYPE_CHECKING:

        @overload
        async def start(
            self, workflow: Startable[In, T], input: In, **options: Unpack[_StartOptions]
        ) -> "AsyncRun[T]": ...
        @overload
        async def start(self, workflow: Startable[None, T], **options: Unpack[_StartOptions]) -> "AsyncRun[T]": ...
        @overload
        async def start(
            self, workflow: str, input: object = None, **options: Unpack[_StartOptions]
        ) -> "AsyncRun[Any]": ...
        async def start(self, workflow: Any, input: Any = None, **options: Any) -> Any: ...

        @overload
        async def start_and_tell(
            self, workflow: Startable[In, T], input: In, **options: Unpack[_TellOptions]
        ) -> "AsyncRun[T]": ...
        @overload
        async def start_and_tell(
            self, workflow: Startable[None, T], **options: Unpack[_TellOptions]
        ) -> "AsyncRun[T]": ...
        @overload
        async def start_and_tell(
            self, workflow: str, input: object = None, **options: Unpack[_TellOptions]
        ) -> "AsyncRun[Any]": ...
        async def start_and_tell(self, workflow: Any, input: Any = None, **options: Any) -> Any: ...

    else:
        start = _async_start(_runs.start)
        start_and_tell = _async_start(_runs.start_and_tell)

    add_event = _async(_runs.add_event)
    list = _async(_queries.list_runs)
    count = _async(_queries.count_runs)
    change_runs = _async(_changes.change_runs)
    select = _async(_channels.select)
    send = _async(_channels.send)
    recv = _async(_channels.recv)
    make_channel = _async(_channels.make_channel)
    get_channel = _async(_channels.get_channel)
    close_channel = _async(_channels.close_channel)
    delete_channel = _async(_channels.delete_channel)
    resolve = _async(_channels.resolve)
    reject = _async(_channels.reject)
    put_limit = _async(_takes.put_limit)
    free = _async(_takes.free)
    set_schedule = _async(_schedules.set_schedule)
    get_schedule = _async(_schedules.get_schedule)
    list_schedules = _async(_schedules.list_schedules)
    pause_schedule = _async(_schedules.pause_schedule)
    resume_schedule = _async(_schedules.resume_schedule)
    trigger_schedule = _async(_schedules.trigger_schedule)
    remove_schedule = _async(_schedules.remove_schedule)

    @overload
    async def get_value(self, shown: object, returns: TypeForm[T]) -> T: ...
    @overload
    async def get_value(self, shown: object, returns: Any = Any) -> Any: ...
    async def get_value(self, shown: object, returns: Any = Any) -> Any:
        """As `Client.get_value`."""
        return await self._drive(_runs.read_value(self._namespace, shown, returns, "value"))

    @overload
    def run(self, id: str) -> "AsyncRun[Any]": ...
    @overload
    def run(self, id: Workflow[Any, T], key: str) -> "AsyncRun[T]": ...
    def run(self, id: str | Workflow[Any, Any], key: str | None = None) -> "AsyncRun":
        """As `Client.run`."""
        found = _runs.find(id, key)
        return AsyncRun(self, found.id, _returns=found.returns)

    async def aclose(self) -> None:
        """Closes the idle connections."""
        await asyncio.wrap_future(_background.submit(self._close()))

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    async def _drive(self, call: Call[T]) -> T:
        refuse_in_workflow("a client")
        with closing(call):
            return await drive(call, self._send)

    async def _send(self, request: Request) -> NodeResponse:
        with self._sending(request) as sending:
            return await asyncio.wrap_future(_background.submit(sending))


@dataclass(frozen=True)
class AsyncRun(Generic[Out]):
    """`Run` for asyncio. It has the same methods, which you await. Read `subscribe` with `async for`."""

    client: AsyncClient = field(repr=False)
    id: str
    created: bool = field(default=False, compare=False)
    _returns: Any = field(default=Any, compare=False, repr=False)

    get = _async_of_run(_runs.get)
    tell = _async_of_run(_runs.tell)
    timeline = _async_of_run(_runs.timeline)
    cancel = _async_of_run(_runs.cancel)
    terminate = _async_of_run(_runs.terminate)
    resume = _async_of_run(_changes.resume)
    retry = _async_of_run(_changes.retry)
    reset = _async_of_run(_changes.reset)
    settle = _async_of_run(_changes.settle)

    @overload
    async def ask(
        self,
        name: str,
        data: object,
        returns: TypeForm[T],
        *,
        timeout: Duration | None = ASK_SECONDS,
        headers: Mapping[str, str] | None = None,
        request_id: str | None = None,
    ) -> T: ...
    @overload
    async def ask(
        self,
        name: str,
        data: object = None,
        returns: Any = Any,
        *,
        timeout: Duration | None = ASK_SECONDS,
        headers: Mapping[str, str] | None = None,
        request_id: str | None = None,
    ) -> Any: ...
    async def ask(
        self,
        name: str,
        data: object = None,
        returns: Any = Any,
        *,
        timeout: Duration | None = ASK_SECONDS,
        headers: Mapping[str, str] | None = None,
        request_id: str | None = None,
    ) -> Any:
        """As `Run.ask`."""
        space = self.client._namespace
        call = _runs.ask(space, self.id, name, data, returns, timeout=timeout, headers=headers, request_id=request_id)
        return await self.client._drive(call)

    @overload
    async def vars(self, returns: TypeForm[T], *, until: Until = None, timeout: Duration | None = None) -> T: ...
    @overload
    async def vars(self, returns: Any = Any, *, until: Until = None, timeout: Duration | None = None) -> Any: ...
    async def vars(self, returns: Any = Any, *, until: Until = None, timeout: Duration | None = None) -> Any:
        """As `Run.vars`."""
        return await self.client._drive(_runs.variables(self.client._namespace, self.id, returns, until, timeout))

    @overload
    async def result(self, *, timeout: Duration | None = None) -> Out: ...
    @overload
    async def result(self, returns: TypeForm[T], *, timeout: Duration | None = None) -> T: ...
    @overload
    async def result(self, returns: Any, *, timeout: Duration | None = None) -> Any: ...
    async def result(self, returns: Any = Any, *, timeout: Duration | None = None) -> Any:
        """As `Run.result`."""
        return await self.client._drive(_runs.result(self.client._namespace, self.id, returns, timeout, self._returns))

    @overload
    def subscribe(
        self, name: str, returns: TypeForm[T], *, from_: int = 0, run: str | None = None, follow: bool = True
    ) -> AsyncIterator[Published[T]]: ...
    @overload
    def subscribe(
        self, name: str, returns: Any = Any, *, from_: int = 0, run: str | None = None, follow: bool = True
    ) -> AsyncIterator[Published[Any]]: ...
    async def subscribe(
        self, name: str, returns: Any = Any, *, from_: int = 0, run: str | None = None, follow: bool = True
    ) -> AsyncIterator[Published[Any]]:
        """As `Run.subscribe`."""
        reader = Reader(self.client._namespace, self.id, name, from_, run, follow)
        while not reader.is_over:
            for published in await self.client._drive(reader.page(returns)):
                yield published

    async def fork(
        self,
        *,
        id: str | None = None,
        from_: str | None = None,
        version: str | int | None = None,
        force: bool = False,
        if_plan: str | None = None,
    ) -> "AsyncRun[Out]":
        """As `Run.fork`."""
        started = await self.client._drive(
            _changes.fork(self.client._namespace, self.id, id, from_, version, force, if_plan)
        )
        return AsyncRun(self.client, started.id, started.created, self._returns)

    async def preview_fork(
        self, *, id: str | None = None, from_: str | None = None, version: str | int | None = None, force: bool = False
    ) -> RetryPlan:
        """As `Run.preview_fork`."""
        call = _changes.preview_fork(self.client._namespace, self.id, id, from_, version, force)
        return await self.client._drive(call)
