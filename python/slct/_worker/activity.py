"""An activity: the parameters of its function, and the outcome of an attempt."""

import functools
import inspect
import logging
import sys
import typing
from collections.abc import Callable, Sequence
from types import SimpleNamespace, UnionType
from typing import Any

from .._errors import Failure, SlctError, describe, is_listed, main_error
from .._http.request import given
from .._interceptors import AttemptCall, Hook, call_within
from .._values.decode import Reading, check_readable, decode_as
from .._values.forms import plain
from .._values.large import pack_result
from .._workflows.failures import write_error
from .._workflows.session.wire import Wire
from .runner import Job
from .task import Task

log = logging.getLogger("slct.worker")


# An attempt that asks for a pause does not count against the retry policy, unless that has only one attempt.
RELEASED: Wire = {"Error": {"Message": "Its worker has given the attempt up", "Code": "worker_died"}, "RetryAfter": 500}


class Activity:
    """A function, and which of its parameters get the input and the task."""

    def __init__(self, function: Callable[..., Any], hooks: Sequence[Hook] = ()) -> None:
        self._function = function
        self._hooks = hooks
        self.is_async = is_async(function)
        self._signature = signature_of(function)
        self._input, self._task = self._assign_parameters()
        # The type of the input.
        self.accepts: Any = Any

    def resolve_hints(self) -> None:
        """Evaluates the hints again, because they may name a class that was defined after the function."""
        self._input, self._task = self._assign_parameters()
        written = self._signature.parameters[self._input].annotation if self._input else inspect.Parameter.empty
        if written is inspect.Parameter.empty:
            return
        try:
            self.accepts = resolve_hint(written, self._function, {})
        except NameError as error:
            raise TypeError(f"The input type of {self._function!r} must be known in its module: {error}") from None
        try:
            # A function with a default can be called without an input.
            if self._input is not None and not self._has_default(self._input):
                check_readable(self.accepts)
        except TypeError as error:
            raise TypeError(f"{self._function!r} can get no input: {error}") from None

    def job(self, input: Any, task: Task, on_end: Callable[[Wire], object]) -> Job[Wire]:
        code, raised = functools.partial(self.call, input, task), functools.partial(_raised, task)
        return Job(code, self.is_async, task._cancelled, functools.partial(_returned, task), raised, on_end)

    def call(self, input: Any, task: Task) -> Any:
        if not self._hooks:
            return self._call(input, task)
        attempt = AttemptCall(task.id, task.activity, plain(input), task.headers, task.attempt)
        return call_within(self._hooks, attempt, functools.partial(self._call, input, task))

    def _call(self, input: Any, task: Task) -> Any:
        values: dict[str, Any] = {} if self._task is None else {self._task: task}
        if self._input is not None and (input is not None or not self._has_default(self._input)):
            values[self._input] = _read_input(input, self.accepts)
        bound = self._signature.bind_partial()
        bound.arguments.update(values)
        bound.apply_defaults()
        return self._function(*bound.args, **bound.kwargs)

    def _assign_parameters(self) -> tuple[str | None, str | None]:
        """The names of the parameters for the input and for the task."""
        function = self._function
        hints = {
            name: _resolve_if_possible(parameter.annotation, function)
            for name, parameter in self._signature.parameters.items()
            if parameter.kind not in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD)
        }
        by_name = "task" if hints.get("task") is inspect.Parameter.empty else None
        task = next((name for name, hint in hints.items() if _is_task(hint)), by_name)
        others = [name for name in hints if name != task]
        for name in others[1:]:
            if self._has_default(name):
                continue
            if task is not None:
                raise TypeError(f"{function!r} has the parameter {name}, but an activity gets only an input and a Task")
            if not _may_be_task(hints[name]):
                raise TypeError(f"{function!r} has two inputs, but an activity gets one: make a dataclass of them")
            task = name
        return (others[0] if others else None), task

    def _has_default(self, name: str) -> bool:
        return self._signature.parameters[name].default is not inspect.Parameter.empty


def is_async(function: Callable[..., Any]) -> bool:
    return inspect.iscoroutinefunction(function) or inspect.iscoroutinefunction(type(function).__call__)


def signature_of(function: Callable[..., Any]) -> inspect.Signature:
    if sys.version_info >= (3, 14):
        from annotationlib import Format

        # By default it would evaluate hints whose classes are not defined yet.
        return inspect.signature(function, annotation_format=Format.FORWARDREF)
    return inspect.signature(function)


def resolve_hint(written: Any, function: Callable[..., Any], fallbacks: dict[str, Any]) -> Any:
    inner = inspect.unwrap(getattr(function, "func", function))
    names = getattr(inner, "__globals__", None) or getattr(inspect.getmodule(inner), "__dict__", {})
    missing = {name: value for name, value in fallbacks.items() if name not in names}
    holder = SimpleNamespace(__annotations__={"hint": written})
    return typing.get_type_hints(holder, names, missing, include_extras=True)["hint"]


def _resolve_if_possible(written: Any, function: Callable[..., Any]) -> Any:
    """Only the hint of the input must be known. A module may import the others under `TYPE_CHECKING`."""
    try:
        return resolve_hint(written, function, {"Task": Task, "slct": SimpleNamespace(Task=Task)})
    except Exception:
        return Any


def _is_task(hint: Any) -> bool:
    origin, args = typing.get_origin(hint), typing.get_args(hint)
    if origin is typing.Annotated:
        return _is_task(args[0])
    if origin in (typing.Union, UnionType):
        return any(map(_is_task, args))
    return hint is Task


def _may_be_task(hint: Any) -> bool:
    if hint in (inspect.Parameter.empty, Any, object) or not isinstance(hint, type):
        return True
    bases: tuple[object, ...] = hint.__mro__
    return Task in bases or typing.Protocol in bases


def _read_input(input: Any, hint: Any) -> Any:
    """Another attempt would meet the same value."""
    try:
        return decode_as(Reading(is_strict=True), input, hint, "input")
    except SlctError as error:
        raise Failure(error.message, error.code, error.details) from None


def _returned(task: Task, output: object) -> Wire:
    return RELEASED if task.cancelled else {"Value": pack_result(output, "result", "The result")}


def _raised(task: Task, error: BaseException, is_interrupted: bool) -> Wire:
    main = main_error(error)
    if task.cancelled or (is_interrupted and not isinstance(main, Failure)):
        return RELEASED
    code, message = describe(error)
    log.warning(
        "Attempt %d of %s (%s) failed: %s: %s", task.attempt, task.activity, task.id, code, message, exc_info=error
    )
    is_final = isinstance(main, Failure) or is_listed(main, task._never)
    return given(Error=write_error(error, is_of_task=True), Final=is_final or None, RetryAfter=task._retry_after)
