"""Notices that a stream of Chat Completions has ended early. Only `slct.openai` imports it.

That API has no event for the whole response, so the Agents SDK makes one from whatever has arrived.
"""

# mypy: disable-error-code="import-not-found"

import functools
from collections.abc import AsyncIterator
from typing import Any

from agents.models.chatcmpl_stream_handler import ChatCmplStreamHandler

from ..._errors import SlctError
from ..steps.context import current_attempt

ENDED_EARLY = "The stream of the model has ended before its response"


@functools.cache
def install() -> None:
    """All models of that API use this handler, also behind LiteLLM or a wrapper. Outside of steps it stays as it is."""
    handler: Any = ChatCmplStreamHandler
    handle = handler.handle_stream.__func__

    def handle_whole(kind: type, /, response: Any, stream: Any, *args: Any, **kwargs: Any) -> Any:
        return handle(kind, response, stream if current_attempt.get() is None else _whole(stream), *args, **kwargs)

    handler.handle_stream = classmethod(handle_whole)


async def _whole(stream: Any) -> AsyncIterator[Any]:
    """Some providers send only a `finish_reason`, and others only `[DONE]`, which OpenAI's client does not pass on."""
    ends: set[str] = set()
    if (read_events := getattr(stream, "_iter_events", None)) is not None:

        async def events() -> AsyncIterator[Any]:
            async for event in read_events():
                if event.data.startswith("[DONE]"):
                    ends.add("done")
                yield event

        stream._iter_events = events
    async for chunk in stream:
        ends.update(filter(None, (getattr(choice, "finish_reason", None) for choice in chunk.choices or ())))
        yield chunk
    if not ends or "error" in ends:
        raise SlctError("model", ENDED_EARLY)
