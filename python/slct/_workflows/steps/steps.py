"""`@slct.step`: a function with side effects, whose result a run stores. attempts.py runs it."""

import asyncio
import copy
import functools
import inspect
from collections.abc import Callable, Coroutine
from contextlib import suppress
from types import FunctionType
from typing import TYPE_CHECKING, Any, Concatenate, Generic, ParamSpec, Protocol, TypeVar, overload

from ..._errors import SlctError
from ..._http.request import Duration, given, milliseconds
from ..._values.forms import Form
from ..accepted import read_result
from ..agent.tool_context import ToolContext, context_in
from ..agent.tool_keys import current_call
from ..definitions import Limits
from ..guard.outer_variables import outer_changes, read_later, refuse_changes
from ..guard.threads import refuse_handed_step
from ..replay.blocking import block, can_block
from ..replay.execution import Branch, current
from ..replay.waits import Pending, begin, named, wait
from ..session.wire import Wire
from .arguments import Arguments
from .definitions import CONTEXT_VARIABLE, Definition, Retry, StepCall
from .plain_data import are_atoms, hash_of, iterator_in

P = ParamSpec("P")
Q = ParamSpec("Q")
R = TypeVar("R", covariant=True)
T = TypeVar("T")

_ITERATOR = (
    "The step {} gets an iterator ({}), which its first attempt would use up. Pass a list or bytes, or make the "
    "iterator in the step"
)
_NO_COPY = "The step {} gets the context of an agent, which cannot be copied. Make it a dataclass that has this object"
_CONFLICT = (
    "The step {} and other code have both changed {} while the step ran, so one change would be lost. Return the value "
    "from the step, and change the context in the tool that calls it"
)


class Step(Generic[P, R]):
    """The result of `@slct.step`. Outside of workflow code, and inside another step, it is an ordinary function."""

    def __init__(self, definition: Definition) -> None:
        self._definition = definition
        self._outer_changes = outer_changes(definition.function)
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
        if definition.is_async or (definition.wraps_async and not can_block()):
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
        return call() if self._definition.is_async else _call_in_thread(call)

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

    if not TYPE_CHECKING:

        @property
        def __class__(self) -> type:
            """A model of pydantic takes any attribute but a function for a field."""
            return FunctionType if inspect.isfunction(self._definition.function) else Step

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
        definition = self._definition
        is_simple = are_atoms(values := (*args, *kwargs.values()))
        large = () if is_simple else branch.execution.large_arguments.among(values)
        texts = {id(one.at_call.original): one.text for one in large}
        # The salt keeps equal arguments of two runs from having one hash.
        args_hash = hash_of(self._by_name(branch, args, kwargs), str(branch.execution.seed), texts)
        if not is_simple:
            _refuse_iterators(branch, definition.name, values, set(texts))
        context = None if is_simple else context_in(values)
        if context is not None and not context.is_copied:
            branch.execution.refuse_if_new(_NO_COPY.format(definition.name))
        refuse_changes(branch.execution, definition.function, self._outer_changes, f"The step {definition.name}")
        arguments = Arguments(args, kwargs, large)
        variables = read_later() if arguments.can_change else {}
        if arguments.can_change and (tool := current_call.get()) is not None:
            variables[CONTEXT_VARIABLE] = tool.context, {}
        call = StepCall(definition, self._bound, arguments, context, variables)
        command = definition.command | {"Args": args_hash}
        if definition.limits:
            try:
                limits = definition.limits.options_for((*self._bound, *args), kwargs)
                command["Options"] = command.get("Options", {}) | limits
            except (TypeError, ValueError) as error:
                branch.execution.refuse_if_new(str(error))
        return named(_perform(call, command, place), definition.name, place)

    def _by_name(self, branch: Branch, args: tuple[Any, ...], kwargs: dict[str, Any]) -> object:
        """Returns the arguments by their names. It pauses the run if they do not fit the step."""
        if (parameters := self._definition.parameters) is None:
            return args, kwargs
        names = self._definition.positions
        if names is not None and not (kwargs or self._bound) and len(names) == len(args):
            return dict(zip(names, args, strict=True))
        try:
            return parameters.bind(*(None for _ in self._bound), *args, **kwargs).arguments
        except TypeError as error:
            # In a replay the journal may have the failure of this call, and what the code has made of it.
            if not branch.execution.is_replay:
                branch.execution.refuse(f"The step {self._definition.name} cannot take these arguments: {error}")
            return args, kwargs


async def _call_in_thread(call: Callable[[], Any]) -> Any:
    result = await asyncio.to_thread(call)
    return await result if inspect.iscoroutine(result) else result


def _refuse_iterators(branch: Branch, step: str, arguments: object, plain: set[int]) -> None:
    # Data that is nested too deeply is not copied either.
    with suppress(RecursionError):
        if (found := iterator_in(arguments, plain)) is not None:
            branch.execution.refuse_if_new(_ITERATOR.format(step, type(found).__name__))


async def _perform(call: StepCall, command: Wire, place: str | None) -> Any:
    definition = call.definition
    branch, returns = begin(f"This call of the step {definition.name}"), definition.returns
    execution = branch.execution
    if branch.handled_error is not None:
        command["Handling"] = True
    if execution.has_checked:
        command["Checkpoint"] = True
        execution.has_checked = False
    if (tool := current_call.get()) is not None and (owner := tool.owner_of_key(branch, definition.name)) is not None:
        command["KeyOf"] = owner
    operation = branch.expect(branch.issue("step", place, command))
    if tool is not None and "KeyOf" in command:
        tool.add(definition.name, operation)
    if not branch.scope.is_over:
        execution.steps[operation.op], operation.step = call, definition.name
    try:
        event = await wait(branch, operation, "step")
    finally:
        if operation.event is not None:
            call.arguments.write_back()
            if call.context is not None and "Writes" in operation.event:
                _apply_writes(branch, definition.name, call.context, operation.event["Writes"])
    return read_result(_needed_of(event.get("Value"), call), returns, f"the result of {definition.name}", source="step")


def _apply_writes(branch: Branch, step: str, context: ToolContext, writes: str) -> None:
    try:
        conflict = context.apply(writes, branch.execution.restored)
    except SlctError as error:
        branch.execution.refuse(f"The step {step} has changed the context of its agent, but {error.message}")
    if conflict is not None:
        branch.execution.refuse(_CONFLICT.format(step, conflict))


def _needed_of(result: Any, call: StepCall) -> Any:
    """What a step has lost pauses the run only until the code no longer needs it."""
    if not isinstance(result, Form) or result.name != "lost":
        return result
    if "variable" in result.fields and result.fields["variable"] not in call.variables:
        return result.fields.get("result")
    return None if call.definition.returns is type(None) and "change" not in result.fields else result


class _Decorator(Protocol):
    @overload
    def __call__(self, function: Callable[P, Coroutine[Any, Any, T]], /) -> Step[P, Pending[T]]: ...
    @overload
    def __call__(self, function: Callable[P, T], /) -> Step[P, T]: ...


@overload
def step(
    function: Callable[P, Coroutine[Any, Any, T]],
    /,
    *,
    name: str | None = None,
    retry: Retry | None = None,
    timeout: Duration | None = None,
    heartbeat: Duration | None = None,
) -> Step[P, Pending[T]]: ...
@overload
def step(
    function: Callable[P, T],
    /,
    *,
    name: str | None = None,
    retry: Retry | None = None,
    timeout: Duration | None = None,
    heartbeat: Duration | None = None,
    concurrency: Limits = None,
    rate: Limits = None,
) -> Step[P, T]: ...
@overload
def step(
    *,
    name: str | None = None,
    retry: Retry | None = None,
    timeout: Duration | None = None,
    heartbeat: Duration | None = None,
    concurrency: Limits = None,
    rate: Limits = None,
) -> _Decorator: ...
def step(
    function: Callable[..., Any] | None = None,
    /,
    *,
    name: str | None = None,
    retry: Retry | None = None,
    timeout: Duration | None = None,
    heartbeat: Duration | None = None,
    concurrency: Limits = None,
    rate: Limits = None,
) -> Any:
    """Makes a step of a function. A run stores its result, and the return hint converts one of another type.

    A return hint that only type checkers can resolve converts nothing. A step can be a method. It does not see the
    context variables of the workflow, so pass their values as arguments. See docs/sdk/guide.md#steps.

    A result that cannot be stored pauses the run, because the step has had its effect. To continue without that
    result, give the step the return hint `None`, and resume the run.

    The arguments can be anything, and every attempt gets them as they were at the call:

    - The step gets a copy of *plain data*: numbers, strings, dates, lists, tuples, sets, dicts, and the dataclasses and
      pydantic models that have only plain data. Its changes reach the original when it has ended, but not in a
      replay. So they pause the run if the workflow reads that data later.
    - An iterator, such as `zip(…)`, a generator or a file, pauses the run, because an attempt would use it up.
    - It gets any other object itself, such as a client, a dataclass with `eq=False`, or the `self` of a method.

    The run stores no arguments, but a hash of 32 bits of their plain data. If a replay has other arguments for a stored
    result, the run is paused with `code_changed`. A higher version may change them, but must not swap two calls.

    A reader of the run could test guesses against the hash. So pass a short secret such as a PIN as pydantic's
    `SecretStr`, or inside an object. Those are not hashed.

    Args:
        name: The default is the function's name. Renaming a step changes the workflows that call it.
        retry: The policy for exceptions other than Failure.
        timeout: An attempt fails if it takes longer.
        heartbeat: An attempt fails if it does not call `slct.current_step().heartbeat()` for so long.
        concurrency: The most attempts that run at once, across all runs and workers. See
            docs/sdk/limits.md#limit-a-step.
        rate: The most attempts that begin in a period, such as `"100/m"`.
    """
    times = given(timeout=milliseconds(timeout), heartbeat=milliseconds(heartbeat))

    def define(function: Callable[..., Any], /) -> Step[Any, Any]:
        if not callable(function):
            raise TypeError(f"slct.step takes a function, and its options as keywords: {function!r}")
        return Step(Definition(function, name or function.__name__, retry, times, concurrency, rate))

    return define if function is None else define(function)
