"""Stores what a step that is the tool of an agent writes to `ctx.context`, and repeats that in a replay.

The Agents SDK tells tools to share their state in that way. The step gets the object itself, so that tools which run at
the same time see each other's writes.
"""

import json
import sys
import typing
from collections.abc import Iterable
from contextlib import suppress
from typing import Any, TypeAlias

from ..._errors import SlctError, describe
from ..._values.decode import WHOLE, decode_as, shown
from ..._values.encode import encode_with_forms
from ..._values.forms import revive
from ..._values.large import write_lost
from ..._values.scalars import form
from ..session.wire import Wire
from ..steps.plain_data import hash_of, members_of

# The most characters of JSON that one step stores.
WRITES_LENGTH_MAX = 64 * 1024

Restored: TypeAlias = dict[tuple[int, str], str]
"""The hashes of the fields that a replay has set, by the ID of their context and their name."""

# The name of the only field of a context that is a list.
_ITEMS = ""


def _is_wrapper(value: object) -> bool:
    """A program that has a `RunContextWrapper` has imported the Agents SDK already."""
    return isinstance(value, getattr(sys.modules.get("agents"), "RunContextWrapper", ()))


def context_in(arguments: Iterable[Any]) -> "ToolContext | None":
    contexts = (one.context for one in arguments if _is_wrapper(one))
    return next((ToolContext(one) for one in contexts if one is not None), None)


class ToolContext:
    """The context of one call of a step."""

    def __init__(self, context: Any) -> None:
        self._context = context
        self._at_call = self._hashes()
        self._has_executed = False

    def writes(self) -> Wire:
        """Returns the field `Writes` of `ended`. If a replay could not repeat the writes, it returns a lost `Value`."""
        self._has_executed = True
        try:
            fields, hashes = self._fields(), self._hashes()
            changed = [name for name in fields if hashes[name] != self._at_call.get(name)]
            written = {name: self._write(name, fields[name]) for name in changed}
            removed = [name for name in self._at_call if name not in fields]
            text = json.dumps({"set": written, "removed": removed}, separators=(",", ":"))
            if len(text) > WRITES_LENGTH_MAX:
                raise ValueError(f"its changes have more than {WRITES_LENGTH_MAX} characters")
        except Exception as error:
            problem = f"the step changes the context of its agent, and {describe(error)[1]}"
            return {"Value": write_lost(problem, is_change=True)}
        return {"Writes": text} if written or removed else {}

    def restore(self, text: str, restored: Restored) -> None:
        """A field that workflow code has changed since the call keeps that value, which may be the later one."""
        if self._has_executed:
            return
        writes, hashes = json.loads(text), self._hashes()
        for name, written in writes["set"].items():
            key = id(self._context), name
            if hashes.get(name) in (self._at_call.get(name), restored.get(key)):
                value = self._read(name, written)
                self._set(name, value)
                restored[key] = hash_of(value, "")
        for name in writes["removed"]:
            if name in hashes:
                (dict.pop if isinstance(self._context, dict) else object.__delattr__)(self._context, name)

    def _fields(self) -> dict[str, Any]:
        context = self._context
        if isinstance(context, list):
            return {_ITEMS: context}
        fields = context if isinstance(context, dict) else members_of(context)
        return {name: value for name, value in list(fields.items()) if isinstance(name, str)}

    def _hashes(self) -> dict[str, str]:
        return {name: hash_of(value, "") for name, value in self._fields().items()}

    def _write(self, name: str, value: Any) -> Any:
        path = f"context.{name}"
        return form("exact", encode_with_forms(value, path))

    def _read(self, name: str, written: Any) -> Any:
        """A hint converts only what is stored as plain JSON."""
        hint = Any
        with suppress(NameError, TypeError):
            hint = typing.get_type_hints(type(self._context)).get(name, Any)
        try:
            read = decode_as(WHOLE, revive(written), hint, name)
        except SlctError:
            read = shown(written)
        return set(read) if isinstance(self._fields().get(name), set) and isinstance(read, list) else read

    def _set(self, name: str, value: Any) -> None:
        """A collection is changed in place, because workflow code may have it in a variable too."""
        old: Any = self._fields().get(name)
        if type(value) in (list, dict, set) and type(old) is type(value):
            old.clear()
            (old.extend if isinstance(old, list) else old.update)(value)
        elif isinstance(self._context, dict):
            self._context[name] = value
        else:
            object.__setattr__(self._context, name, value)
