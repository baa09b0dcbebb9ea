"""Keeps the nested agents of one execution apart from those of all others. Only `slct.openai` imports it.

While an agent that is a tool waits for an approval, the Agents SDK keeps its state in a global dict, under the fields
of the tool call. A replay has the same fields, and so can another run. Either would continue with that foreign state.
"""

# mypy: disable-error-code="import-not-found"

import functools
from typing import Any
from weakref import WeakKeyDictionary

from agents import agent_tool_state

from ..replay.execution import Execution, current

# The dict of the Agents SDK outlives an execution, so its keys must not refer to one.
_tokens: WeakKeyDictionary[Execution, object] = WeakKeyDictionary()


@functools.cache
def install() -> None:
    """Adds the execution to the keys of that dict. Outside of workflow code, the keys stay as they are."""
    state: Any = agent_tool_state
    signature_of = state._tool_call_signature

    def signature_in_execution(tool_call: object) -> tuple[object, ...]:
        signature: tuple[object, ...] = signature_of(tool_call)
        if (branch := current.get()) is None:
            return signature
        return *signature, _tokens.setdefault(branch.execution, object())

    state._tool_call_signature = signature_in_execution
