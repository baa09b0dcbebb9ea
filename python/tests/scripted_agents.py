"""A model that follows a script. As a program, it is a worker with an agent whose refund waits for an approval."""

import json
import sys

import agents
from openai.types import responses

import slct


def text(words):
    part = {"type": "output_text", "text": words, "annotations": []}
    return {"type": "message", "id": "m", "role": "assistant", "status": "completed", "content": [part]}


def call(tool, **arguments):
    return {"type": "function_call", "call_id": f"call_{tool}", "name": tool, "arguments": json.dumps(arguments)}


class Scripted(agents.Model):
    """Asks for these tools, and then repeats their outputs. It cannot stream."""

    def __init__(self, *first, on_call=lambda: None):
        self._first, self._on_call = first, on_call

    async def get_response(self, system_instructions, input, *_, **__):
        self._on_call()
        said = [item["output"] for item in input if item.get("type") == "function_call_output"]
        output = [text(" / ".join(said))] if said else list(self._first)
        usage = agents.Usage(requests=1, input_tokens=7, output_tokens=3, total_tokens=10)
        return agents.ModelResponse(responses.Response.model_construct(output=output).output, usage, None)

    def stream_response(self, *_, **__):
        raise NotImplementedError


@slct.step
async def note(line: str) -> str:
    print(line, flush=True)
    return line


@agents.function_tool
async def look_up() -> str:
    return await note("looked up")


@agents.function_tool
async def weigh() -> str:
    return await note("weighed") + " and " + await note("measured")


@agents.function_tool
async def refund() -> str:
    slct.set_vars(asks=True)
    return await note(f"refunded by {await slct.inbox('approve', str)}")


@slct.workflow(version=1)
async def support(question: str) -> str:
    model = Scripted(call("look_up"), call("refund"), call("weigh"), on_call=lambda: print("model", flush=True))
    agent = agents.Agent(name="support", model=slct.openai.Durable(model), tools=[look_up, refund, weigh])
    return (await agents.Runner.run(agent, question)).final_output


if __name__ == "__main__":
    agents.set_trace_processors([])
    slct.Worker(slct.Client(namespace=sys.argv[1]), workflows=[support]).run()
