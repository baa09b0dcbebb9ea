"""Keeps the Agents SDK from asking the model to repeat a tool that has had its effect. Only `slct.openai` imports it.

The default text for the error of a tool says "Please try again". After a result that cannot be read, that would pay
twice. So the model gets another text, and the run continues.
"""

# mypy: disable-error-code="import-not-found"

import functools
import re
from typing import Any

from .._errors import Failure, SlctError
from .execution import current

# These are the paths of the results of steps, loops, children and activities, and of the responses to requests.
_PATH_OF_RESULT = re.compile(r"(a key of )?(the result|result|answer)\b")

_FOR_MODEL = "The tool has had its effect, but its result cannot be read. Do not call it again. Error: {}"
_FOR_LOG = "a tool has had its effect, but a result cannot be read. Correct the value or its type hint: {}"


@functools.cache
def install() -> None:
    """Outside of workflow code, and for other errors, the text stays as it is."""
    import agents

    module: Any = agents.tool
    default = module.default_tool_error_function

    @functools.wraps(default)
    def text_of(ctx: Any, error: Exception) -> Any:
        if (branch := current.get()) is None or not _is_of_result(error):
            return default(ctx, error)
        branch.execution.warn(_FOR_LOG.format(error))
        return _FOR_MODEL.format(error)

    module.default_tool_error_function = text_of


def _is_of_result(error: Exception) -> bool:
    if not isinstance(error, SlctError | Failure):
        return False
    if error.code == "too_large":
        return bool(vars(error).get("_received", {}).get("MaybeDone"))
    path = error.details.get("path") if isinstance(error.details, dict) else None
    return error.code == "invalid_value" and _PATH_OF_RESULT.match(str(path)) is not None
