"""Gives each tool call of an agent an ID with a random suffix. The provider keeps seeing its own.

Many models repeat their IDs. The Agents SDK remembers an approval by that ID, and programs name inboxes after it.
"""

import re
import secrets
from collections.abc import Iterable
from typing import Any

from ..session.wire import Wire

_MARK = "-slct"
_SUFFIX_BYTES = 6
_SUFFIX = re.compile(f"{_MARK}[0-9a-f]{{{2 * _SUFFIX_BYTES}}}$")


def with_unique_ids(output: Iterable[Wire]) -> list[Wire]:
    """The items of an answer, as the step stores them."""
    latest: dict[str, str] = {}
    items = []
    for item in output:
        given = item.get("call_id")
        if not isinstance(given, str):
            items.append(item)
            continue
        # If the provider executes a tool, the output names the call.
        if not str(item.get("type")).endswith("_output"):
            latest[given] = f"{given}{_MARK}{secrets.token_hex(_SUFFIX_BYTES)}"
        items.append(item | {"call_id": latest.get(given, given)})
    return items


def with_given_ids(input: Any) -> Any:
    """The input of a model call, with the IDs that the provider has given."""
    if not isinstance(input, list):
        return input
    return [_with_given_id(item) for item in input]


def _with_given_id(item: Any) -> Any:
    own = item.get("call_id") if isinstance(item, dict) else None
    return item | {"call_id": _SUFFIX.sub("", own)} if isinstance(own, str) else item
