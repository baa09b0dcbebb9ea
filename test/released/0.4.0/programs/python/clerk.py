"""A scripted model, so that the shop needs no key. It asks for the refund of the order that the question names."""

import json
import re
from collections.abc import AsyncIterator
from typing import Any

from agents import Model, ModelResponse
from openai.types.responses import ResponseCompletedEvent, ResponseTextDeltaEvent


class Clerk(Model):
    async def get_response(self, *args: Any, **kwargs: Any) -> ModelResponse:
        raise NotImplementedError("The clerk only streams")

    async def stream_response(self, system_instructions: Any, input: Any, *_: Any, **__: Any) -> AsyncIterator[Any]:
        last, calls = input[-1], []
        if "output" in last:
            text = last["output"]
        elif number := re.search(r"\d+", last["content"]):
            text, arguments = "Let me ask. ", json.dumps({"order_id": int(number[0])})
            calls = [{"type": "function_call", "call_id": "call_1", "name": "refund", "arguments": arguments}]
        else:
            text = "Which order do you mean?"
        for word in re.findall(r"\S+ ?", text):
            yield ResponseTextDeltaEvent.model_construct(type="response.output_text.delta", delta=word)
        message = {
            "type": "message",
            "id": "m",
            "role": "assistant",
            "content": [{"type": "output_text", "text": text}],
        }
        response = {"id": "r", "output": [message, *calls]}
        yield ResponseCompletedEvent.model_construct(type="response.completed", response=response)
