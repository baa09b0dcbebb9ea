"""Keeps the Agents SDK from asking the model to repeat a tool that has had its effect. Only `slct.openai` imports it.

The default text for the error of a tool says "Please try again". After a bug behind a step, that would pay twice. So a
bug pauses the run, as in all workflow code. After an error that leaves the effect unknown, the steps keep their keys.
"""

# mypy: disable-error-code="import-not-found"

import functools
import json
import re
from typing import Any

from ..._errors import Failure, SlctError
from ..failures import bug_in
from ..replay.execution import current
from .tool_keys import current_call, tool_call

# These are the paths of the results of steps, loops, children and activities, and of the responses to requests.
_PATH_OF_RESULT = re.compile(r"(a key of )?(the result|result|answer)\b")

_FOR_MODEL = "The tool has had its effect, but its result cannot be read. Do not call it again. Error: {}"


@functools.cache
def install() -> None:
    """Outside of workflow code, the Agents SDK works as before."""
    import agents

    module: Any = agents.tool
    handle = module.maybe_invoke_function_tool_failure_error_function
    invoker = module._FailureHandlingFunctionToolInvoker
    invoke = invoker.__call__

    @functools.wraps(invoke)
    async def invoke_with_keys(self: Any, context: Any, arguments: str) -> Any:
        if (branch := current.get()) is None:
            return await invoke(self, context, arguments)
        with tool_call(branch.scope, context, arguments):
            return await invoke(self, context, arguments)

    @functools.wraps(handle)
    async def pause_or_handle(*, error: Exception, context: Any, **others: Any) -> Any:
        if (branch := current.get()) is None:
            return await handle(error=error, context=context, **others)
        if (call := current_call.get()) is not None and not _is_refusal(error):
            call.has_outcome = False
        if isinstance(error, TypeError) and _is_no_object(getattr(context, "tool_arguments", "")):
            error = agents.ModelBehaviorError(f"The arguments of the tool {context.tool_name} must be a JSON object")
            if (told := await handle(error=error, context=context, **others)) is None:
                raise error
            return told
        # A replay tells the model what the journal has told it.
        if not branch.execution.is_replay and _is_bug(error):
            branch.execution.pause(error, branch.place)
            return None
        text = await handle(error=error, context=context, **others)
        if _is_of_result(error) and text == agents.default_tool_error_function(context, error):
            return _FOR_MODEL.format(error)
        return text

    module.maybe_invoke_function_tool_failure_error_function = pause_or_handle
    invoker.__call__ = invoke_with_keys


def _is_refusal(error: Exception) -> bool:
    is_unsure = vars(error).get("_received", {}).get("MaybeDone")
    return isinstance(error, Failure) and not is_unsure and not _is_of_result(error)


def _is_no_object(arguments: str) -> bool:
    """The Agents SDK takes an empty value for no arguments, and unpacks any other one with `**`."""
    try:
        parsed = json.loads(arguments)
    except ValueError:
        return False
    return bool(parsed) and not isinstance(parsed, dict)


def _is_bug(error: BaseException) -> bool:
    """The errors of the Agents SDK come from a model, such as wrong arguments. A `UserError` wraps another error."""
    import agents

    if isinstance(error, agents.UserError):
        return error.__cause__ is None or _is_bug(error.__cause__)
    return isinstance(error, Exception) and not isinstance(error, agents.AgentsException) and bug_in(error) is not None


def _is_of_result(error: Exception) -> bool:
    if not isinstance(error, SlctError | Failure):
        return False
    if error.code == "too_large":
        return bool(vars(error).get("_received", {}).get("MaybeDone"))
    path = error.details.get("path") if isinstance(error.details, dict) else None
    return error.code == "invalid_value" and _PATH_OF_RESULT.match(str(path)) is not None
