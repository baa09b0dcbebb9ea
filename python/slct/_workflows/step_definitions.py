"""A step as it is defined, and one call of it."""

import functools
import inspect
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Literal, NamedTuple

from .._activity import is_async, signature_of
from .._request import Duration, given, milliseconds
from .definitions import hint_of
from .wire import Wire


@dataclass(frozen=True)
class Retry:
    """The retry policy of a step or an activity.

    Args:
        attempts: The most attempts, 10 by default. With 1, the step runs at most once.
        first: The pause after the first attempt, 1 s by default. Jitter shortens each pause by up to 20 %.
        max: The longest pause, a minute by default.
        factor: Each pause is so many times as long as the previous one. The default is 2.
        never: Errors that are not retried, as codes or as classes of exceptions.
        exhausted: What follows the last attempt. With "fail", the default, the step fails. With "pause" its run is
            paused, and a resume gives the step all its attempts again.
    """

    attempts: int | None = None
    first: Duration | None = None
    max: Duration | None = None
    factor: float | None = None
    never: Sequence[str | type[BaseException]] = ()
    exhausted: Literal["fail", "pause"] = "fail"


def write_retry(retry: Retry | None) -> Wire | None:
    if retry is None:
        return None
    return given(
        attempts=retry.attempts,
        first=milliseconds(retry.first),
        max=milliseconds(retry.max),
        factor=retry.factor,
        never=[one if isinstance(one, str) else one.__name__ for one in _never(retry)] or None,
        exhausted=None if retry.exhausted == "fail" else retry.exhausted,
    )


def _never(retry: Retry) -> Sequence[str | type[BaseException]]:
    return [retry.never] if isinstance(retry.never, str | type) else retry.never


class Definition:
    """What a step shares with the bound methods that are made of it."""

    def __init__(self, function: Callable[..., Any], name: str, retry: Retry | None, times: Wire) -> None:
        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            raise TypeError(f"The step {name} cannot yield: return a list, or use slct.current_step().publish")
        self.function = function
        self.name = name
        self.is_async = is_async(function)
        self.final_errors = tuple(one for one in _never(retry or Retry()) if isinstance(one, type))
        self.command = {"Name": name, **given(Options=given(retry=write_retry(retry)) | times or None)}

    @functools.cached_property
    def returns(self) -> Any:
        try:
            written = signature_of(self.function).return_annotation
        except ValueError:
            # Some functions in C have no signature.
            return Any
        return hint_of(self.function, written)


class StepCall(NamedTuple):
    definition: Definition
    args: tuple[Any, ...]
    kwargs: dict[str, Any]
