"""Applies the codecs of a worker to the messages of a session, so that the host gets no plain value."""

import logging
from collections.abc import Sequence
from typing import Any

from ..._errors import SlctError
from ..._http.request import given
from ..._values.codecs import Codecs
from ..._values.forms import is_encoded_for_channel
from ..._values.large import Large, encode_packed
from .wire import Wire

log = logging.getLogger("slct.worker")

# The service cuts the reason of a pause, and nothing could decode a part of it.
BUG_BYTES_MAX = 650

_WITH_STORED_VALUE = frozenset({"call", "spawn", "resolve", "tell", "ask", "reply", "loop", "next", "end"})
_WITH_CHANNEL_VALUE = frozenset({"cancel", "close"})
_REFUSED = "the value does not fit its type"


def encode_declaration(codecs: Codecs, declaration: Wire) -> Wire:
    """Takes the first request, which has the inputs and the headers of schedules. A writer requires its codec."""

    def encode_schedule(schedule: Wire) -> Wire:
        options = schedule["Options"] | given(headers=codecs.encode_headers(schedule["Options"].get("headers")))
        return {**schedule, "Input": codecs.encode(schedule["Input"]), "Options": options}

    workflows = [{"RequireCodec": True, **one} if codecs.writer else one for one in declaration["Workflows"]]
    return declaration | given(
        Workflows=workflows, Schedules=[encode_schedule(one) for one in declaration.get("Schedules", ())] or None
    )


def encode_command(codecs: Codecs, command: Wire) -> Wire:
    """A `Large` stays, because its upload encodes it."""
    if codecs.writer is None:
        return command
    do, encoded = command["Do"], dict(command)
    if "Value" in command and do in _WITH_STORED_VALUE:
        encoded["Value"] = encode_packed(codecs, command["Value"], _named_child(command))
    elif do in ("call", "spawn", "ask"):
        encoded["Value"] = encode_packed(codecs, None, _named_child(command))
    elif do in _WITH_CHANNEL_VALUE and command.get("Value") is not None:
        encoded["Value"] = codecs.encode_for_channel(command["Value"])
    if "Error" in command:
        error = command["Error"]
        # The caller of a request gets only the message and the code.
        is_refusal = do == "reply"
        refusal = {**error, "Message": codecs.encode_text(error["Message"])}
        encoded["Error"] = refusal if is_refusal else codecs.encode_error(error)
    return encoded | _other_fields(codecs, command)


def _named_child(command: Wire) -> str | None:
    key = command.get("Options", {}).get("id") if command["Do"] in ("call", "spawn") else None
    return None if key is None else f"{command.get('Queue', command['Name'])}/{key}"


def _other_fields(codecs: Codecs, command: Wire) -> Wire:
    match command["Do"]:
        case "select":
            return {"Cases": [_encode_case(codecs, case) for case in command["Cases"]]}
        case "call" | "spawn" if "headers" in (options := command.get("Options", {})):
            return {"Options": {**options, "headers": codecs.encode_headers(options["headers"])}}
        case "headers":
            return {"Value": codecs.encode_headers(command["Value"])}
        case "step":
            return {"Args": codecs.encode_hash(command["Args"])}
        case "map":
            return {"Fingerprint": codecs.encode_hash(command["Fingerprint"])}
        case "refuse":
            # The message can quote the value.
            log.warning("A run refuses a value: %s", command["Message"])
            return {"Message": _REFUSED}
        case "bug":
            # The log has the causes.
            place = f" ({command['Place']})" if "Place" in command else ""
            text = _cut(command["Message"], BUG_BYTES_MAX - len(place.encode())) + place
            whole = _cut("\n    at ".join([text, *command.get("Frames", ())]), BUG_BYTES_MAX)
            return {"Message": codecs.encode_text(whole), "Frames": [], "Cause": None, "Place": None}
    return {}


def _cut(text: str, bytes_max: int) -> str:
    return text.encode()[: max(0, bytes_max)].decode(errors="ignore")


def _encode_case(codecs: Codecs, case: Wire) -> Wire:
    return {**case, "Value": codecs.encode_for_channel(case["Value"])} if "Send" in case else case


def encode_outcome(codecs: Codecs, outcome: Wire) -> Wire:
    """Takes the fields of `ended`."""
    encoded = dict(outcome)
    if "Value" in outcome and not isinstance(outcome["Value"], Large):
        encoded["Value"] = codecs.encode(outcome["Value"])
    if "Error" in outcome:
        encoded["Error"] = codecs.encode_error(outcome["Error"])
    if "Writes" in outcome:
        encoded["Writes"] = codecs.encode_text(outcome["Writes"])
    return encoded


def decode_event(codecs: Codecs, event: Wire) -> None:
    """Decodes all but the value in place, because that may need a download. Raises `encoded` and `bad_answer`."""
    has_reason = is_encoded_for_channel(event.get("Cancel", {}).get("Details"))
    for holder in (event, event.get("Start", {})):
        for name in holder.keys() & {"Headers", "Error", "Cancel", "Writes"}:
            holder[name] = codecs.decode(holder[name])
    if has_reason and isinstance(reason := event["Cancel"]["Details"], str):
        event["Cancel"]["Message"] = reason


def decode_if_possible(codecs: Codecs, wire: Any) -> Any:
    """Decodes a value that only informs the program, such as a report or the details of an earlier attempt."""
    try:
        return codecs.decode(wire) if codecs else wire
    except SlctError as error:
        log.warning("The worker ignores a value that it cannot decode: %s", error)
        return None


def fields_of(input: Any, paths: Sequence[str]) -> Wire:
    """An input that has only these fields. An object is no key or weight, so its content stays here."""
    fields: Wire = {}
    for path in paths:
        *outer, name = path.split(".")
        source, target = input, fields
        for part in outer:
            source, target = _members_of(source).get(part), target.setdefault(part, {})
            if not isinstance(target, dict):
                break
        if isinstance(target, dict) and name in (members := _members_of(source)):
            is_simple = isinstance(members[name], str | int | float | None)
            target.setdefault(name, members[name] if is_simple else {})
    return fields


def _members_of(value: Any) -> Wire:
    """Lists the members as JavaScript does, because a limit can name an item of a list, or its length."""
    if isinstance(value, list):
        return {str(at): item for at, item in enumerate(value)} | {"length": len(value)}
    return value if isinstance(value, dict) else {}
