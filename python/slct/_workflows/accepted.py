"""Reads the values that reach workflow code, so that a replay gets what the first execution has got."""

import time
from typing import Any, Literal, TypeAlias

from .._errors import Failure, SlctError
from .._values.decode import Reading, decode_as, has_checks
from .._values.encode import invalid
from .._values.forms import plain
from .._values.hints import cached
from .._values.matching import has_record
from .._values.pydantic_types import future_from
from .definitions import Workflow
from .guard.defaults import filled_in
from .inputs import json_of
from .replay.execution import Execution, branch_for
from .session.wire import Wire
from .steps.plain_data import hash_of

Source: TypeAlias = Literal["step", "state", "run", "sender"]
"""Who has written a value: a step or a loop of this run, another run as its result, or any program."""

_ADVICE = "so a replay would read another value. Send that field, or give it the default None"
_VARIES = f"lacks a field whose default changes, such as a new UUID or the current time, {_ADVICE}"
_MISSING = "{} is missing, and its default changes, such as a new UUID or the current time, " + _ADVICE
_NO_LONGER = (
    "The run has accepted its input, but its type refuses it now: {}. Make the type accept it again, and resume the "
    "run. A validator that needs the time can use slct.now()"
)

_has_record = cached(has_record)


def read_input(workflow: Workflow[Any, Any], start: Wire) -> tuple[Any, ...]:
    """The arguments of the function. Only an input that the run has not accepted yet can fail it."""
    execution, value = branch_for("await").execution, start.get("Input")
    if not workflow._takes(value):
        return ()
    is_accepted = execution.is_replay and not start.get("Unaccepted")
    try:
        return (read_sent(execution, value, workflow._accepts, "input", is_accepted=is_accepted),)
    except SlctError as error:
        if is_accepted:
            raise ValueError(_NO_LONGER.format(error.message)) from None
        raise Failure(error.message, error.code, error.details) from None


def read_sent(execution: Execution, value: Any, hint: Any, path: str, *, is_accepted: bool) -> Any:
    """Reads a value whose sender can be refused. Raises `invalid_value`, also if a replay would get another result."""
    reading, since_ms = _reading_of(execution, "sender"), 0 if is_accepted else None
    read = _decode(execution, reading, value, hint, path, since_ms)
    if read is value or hint is Any or (written := json_of(read)) == plain(value):
        return read
    if json_of(_decode(execution, reading, value, hint, path, since_ms)) != written:
        raise invalid(path, _VARIES)
    if not is_accepted and any(one.has_changing_factory for one in filled_in(read, value, path)):
        raise invalid(path, _VARIES)
    return read


def read_result(value: Any, hint: Any, path: str, *, source: Source) -> Any:
    """Reads a value that cannot be sent again. Raises `invalid_value` if it does not fit its hint.

    A value that is lost pauses the run, and so does a default that changes.
    """
    execution = branch_for("await").execution
    # A loop has had its state before, so that counts as accepted.
    reading, since_ms = _reading_of(execution, source), 0 if source == "state" else _time_of_reading(execution)
    try:
        read = _decode(execution, reading, value, hint, path, since_ms)
    except SlctError as error:
        if error.details.get("reason") == "lost":
            execution.refuse(error.message)
        raise
    if read is value or not _has_record(hint) or not (filled := list(filled_in(read, value, path))):
        return read
    changing = [one for one in filled if one.has_changing_factory]
    if not changing and any(one.is_computed for one in filled):
        again = filled_in(_decode(execution, reading, value, hint, path, since_ms), value, path)
        pairs = zip(filled, again, strict=False)
        changing = [one for one, other in pairs if one.is_computed and _differ(one.value, other.value)]
    if changing:
        execution.refuse_if_new(_MISSING.format(changing[0].path))
    return read


def _reading_of(execution: Execution, source: Source) -> Reading:
    return Reading(
        sets_all_fields=lambda: source == "run" or execution.has_quirk("sentFields"),
        is_own=source in ("step", "state"),
        is_strict=not execution.is_replay and source != "state",
    )


def _time_of_reading(execution: Execution) -> int | None:
    """Code may have caught the refusal of a result, so a replay judges it by the time of its event."""
    if not execution.is_replay:
        return None
    # Validators read the clock of the machine, and the virtual time of a test tells nothing of that.
    return execution.now if execution.now <= time.time() * 1000 else 0


def _decode(execution: Execution, reading: Reading, value: Any, hint: Any, path: str, since_ms: int | None) -> Any:
    """With `since_ms`, a time that must be in the future may also have passed since then."""
    if not has_checks(hint):
        return decode_as(reading, value, hint, path)
    execution.has_checked = True
    try:
        return decode_as(reading, value, hint, path)
    except SlctError:
        if since_ms is None:
            raise
    with future_from(since_ms / 1000):
        return decode_as(reading, value, hint, path)


def _differ(one: Any, other: Any) -> bool:
    return hash_of(one, "") != hash_of(other, "")
