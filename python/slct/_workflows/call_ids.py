"""Gives each tool call of an agent an ID that no other call of its run has. The provider keeps seeing its own.

Many models repeat their IDs. The Agents SDK remembers an approval by that ID, and programs name inboxes after it. A
call keeps the model's ID only where that is certainly unused. Otherwise it gets a random suffix.
"""

import re
import secrets
from collections.abc import Iterable
from typing import Any
from weakref import WeakKeyDictionary

from .execution import Branch, Execution
from .wire import Wire

_MARK = "-slct"
_SUFFIX_BYTES = 6
_SUFFIX = re.compile(f"{_MARK}[0-9a-f]{{{2 * _SUFFIX_BYTES}}}$")
_LATER_ITERATION = re.compile(r"@[1-9]")

_used_in: WeakKeyDictionary[Execution, set[str]] = WeakKeyDictionary()


class CallIds:
    """The IDs of one model call. Workflow code makes it, and the step of that call uses it."""

    def __init__(self, branch: Branch) -> None:
        self._used = _used_in.setdefault(branch.execution, set())
        # A repair drops calls, and a replay skips the finished iterations of a loop.
        self._knows_all = not branch.execution.is_retried and not _LATER_ITERATION.search(branch.path)

    def make_unique(self, output: Iterable[Wire]) -> list[Wire]:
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
                latest[given] = self._claim(given)
            items.append(item | {"call_id": latest.get(given, given)})
        return items

    def note(self, output: Iterable[Wire]) -> None:
        """A replay learns the used IDs from the stored answers."""
        self._used.update(item["call_id"] for item in output if isinstance(item.get("call_id"), str))

    def _claim(self, given: str) -> str:
        if self._knows_all and given not in self._used:
            self._used.add(given)
            return given
        return f"{given}{_MARK}{secrets.token_hex(_SUFFIX_BYTES)}"


def with_given_ids(input: Any) -> Any:
    """The input of a model call, with the IDs that the provider has given."""
    if not isinstance(input, list):
        return input
    return [_with_given_id(item) for item in input]


def _with_given_id(item: Any) -> Any:
    own = item.get("call_id") if isinstance(item, dict) else None
    return item | {"call_id": _SUFFIX.sub("", own)} if isinstance(own, str) else item
