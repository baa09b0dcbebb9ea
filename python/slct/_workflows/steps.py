"""`@slct.step`: a function with side effects, whose result a run stores. attempts.py runs it."""

import asyncio
import copy
import functools
from collections.abc import Callable, Coroutine
from typing import Any, Concatenate, Generic, ParamSpec, Protocol, TypeVar, overload

from .._decode import decode_whole
from .._request import Duration, given, milliseconds
from .blocking import block, can_block
from .execution import Branch, current
from .outer_variables import warn_of_assignments
from .step_definitions import Definition, Retry, StepCall
from .threads import refuse_handed_step
from .waits import Pending, begin, named, wait

P = ParamSpec("P")
Q = ParamSpec("Q")
R = TypeVar("R", covariant=True)
T = TypeVar("T")


class Step(Generic[P, R]):
    """The result of `@slct.step`. Outside of workflow code, and inside another step, it is an ordinary function."""

    def __init__(self, definition: Definition) -> None:
        self._definition = definition
        self._bound: tuple[object, ...] = ()
        functools.update_wrapper(self, definition.function, updated=())
        # With these, `inspect` takes it for a function, and frameworks see whether it is a coroutine function.
        for name in ("__code__", "__defaults__", "__kwdefaults__", "__globals__"):
            if hasattr(definition.function, name):
                setattr(self, name, getattr(definition.function, name))

    @overload
    def __call__(self: "Step[Q, Coroutine[Any, Any, T]]", /, *args: Q.args, **kwargs: Q.kwargs) -> Pending[T]: ...
    @overload
    def __call__(self, /, *args: P.args, **kwargs: P.kwargs) -> R: ...
    def __call__(self, /, *args: Any, **kwargs: Any) -> Any:
        definition, branch = self._definition, current.get()
        if branch is None:
            refuse_handed_step(definition.name)
            return definition.function(*self._bound, *args, **kwargs)
        if definition.is_async:
            return self._in_workflow(branch, args, kwargs)
        if not can_block():
            name = definition.name
            branch.execution.refuse(f"The step {name} is a plain def. In a coroutine, write `await {name}.aio(…)`")
        return block(self._in_workflow(branch, args, kwargs))

    @overload
    def aio(self: "Step[Q, Coroutine[Any, Any, T]]", /, *args: Q.args, **kwargs: Q.kwargs) -> Pending[T]: ...
    @overload
    def aio(self, /, *args: P.args, **kwargs: P.kwargs) -> Pending[R]: ...
    def aio(self, /, *args: Any, **kwargs: Any) -> Any:
        """Lets an `async def` await the step, even if the step is a plain `def`. Such a step runs in a thread."""
        if (branch := current.get()) is not None:
            return self._in_workflow(branch, args, kwargs)
        refuse_handed_step(self._definition.name)
        call = functools.partial(self._definition.function, *self._bound, *args, **kwargs)
        return call() if self._definition.is_async else asyncio.to_thread(call)

    @overload
    def __get__(self, instance: None, owner: type | None = None) -> "Step[P, R]": ...
    @overload
    def __get__(self: "Step[Concatenate[Any, Q], T]", instance: object, owner: type | None = None) -> "Step[Q, T]": ...
    def __get__(self, instance: object, owner: type | None = None) -> Any:
        if instance is None or self._bound:
            return self
        method: Any = copy.copy(self)
        method._bound, method.__wrapped__ = (instance,), functools.partial(self._definition.function, instance)
        return method

    def __copy__(self) -> "Step[P, R]":
        twin = object.__new__(type(self))
        vars(twin).update(vars(self))
        return twin

    def __reduce__(self) -> Any:
        """Pickles it by name, as a function."""
        function = self._definition.function
        return (getattr, (self._bound[0], function.__name__)) if self._bound else function.__qualname__

    def __repr__(self) -> str:
        return f"<step {self._definition.name}>"

    def _in_workflow(self, branch: Branch, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Pending[Any]:
        # The coroutine may run in a task of `gather`, whose stack does not have the calling line.
        place = branch.here()
        call = StepCall(self._definition, self._bound + args, kwargs)
        return named(_perform(call, place), self._definition.name, place)


async def _perform(call: StepCall, place: str | None) -> Any:
    definition = call.definition
    branch, returns = begin(f"This call of the step {definition.name}"), definition.returns
    operation = branch.expect(branch.issue("step", place, definition.command))
    if not branch.scope.is_over:
        branch.execution.steps[operation.op], operation.step = call, definition.name
    event = await wait(branch, operation, "step")
    return decode_whole(event.get("Value"), returns, f"the result of {definition.name}")


class _Decorator(Protocol):
    def __call__(self, function: Callable[P, T], /) -> Step[P, T]: ...


@overload
def step(
    function: Callable[P, T],
    /,
    *,
    name: str | None = None,
    retry: Retry | None = None,
    timeout: Duration | None = None,
    heartbeat: Duration | None = None,
) -> Step[P, T]: ...
@overload
def step(
    *,
    name: str | None = None,
    retry: Retry | None = None,
    timeout: Duration | None = None,
    heartbeat: Duration | None = None,
) -> _Decorator: ...
def step(
    function: Callable[..., Any] | None = None,
    /,
    *,
    name: str | None = None,
    retry: Retry | None = None,
    timeout: Duration | None = None,
    heartbeat: Duration | None = None,
) -> Any:
    """Makes a step of a function. A run stores its result as JSON, and reads that by the return hint.

    Args:
        name: The default is the function's name. Renaming a step changes the workflows that call it.
        retry: The policy for exceptions other than Failure.
        timeout: An attempt fails if it takes longer.
        heartbeat: An attempt fails if it does not call `slct.current_step().heartbeat()` for so long.
    """
    times = given(timeout=milliseconds(timeout), heartbeat=milliseconds(heartbeat))

    def define(function: Callable[..., Any], /) -> Step[Any, Any]:
        if not callable(function):
            raise TypeError(f"slct.step takes a function, and its options as keywords: {function!r}")
        warn_of_assignments(function, "a step")
        return Step(Definition(function, name or function.__name__, retry, times))

    return define if function is None else define(function)
