"""A step as it is defined, and one call of it."""

import functools
import inspect
import math
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal, NamedTuple

from ..._http.request import Duration, given, milliseconds
from ..._values.large import Large, write_lost
from ..._values.scalars import INTEGER_MAX
from ..._worker.activity import is_async, signature_of
from ..agent.tool_context import ToolContext
from ..definitions import Limits, result_hint_of
from ..session.wire import Wire
from .arguments import Arguments
from .limits import StepLimits
from .plain_data import Copy, is_global

# The context of an agent counts as a variable that is read later, because all its tools can read it.
CONTEXT_VARIABLE = "ctx.context"

_CHANGES_ARGUMENT = (
    "the step changes an argument, and the workflow reads it later in the variable {}. A replay would lose that "
    "change, so return the value instead"
)


@dataclass(frozen=True)
class Retry:
    """The retry policy of a step or an activity.

    Args:
        attempts: The most attempts, after which the step fails. By default it is retried for about an hour, and then
            pauses its run. With 1, the step runs at most once. `math.inf` is no limit.
        first: The pause after the first attempt, 1 s by default. Jitter shortens each pause by up to 20 %.
        max: The longest pause, a minute by default.
        factor: Each pause is so many times as long as the previous one. The default is 2.
        never: Errors that are not retried, as codes or as classes of exceptions. A class or its name also matches its
            subclasses.
        exhausted: What follows the last attempt. With "fail" the step fails. With "pause" its run is paused, and a
            resume gives the step all its attempts again. The default is "fail" with `attempts` and in a compensation.
    """

    attempts: int | float | None = None
    first: Duration | None = None
    max: Duration | None = None
    factor: float | None = None
    never: Sequence[str | type[BaseException]] = ()
    exhausted: Literal["fail", "pause"] | None = None


def write_retry(retry: Retry | None) -> Wire | None:
    if retry is None:
        return None
    if not isinstance(retry, Retry):
        raise TypeError(f"retry takes a policy, such as slct.Retry(attempts=3): {retry!r}")
    return given(
        attempts=INTEGER_MAX if retry.attempts == math.inf else retry.attempts,
        first=milliseconds(retry.first),
        max=milliseconds(retry.max),
        factor=retry.factor,
        never=[one if isinstance(one, str) else one.__name__ for one in _never(retry)] or None,
        exhausted=retry.exhausted,
    )


def _never(retry: Retry) -> Sequence[str | type[BaseException]]:
    return [retry.never] if isinstance(retry.never, str | type) else retry.never


class Definition:
    """What a step shares with the bound methods that are made of it."""

    def __init__(
        self,
        function: Callable[..., Any],
        name: str,
        retry: Retry | None,
        times: Wire,
        concurrency: Limits = None,
        rate: Limits = None,
    ) -> None:
        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            raise TypeError(f"The step {name} cannot yield: return a list, or use slct.current_step().publish")
        self.function = function
        self.name = name
        self.is_async = is_async(function)
        # A plain decorator hides the `async def` below it.
        self.wraps_async = is_async(inspect.unwrap(function))
        self.command = {"Name": name, **given(Options=given(retry=write_retry(retry)) | times or None)}
        self.never = _never(retry or Retry())
        has_limits = concurrency is not None or rate is not None
        # A key names a parameter of the function that the user has written, below any decorator.
        written = parameters_of(inspect.unwrap(function)) if has_limits else None
        self.limits = StepLimits(name, written, concurrency=concurrency, rate=rate) if has_limits else None

    @functools.cached_property
    def returns(self) -> Any:
        try:
            written = signature_of(self.function).return_annotation
        except ValueError:
            # Some functions in C have no signature.
            return Any
        return result_hint_of(self.function, written)

    @functools.cached_property
    def parameters(self) -> inspect.Signature | None:
        return parameters_of(self.function)

    @functools.cached_property
    def positions(self) -> tuple[str, ...] | None:
        """The names of the parameters, if each one takes one argument by its position."""
        all_of = self.parameters.parameters if self.parameters else {}
        return tuple(all_of) if all(one.kind <= one.POSITIONAL_OR_KEYWORD for one in all_of.values()) else None


def parameters_of(function: Callable[..., Any]) -> inspect.Signature | None:
    """Returns the parameters of the outermost function, because a decorator may add arguments."""
    options: dict[str, Any] = {"follow_wrapped": False}
    if sys.version_info >= (3, 14):
        from annotationlib import Format

        options["annotation_format"] = Format.FORWARDREF
    try:
        return inspect.signature(function, **options)
    except (TypeError, ValueError):
        return None


class StepCall(NamedTuple):
    definition: Definition
    # The instance of a method. It is never copied.
    bound: tuple[Any, ...]
    arguments: Arguments
    context: ToolContext | None
    # The variables that the workflow reads after this call, each with its value and the globals of its module.
    variables: Mapping[str, tuple[Any, dict[str, Any]]]

    def for_attempt(self) -> tuple[tuple[Any, ...], dict[str, Any], Copy | None]:
        """The positional arguments and the keywords of one attempt, and its copy of the agent's context."""
        args, kwargs = self.arguments.for_attempt()
        if (context := self.context) is None:
            return self.bound + args, kwargs, None
        own = context.for_attempt()
        args = tuple(context.with_copy(one, own) for one in args)
        return self.bound + args, {name: context.with_copy(one, own) for name, one in kwargs.items()}, own

    def ended(self, outcome: Wire, context: Copy | None) -> Wire:
        """The fields of the message `ended`, which tells the host the outcome of this attempt."""
        if "Error" not in outcome and (variable := self._changed_variable()) is not None:
            kept = (
                {}
                if isinstance(outcome.get("Value"), Large)
                else {"variable": variable, "result": outcome.get("Value")}
            )
            return outcome | {"Value": write_lost(_CHANGES_ARGUMENT.format(variable), is_change=True) | kept}
        if self.context is None or context is None or ("Error" in outcome and not outcome.get("Final")):
            return outcome
        writes = self.context.writes(context)
        return writes if "Value" in writes else outcome | writes

    def _changed_variable(self) -> str | None:
        """Returns a variable of the workflow that has an argument which the attempt has changed."""
        changed = self.arguments.changed() if self.variables else []
        for name, (value, module) in self.variables.items() if changed else ():
            parts = Copy(value, is_context=name == CONTEXT_VARIABLE).twins
            if not is_global(value, module) and any(id(one) in parts and not is_global(one, module) for one in changed):
                return name
        return None
