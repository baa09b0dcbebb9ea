"""The forms that JSON has for bytes and for large values: docs/reference/routes.md. This module has no I/O.

Inputs, results, signals, requests and promises have them. Channels, variables and details are plain JSON.
"""

import base64
import json
import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

MARK = "$slct"

# No store has this key. A program that does not know encoded values takes one for a large value that is missing, and so
# never gives it to the code.
ENCODED_MARK = f"slctv1~encoded~~0~{'0' * 24}~{'0' * 64}"

_KEY = re.compile(r"slctv1~[\w.-]{1,64}~[\w.-]{0,40}~\d{1,15}~[0-9a-f]{24}~[0-9a-f]{64}", re.ASCII)
_encode = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode


def to_json(value: Any) -> bytes:
    return _encode(value).encode(errors="backslashreplace")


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


def is_form(value: dict[str, Any]) -> bool:
    return MARK in value and (is_reference(value) or is_bytes(value) or is_escaped(value) or is_encoded(value))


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
    elif isinstance(value, dict | list):
        for member in value.values() if isinstance(value, dict) else value:
            if isinstance(member, dict | list):
                yield from forms_in(member)


def references_in(value: Any) -> list[dict[str, Any]]:
    """A reference is a whole value, except in the list of a batch."""
    return [form for form in forms_in(value) if is_reference(form)]


def revive(value: Any, downloaded: dict[str, Any] | None = None) -> Any:
    """A copy with the bytes and the escaped objects of `value`, and with what was downloaded for these keys."""
    if isinstance(value, list):
        return [revive(item, downloaded) for item in value]
    if not isinstance(value, dict):
        return value
    if not is_form(value):
        return {name: revive(member, downloaded) for name, member in value.items()}
    # Anyone can send a signal, so the text of a form may be anything.
    with suppress(ValueError):
        if is_bytes(value):
            return base64.b64decode(value["base64"])
        if is_escaped(value):
            return json.loads(value["json"])
    return (downloaded or {}).get(value[MARK], value)
