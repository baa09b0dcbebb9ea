"""Exceptions as errors of the protocol and back, and the operations that have caused them."""

import builtins
import typing
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from .._errors import Failure, SlctError, describe, hide_secrets, main_error, trace_of
from .._http.request import given
from .._remote_errors import read_error, split_details
from .._subclasses import blank, class_named, mixed_class, name_of, with_attributes, write_classes
from .._values.decode import WHOLE, decode_as, shown
from .._values.encode import encode_with_forms
from .._values.forms import revive, stored_json
from .guard import places
from .session.wire import Wire

# The most exceptions that are followed from one.
ERRORS_MAX = 2048
# One request stores the error of a task twice.
DETAILS_BYTES_MAX = 1984 * 1024

_GROUP: Any = getattr(builtins, "BaseExceptionGroup", ())
_NO_ATTRIBUTE = ". Only a subclass of Failure keeps its public attributes, and none from an activity. Use its details"


class Interruption(str):
    """The message of a CancelledError. Only that passes through `gather`, tasks and `timeout` unchanged."""

    causes: Sequence[str] = ()


def leaves_of(error: BaseException) -> list[BaseException]:
    members: Any = getattr(error, "exceptions", ())
    return [leaf for one in members for leaf in leaves_of(one)] if isinstance(error, _GROUP) else [error]


def bug_in(error: BaseException) -> BaseException | None:
    return next((leaf for leaf in leaves_of(error) if not isinstance(leaf, Failure | TimeoutError)), None)


def write_bug(error: BaseException, place: str | None = None) -> Wire:
    message = describe(error)[1]
    if isinstance(error, AttributeError) and isinstance(error.obj, Failure) and "_received" in vars(error.obj):
        message += _NO_ATTRIBUTE
    bug = {"Do": "bug", "Message": message, "Frames": [], **trace_of(error), "Class": type(error).__name__}
    return {**bug, "Place": place} if (place := places.of_error(error) or place) else bug


def write_error(error: BaseException, *, is_of_task: bool = False) -> Wire:
    """A Failure that an operation has raised is passed on as it came. That of a task has only its details."""
    code, message = describe(error)
    main = main_error(error)
    wire: Wire = {"Message": message, "Code": code, **trace_of(error)}
    if not isinstance(main, Failure):
        return wire
    if not is_of_task and (received := vars(main).get("_received")):
        wire = {**received, "Message": received["Message"] if main is error else message, "Code": code}
    elif type(main) is not Failure:
        wire["Class"] = name_of(type(main))
    try:
        details = encode_with_forms(main.details, "details")
        if is_of_task and len(stored_json(details)) > DETAILS_BYTES_MAX:
            raise SlctError("too_large", f"they have more than {DETAILS_BYTES_MAX} bytes")
        details = details if is_of_task else with_attributes(details, main)
    except Exception as problem:
        return {**wire, "Message": f"{message} (its details are left out: {describe(problem)[1]})"}
    return wire if details is None else {**wire, "Details": details}


def write_step_error(error: BaseException) -> Wire:
    """The error of an attempt. If it ends the step, the workflow can catch it by its class."""
    wire = write_error(error) | given(Details=write_classes(main_error(error)))
    # Libraries repeat the URL that they could not reach, and an agent passes the message on to its model.
    return wire | {"Message": hide_secrets(wire["Message"])}


def write_uncaught(error: BaseException) -> Wire:
    """The error with which workflow code has ended. It must be no bug."""
    wire, main = write_error(error), main_error(error)
    if isinstance(main, Failure):
        return wire
    return wire | {"Code": "timeout", "Message": wire["Message"] if str(main) else "The time of a wait is over"}


def read_failure(wire: Wire, causes: Sequence[str]) -> Failure:
    """A subclass is built without its constructor, which may take anything."""
    failure = plain = read_error(wire)
    kind = mixed_class(wire.get("Details")) or class_named(wire.get("Class"))
    if kind is not None and not issubclass(kind, _GROUP):
        failure = blank(kind)
        failure.args, failure.__cause__ = plain.args, plain.__cause__
        vars(failure).update(vars(plain) | _read_attributes(kind, split_details(wire.get("Details"))[1]))
    vars(failure).update(_received=wire, _causes=causes)
    return failure.with_traceback(plain.__traceback__)


def add_causes(error: BaseException, causes: Sequence[str]) -> None:
    vars(error)["_more_causes"] = [*vars(error).get("_more_causes", ()), *causes]


def causes_of(error: BaseException) -> list[str]:
    errors, seen = [error], {id(error)}
    causes: list[str] = []
    for one in errors:
        causes += [*vars(one).get("_causes", ()), *vars(one).get("_more_causes", ())]
        causes += [op for arg in one.args if isinstance(arg, Interruption) for op in arg.causes]
        # `raise … from None` hides the context from people, but its operation has still led to this error.
        for other in (*(leaves_of(one) if isinstance(one, _GROUP) else ()), one.__cause__ or one.__context__):
            if other is not None and id(other) not in seen and len(errors) < ERRORS_MAX:
                seen.add(id(other))
                errors.append(other)
    return list(dict.fromkeys(causes))


def _read_attributes(kind: type, attributes: Wire) -> Wire:
    read = {name: shown(one) for name, one in attributes.items()}
    with suppress(Exception):
        hints = typing.get_type_hints(kind.__init__) | typing.get_type_hints(kind)  # type: ignore[misc]
        for name in read.keys() & hints.keys():
            with suppress(SlctError):
                read[name] = decode_as(WHOLE, revive(attributes[name]), hints[name], name)
    return read
