"""Refuses a release of the OpenAI Agents SDK that `slct.openai` cannot serve. Only that module imports it.

The adapter uses the SDK's `Model` and its provider of traces. For four things the SDK has no interface, so the adapter
reaches inside: see tracing.py, chat_streams.py, nested_agents.py and tool_errors.py. Also, `Runner.run` is
workflow code, and must be deterministic. Later releases draw random numbers there.

To widen the range, run python/tests/test_workflow_agent*.py with the new release.
"""

import pkgutil
import re
from types import ModuleType

OLDEST = (0, 10, 4)
FIRST_REFUSED = (0, 18)
RECOMMENDED = "0.10.5"

_INTERNALS = (
    "agents.agent_tool_state:_tool_call_signature",
    "agents.models.chatcmpl_stream_handler:ChatCmplStreamHandler.handle_stream",
    "agents.tool:_FailureHandlingFunctionToolInvoker",
    "agents.tool:maybe_invoke_function_tool_failure_error_function",
    "agents.tracing.spans:SpanImpl._processor",
    "agents.tracing.traces:TraceImpl._processor",
)


def check(agents: ModuleType) -> None:
    """Raises ImportError before anything is patched."""
    version = str(getattr(agents, "__version__", "without a version"))
    if not OLDEST <= tuple(int(part) for part in re.findall(r"\d+", version)[:3]) < FIRST_REFUSED:
        served = ">={}.{}.{},<{}.{}".format(*OLDEST, *FIRST_REFUSED)
        raise _refusal(version, f"It needs openai-agents{served}, because other releases can break a replay")
    for internal in _INTERNALS:
        try:
            pkgutil.resolve_name(internal)
        except (ImportError, AttributeError) as error:
            raise _refusal(version, f"This copy lacks {internal.replace(':', '.')}") from error


def _refusal(version: str, reason: str) -> ImportError:
    advice = f"pip install openai-agents=={RECOMMENDED}"
    return ImportError(f"slct.openai cannot serve openai-agents {version}. {reason}. Run: {advice}", name="agents")
