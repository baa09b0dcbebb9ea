"""Gives the steps of a tool their earlier idempotency keys, if the model repeats a call whose effect is unknown.

A call is repeated if one run of an agent asks for the same tool with the same arguments. Its steps are matched by their
names and their order.
"""

import json
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from typing import Any, TypeAlias
from weakref import WeakKeyDictionary

from ..replay.execution import Branch, Operation, Scope

_Keys: TypeAlias = dict[tuple[str, int], str]
"""The operations that own the keys, by the name of a step and the number of its use in the call."""

current_call: ContextVar["ToolCall | None"] = ContextVar("slct.tool", default=None)

# The keys that calls have left, for each run of an agent. An entry holds the object whose ID identifies that run.
_left: WeakKeyDictionary[Scope, dict[tuple[int, str, str], tuple[object, list[_Keys]]]] = WeakKeyDictionary()


class ToolCall:
    def __init__(self, scope: Scope, context: Any, inherited: _Keys) -> None:
        self.context = context
        self.has_outcome = True
        """False if the tool has ended with neither a result nor a refusal."""
        self._scope = scope
        self._inherited = inherited
        self._uses: Counter[str] = Counter()
        self._steps: dict[tuple[str, int], Operation] = {}

    def owner_of_key(self, branch: Branch, step: str) -> str | None:
        """Call it for the next operation. A replay skips the items of maps and loops, so their steps are left out."""
        if branch.scope is not self._scope:
            return None
        return self._inherited.get((step, self._uses[step]), branch.next_op)

    def add(self, step: str, operation: Operation) -> None:
        self._steps[step, self._uses[step]] = operation
        self._uses[step] += 1

    def keys_for_repeat(self) -> _Keys:
        keys = dict(self._inherited)
        for use, operation in self._steps.items():
            error = {"MaybeDone": True} if operation.event is None else operation.event.get("Error")
            if error is None and self.has_outcome:
                keys.pop(use, None)
            elif error is None or error.get("MaybeDone"):
                keys.setdefault(use, operation.op)
        return keys


@contextmanager
def tool_call(scope: Scope, wrapper: Any, arguments: str) -> Iterator[None]:
    """`wrapper` is the `ToolContext` of the Agents SDK. All tools in one run of an agent get the same `usage`."""
    with suppress(ValueError):
        arguments = json.dumps(json.loads(arguments or "{}"), sort_keys=True)
    calls, name = _left.setdefault(scope, {}), (id(wrapper.usage), wrapper.tool_name, arguments)
    waiting = calls[name][1] if name in calls else []
    call = ToolCall(scope, wrapper.context, waiting.pop(0) if waiting else {})
    token = current_call.set(call)
    try:
        yield
    except BaseException as error:
        # The timeout of a tool cancels it.
        call.has_outcome &= isinstance(error, Exception)
        raise
    finally:
        if keys := call.keys_for_repeat():
            calls.setdefault(name, (wrapper.usage, []))[1].append(keys)
        # The garbage collector closes an abandoned coroutine in another context.
        with suppress(ValueError):
            current_call.reset(token)
