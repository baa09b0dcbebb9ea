"""What workflow code can do without a wait: read the time and its run, draw numbers, log, and mark changes."""

import logging
import re
from collections.abc import Callable, MutableMapping
from datetime import datetime, timedelta, timezone
from typing import TYPE_CHECKING, Any, ParamSpec
from uuid import UUID

from .._values.encode import encode_with_forms
from .definitions import Workflow
from .guard.forgotten import check_discarded
from .replay.blocking import invoke
from .replay.execution import Info, branch_for, current
from .steps.definitions import parameters_of
from .steps.steps import Step

P = ParamSpec("P")

_EPOCH = datetime.fromtimestamp(0, timezone.utc)
_TIME_IN_KEY = re.compile(r"-(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3})Z(-[\da-f]{8})?$")
_ORDERED = re.compile(r"[0-9]+([.-][0-9]+)*")

if TYPE_CHECKING:
    _Adapter = logging.LoggerAdapter[logging.Logger]
else:
    _Adapter = logging.LoggerAdapter


class _Log(_Adapter):
    def isEnabledFor(self, level: int) -> bool:
        branch = current.get()
        is_silent = branch is not None and (branch.execution.is_replay or branch.scope.is_over)
        return not is_silent and super().isEnabledFor(level)

    def process(self, msg: Any, kwargs: MutableMapping[str, Any]) -> tuple[Any, MutableMapping[str, Any]]:
        if (branch := current.get()) is not None:
            kwargs["extra"] = {"run_id": branch.execution.info.id, **(kwargs.get("extra") or {})}
        return msg, kwargs


log = _Log(logging.getLogger("slct.workflow"), {})
"""Writes to the logger `slct.workflow`, and is silent in replays. In workflow code, its records have `run_id`."""


def now() -> datetime:
    """Returns the time of the run's last event, such as the end of a step, in UTC. It stands still while code runs."""
    return _EPOCH + timedelta(milliseconds=branch_for("slct.now").execution.now)


def random() -> float:
    """Returns a number from 0 to below 1 that is the same in a replay. Do not use it for secrets."""
    return branch_for("slct.random").random.random()


def uuid() -> UUID:
    """Returns a UUID that is the same in a replay."""
    return UUID(int=branch_for("slct.uuid").random.getrandbits(128), version=4)


def info() -> Info:
    """Returns the ID, the workflow, the key, the version and the headers of this run."""
    return branch_for("slct.info").execution.info


def scheduled_at() -> datetime | None:
    """Returns the time for which a schedule has started this run, in UTC, however late the run begins.

    A fork has the time of its original. Other runs get None.
    """
    execution = branch_for("slct.scheduled_at").execution
    if found := _TIME_IN_KEY.search(execution.info.key):
        return datetime.fromisoformat(found[1]).replace(tzinfo=timezone.utc)
    return None if execution.scheduled_at is None else _EPOCH + timedelta(milliseconds=execution.scheduled_at)


def set_vars(**values: object) -> None:
    """Sets variables, which clients read with `run.vars()`. Other variables keep their values."""
    branch = branch_for("slct.set_vars")
    branch.send({"Do": "vars", "Value": encode_with_forms(values, "vars")}, branch.here())


def defer(compensation: Callable[P, object], /, *args: P.args, **kwargs: P.kwargs) -> None:
    """Registers a compensation: a step or workflow code that is called if the run fails or is cancelled.

    In `gather`, a `TaskGroup` or `slct.map`, register it in the task that awaits the step, because these raise if one
    of their tasks does. See docs/sdk/guide.md#compensation.
    """
    if isinstance(compensation, Workflow):
        raise TypeError(
            f"defer takes a function. To start a child, write slct.defer(slct.call, {compensation.name}, …)"
        )
    if not callable(compensation):
        raise TypeError("defer takes a function and its arguments: slct.defer(refund, receipt)")
    branch = branch_for("slct.defer")
    key, place = f"undo {len(branch.execution.compensations) + 1}", branch.here()
    if (problem := _wrong_arguments(compensation, args, kwargs)) is not None:
        branch.execution.refuse_if_new(f"The compensation of slct.defer cannot take its arguments: {problem}")

    async def compensate() -> None:
        branch.place = place
        result = await invoke(compensation, *args, **kwargs)
        check_discarded(branch, result)

    if not branch.scope.is_over:
        branch.execution.compensations[key] = branch, compensate
        branch.send({"Do": "defer", "Op": branch.path, "Key": key}, place)


def _wrong_arguments(function: Any, args: tuple[object, ...], kwargs: dict[str, object]) -> TypeError | None:
    if isinstance(function, Step):
        parameters, args = function._definition.parameters, (*function._bound, *args)
    else:
        parameters = parameters_of(function)
    try:
        if parameters is not None:
            parameters.bind(*args, **kwargs)
    except TypeError as error:
        return error
    return None


def since(version: str | int) -> bool:
    """Marks a change that came with `version`. See docs/sdk/changing-code.md#mark-a-change."""
    branch, version = branch_for("slct.since"), str(version)
    execution, op = branch.execution, branch.next_op
    is_old = any(one["Version"] == version and op.startswith(one.get("In") or "") for one in execution.older)
    moved = execution.moved
    if not is_old and moved is not None and moved != version and not _is_older(version, than=moved):
        iteration = re.match(r".*@\d+\.", op)
        execution.older.append({"Version": version, "In": iteration[0] if iteration else ""})
        is_old = True
    branch.send({"Do": "since", "Op": branch.path, "Version": version, "Value": not is_old}, branch.here())
    return not is_old


def _is_older(version: str, *, than: str) -> bool:
    """Only versions of the same form have an order: 2 and 10, or 1.9 and 1.10."""
    if not _ORDERED.fullmatch(version) or re.sub("[0-9]+", "0", version) != re.sub("[0-9]+", "0", than):
        return False
    return [int(one) for one in re.split("[.-]", version)] < [int(one) for one in re.split("[.-]", than)]
