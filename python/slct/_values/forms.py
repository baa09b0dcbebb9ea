"""The forms in which JSON holds what it has no type for: docs/api/values.md. This module has no I/O.

`revive` turns JSON of the service into a tree, in which bytes are bytes and each other form is a `Form`. decode.py
makes the Python value of such a tree.
"""

import base64
import json
import math
import re
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

MARK = "$slct"

# No store has this key. A program that does not know encoded values takes one for a large value that is missing, and so
# never gives it to the code.
ENCODED_MARK = f"slctv1~encoded~~0~{'0' * 24}~{'0' * 64}"

_KEY = re.compile(r"slctv1~[\w.-]{1,64}~[\w.-]{0,40}~\d{1,15}~[0-9a-f]{24}~[0-9a-f]{64}", re.ASCII)
_encode = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode


@dataclass(slots=True)
class Form:
    """Stands for `{"$slct": name, "value": value, **fields}`."""

    name: str
    value: Any
    fields: dict[str, Any]


_CONTAINERS = frozenset({list, dict, Form})


def to_json(value: Any) -> bytes:
    return _encode(value).encode(errors="backslashreplace")


def stored_json(value: Any) -> bytes:
    """Takes JSON with forms. Pydantic prints floats faster, but in its own way, so compare no hashes of the result."""
    if (write := getattr(sys.modules.get("pydantic_core"), "to_json", None)) is not None:
        # It refuses a lone surrogate.
        with suppress(Exception):
            return bytes(write(value))
    return to_json(value)


def from_json(content: bytes) -> Any:
    """Raises ValueError. It uses the faster parser of pydantic if the program has loaded that."""
    if (read := getattr(sys.modules.get("pydantic_core"), "from_json", None)) is not None:
        with suppress(ValueError):
            return read(content)
    return json.loads(content.decode())


def is_reference(value: Any) -> bool:
    if not isinstance(value, dict) or not isinstance(key := value.get(MARK), str):
        return False
    return type(value.get("bytes")) in (int, float) and _KEY.fullmatch(key) is not None and key != ENCODED_MARK


def is_bytes(value: Any) -> bool:
    return isinstance(value, dict) and value.get(MARK) == "bytes" and isinstance(value.get("base64"), str)


def is_escaped(value: Any) -> bool:
    return isinstance(value, dict) and value.get(MARK) == "escaped" and isinstance(value.get("json"), str)


def is_encoded(value: Any) -> bool:
    if not isinstance(value, dict) or value.get(MARK) != ENCODED_MARK:
        return False
    return isinstance(value.get("codec"), str) and isinstance(value.get("base64"), str)


def is_encoded_for_channel(value: Any) -> bool:
    return isinstance(value, dict) and value.get(MARK) == "encoded" and is_encoded(value.get("value"))


def has_value(value: dict[str, Any]) -> bool:
    """Whether this is the JSON of a `Form`."""
    return isinstance(name := value.get(MARK), str) and "value" in value and name not in ("encoded", ENCODED_MARK)


def is_form(value: dict[str, Any]) -> bool:
    return MARK in value and any(test(value) for test in (has_value, is_reference, is_bytes, is_escaped, is_encoded))


def is_special(value: dict[str, Any]) -> bool:
    """Whether a reader would take this dict for something else than its fields."""
    if not isinstance(name := value.get(MARK), str):
        return False
    return is_form(value) or "value" in value or (name == "history" and "chan" in value)


def write_bytes(content: bytes | bytearray | memoryview) -> dict[str, str]:
    return {MARK: "bytes", "base64": base64.b64encode(bytes(content)).decode()}


def write_escaped(lookalike: dict[str, Any]) -> dict[str, str]:
    return {MARK: "escaped", "json": _encode(lookalike)}


def hash_in(reference: dict[str, Any]) -> str:
    """The SHA-256 of the object, in hex."""
    return str(reference[MARK]).rpartition("~")[2]


def forms_in(value: Any) -> Iterator[dict[str, Any]]:
    if isinstance(value, dict) and is_form(value):
        yield value
    if isinstance(value, dict | list):
        members = value.values() if isinstance(value, dict) else value
        for member in () if _is_flat(members) else members:
            if isinstance(member, dict | list):
                yield from forms_in(member)


def references_in(value: Any) -> list[dict[str, Any]]:
    """A reference is a whole value, except in the list of a batch."""
    return [form for form in forms_in(value) if is_reference(form)]


def revive(value: Any, downloaded: dict[str, Any] | None = None) -> Any:
    """The tree of this JSON. `downloaded` has the trees of its references, by their keys."""
    return _revive(value, lambda form: (downloaded or {}).get(form[MARK], form))


def revive_inline(value: Any) -> Any:
    """Raises LookupError if the value has a reference, or a part that a codec has written."""
    return _revive(value, _refuse)


def _refuse(_: object) -> Any:
    raise LookupError


def _revive(value: Any, look_up: Callable[[dict[str, Any]], Any]) -> Any:
    if isinstance(value, list):
        return value if _is_flat(value) else [_revive(item, look_up) for item in value]
    if not isinstance(value, dict):
        return value
    is_valued = MARK in value and has_value(value)
    if is_valued or not is_form(value):
        members = value.copy()
        for name, member in value.items():
            if type(member) in _CONTAINERS:
                members[name] = _revive(member, look_up)
        return Form(members.pop(MARK), members.pop("value"), members) if is_valued else members
    # Anyone can send a signal, so the text of a form may be anything.
    try:
        if is_bytes(value):
            return base64.b64decode(value["base64"])
        if is_escaped(value):
            return json.loads(value["json"])
    except ValueError:
        return value
    return look_up(value)


def has_forms(tree: Any) -> bool:
    if not isinstance(tree, (list, dict)):
        return isinstance(tree, Form)
    members = tree.values() if isinstance(tree, dict) else tree
    return not _is_flat(members) and any(map(has_forms, members))


def plain(tree: Any) -> Any:
    """The plain view, which a reader without forms gets: a date is its text, and a set is a list. Bytes stay."""
    if isinstance(tree, list):
        return tree if _is_flat(tree) else [plain(item) for item in tree]
    if isinstance(tree, dict):
        return {name: plain(member) for name, member in tree.items()}
    if not isinstance(tree, Form):
        return tree
    view = plain(tree.value)
    with suppress(ValueError, TypeError):
        if tree.name == "number" and math.isfinite(float(view)):
            return float(view)
        if tree.name in ("map", "dict") and all(type(key) in (str, int, float) for key, _ in view):
            members = {str(key): member for key, member in view}
            return members if len(members) == len(view) else view
    return {MARK: tree.name, "value": view} if tree.name == "lost" else view


def _is_flat(members: Any) -> bool:
    return _CONTAINERS.isdisjoint(map(type, members))
