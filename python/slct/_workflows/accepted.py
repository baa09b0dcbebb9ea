"""Reads the values that reach workflow code, so that a replay gets what the first execution has got."""

import contextvars
import time
from contextlib import suppress
from typing import Any

from .._decode import decode_whole, has_checks
from .._encode import invalid
from .._errors import Failure, SlctError
from .._hints import cached
from .._matching import has_record
from .._pydantic import future_from
from .defaults import filled_in
from .definitions import Workflow
from .execution import Branch, Execution, Scope, branch_for, current
from .inputs import json_of
from .plain_data import hash_of
from .wire import Wire

_ADVICE = "so a replay would read another value. Send that field, or give it the default None"
_VARIES = f"lacks a field whose default changes, such as a new UUID or the current time, {_ADVICE}"
_MISSING = "{} is missing, and its default changes, such as a new UUID or the current time, " + _ADVICE
_NO_LONGER = (
    "The run has accepted its input, but its type refuses it now: {}. Make the type accept it again, and resume the "
    "run. A validator that needs the time can use slct.now()"
)
_DRIFTS = (
    "the type of {} changes its value each time that it is read. A validator or `__post_init__` must leave its own "
    "result as it is"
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
    since_ms = 0 if is_accepted else None
    read = _decode(execution, value, hint, path, since_ms)
    if read is value or (written := json_of(read)) == value:
        return read
    if json_of(_decode(execution, value, hint, path, since_ms)) != written:
        raise invalid(path, _VARIES)
    if _has_record(hint):
        _warn_of_drift(execution, value, read, hint, path)
    if (field := next((one for one in filled_in(read, value, path) if one.has_changing_factory), None)) is not None:
        if not is_accepted:
            raise invalid(path, _VARIES)
        execution.warn_once(_MISSING.format(field.path))
    return read


def read_result(value: Any, hint: Any, path: str, *, is_state: bool = False) -> Any:
    """Reads a value that cannot be sent again, so a default that changes pauses the run. Raises `invalid_value`.

    `is_state`: a loop has had this value before, so it counts as accepted.
    """
    execution = branch_for("await").execution
    since_ms = 0 if is_state else _time_of_reading(execution)
    read = _decode(execution, value, hint, path, since_ms)
    if hint is not Any and (is_state or _has_record(hint)):
        _warn_of_drift(execution, value, read, hint, path)
    if read is value or not _has_record(hint) or not (filled := list(filled_in(read, value, path))):
        return read
    changing = [one for one in filled if one.has_changing_factory]
    if not changing and any(one.is_computed for one in filled):
        again = filled_in(_decode(execution, value, hint, path, since_ms), value, path)
        pairs = zip(filled, again, strict=False)
        changing = [one for one, other in pairs if one.is_computed and _differ(one.value, other.value)]
    # A run that has gone on with such a value must be able to end.
    if changing and execution.is_replay:
        execution.warn_once(_MISSING.format(changing[0].path))
    elif changing:
        execution.refuse(_MISSING.format(changing[0].path))
    return read


def _warn_of_drift(execution: Execution, value: Any, read: Any, hint: Any, path: str) -> None:
    """A validator that turns euros into cents runs when a record is built, and again each time that it is read."""
    if execution.is_replay or not has_checks(hint) or (written := json_of(read)) == value:
        return
    # A replay skips this reading, so a validator must not send commands or draw the numbers of a real branch.
    scope, context = Scope(execution, None), contextvars.copy_context()
    scope.end()
    context.run(current.set, Branch(execution, "", scope))
    with suppress(SlctError):
        if json_of(context.run(decode_whole, written, hint, path)) != written:
            execution.warn_once(_DRIFTS.format(path))


def _time_of_reading(execution: Execution) -> int | None:
    """Code may have caught the refusal of a result, so a replay judges it by the time of its event."""
    if not execution.is_replay:
        return None
    # Validators read the clock of the machine, and the virtual time of a test tells nothing of that.
    return execution.now if execution.now <= time.time() * 1000 else 0


def _decode(execution: Execution, value: Any, hint: Any, path: str, since_ms: int | None) -> Any:
    """With `since_ms`, a time that must be in the future may also have passed since then."""
    if hint is Any:
        return value
    if not has_checks(hint):
        return decode_whole(value, hint, path)
    execution.has_checked = True
    try:
        return decode_whole(value, hint, path)
    except SlctError:
        if since_ms is None:
            raise
    with future_from(since_ms / 1000):
        return decode_whole(value, hint, path)


def _differ(one: Any, other: Any) -> bool:
    return hash_of(one, "") != hash_of(other, "")
