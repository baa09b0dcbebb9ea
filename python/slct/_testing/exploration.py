"""The Python side of an exploration: its scenario, and one play after the other."""

import inspect
import traceback
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Protocol, TypeAlias

from .._client.client import Client
from .._errors import Failure, SlctError, frames_of
from .._http.request import given
from .._subclasses import class_named
from .._workflows.definitions import Workflow
from .._workflows.steps.steps import Step
from .transports import Control

Signals: TypeAlias = Mapping[str, object] | Sequence[tuple[str, object]]

ANY: Any = object()


class _Cluster(Protocol):
    @property
    def client(self) -> Client: ...


class ExplorationFailed(AssertionError):
    """The message names the plan, and what went wrong in it. The cause is the error of that play."""


def step_names(steps: bool | Sequence[object]) -> bool | list[object]:
    if isinstance(steps, bool):
        return steps
    listed = [steps] if isinstance(steps, str | Step) else steps
    return [one._definition.name if isinstance(one, Step) else one for one in listed]


def scenario_of(
    workflow: Workflow[Any, Any], input: object, signals: Signals, expect: Any, *, may_fail: bool
) -> Callable[[_Cluster], None]:
    def scenario(cluster: _Cluster) -> None:
        __tracebackhide__ = True
        run = cluster.client.start(workflow, input, id="1")
        for name, data in signals.items() if isinstance(signals, Mapping) else signals:
            try:
                run.tell(name, data)
            except SlctError as error:
                if error.code != "ended":
                    raise
        try:
            outcome = run.result()
        except Failure as failure:
            outcome = failure
        if _fits(outcome, expect, may_fail):
            return
        problem = f"{run.id} has {_words_for(outcome)}"
        if expect is not ANY:
            problem += ", which `expect` refuses" if _is_predicate(expect) else f", but {expect!r} was expected"
        if isinstance(outcome, Failure):
            raise AssertionError("\n    at ".join([problem, *outcome.frames])) from outcome
        raise AssertionError(problem)

    return scenario


def play_all(control: Control, options: Mapping[str, Any], scenario: Callable[[], object]) -> int:
    __tracebackhide__ = True
    errors: dict[int, BaseException] = {}
    progress = control.call("explore", **options)
    while "Play" in progress:
        if (error := _error_of(scenario)) is not None:
            errors[progress["Play"]] = error
        progress = control.call("explore/next", **given(Error=None if error is None else _describe(error)))
    if "Failed" in progress:
        message = progress["Failed"].replace('plan: "', 'plan="', 1)
        raise ExplorationFailed(message) from errors.get(progress.get("Cause"))
    runs: int = progress["Runs"]
    return runs


def _error_of(scenario: Callable[[], object]) -> BaseException | None:
    __tracebackhide__ = True
    try:
        outcome = scenario()
    except BaseException as error:
        # `pytest.fail` and `pytest.raises` raise no Exception.
        if isinstance(error, Exception) or type(error).__name__ == "Failed":
            return error
        raise
    if inspect.iscoroutine(outcome):
        outcome.close()
        raise TypeError("A scenario is a plain def, and uses `cluster.client`")
    return None


def _describe(error: BaseException) -> str:
    title = f"{type(error).__name__}: {error}".removeprefix("AssertionError: ")
    frames = frames_of(reversed(list(traceback.walk_tb(error.__traceback__))))
    return "\n    at ".join([title, *frames]).encode(errors="backslashreplace").decode()


def _is_predicate(expect: object) -> bool:
    return callable(expect) and not isinstance(expect, type)


def _fits(outcome: object, expect: Any, may_fail: bool) -> bool:
    if expect is ANY:
        return may_fail or not isinstance(outcome, Failure)
    if _is_predicate(expect):
        return bool(expect(outcome))
    if not isinstance(outcome, Failure):
        return isinstance(outcome, expect) if isinstance(expect, type) else bool(outcome == expect)
    kind = class_named(outcome.class_name) or Failure
    if isinstance(expect, Failure):
        return issubclass(kind, type(expect)) and outcome.code == expect.code
    return isinstance(expect, type) and issubclass(expect, Failure) and issubclass(kind, expect)


def _words_for(outcome: object) -> str:
    if isinstance(outcome, Failure):
        return f"failed with {outcome.class_name or 'Failure'}: {outcome} ({outcome.code})"
    return f"returned {outcome!r}"
