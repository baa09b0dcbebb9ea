"""The OpenAI Agents SDK in workflows, with scripted models and with its real ones against a local server."""

import asyncio
import importlib
import json
import subprocess
import sys
import threading
from dataclasses import dataclass, field
from decimal import Decimal
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import SimpleNamespace
from urllib.parse import quote
from uuid import UUID

import httpx
import pytest

import slct
from programs import PATIENCE, ROOT, manual_blocks, running, wait_for

pytest.importorskip("agents")

import agents
from agents import Agent, Runner, function_tool
from openai import AsyncOpenAI
from pydantic import BaseModel

from scripted_agents import Scripted, call, look_up, note, refund, support, text
from slct.openai import Durable, approval_inbox, as_failures

QUICK = slct.Retry(attempts=3, first=0.01)


class Traces(agents.TracingProcessor):
    def __init__(self):
        self.traces, self.spans = [], []

    def on_trace_start(self, trace):
        self.traces.append(trace.trace_id)

    def on_span_end(self, span):
        self.spans.append(span)

    def on_span_start(self, span):
        # In workflow code this would pause the run.
        if loop := asyncio._get_running_loop():
            loop.run_in_executor(None, int)

    on_trace_end = shutdown = force_flush = lambda *_: None


@pytest.fixture(autouse=True)
def traces():
    """It replaces the processor that sends traces to OpenAI."""
    agents.set_trace_processors([traces := Traces()])
    return traces


@pytest.fixture
def start(work):
    """Starts a run of this function. Every wake-up is a replay."""

    def start(function):
        workflow = slct.workflow(name="agent", version=1)(function)
        work(workflow)
        return work.client.start(workflow)

    return start


def agent_with(*tools, first=None, **options):
    model = Scripted(*(first or [call(tool.name) for tool in tools]))
    return Agent(name="agent", model=Durable(model), tools=list(tools), **options)


def running_of(agent, **options):
    async def code():
        return (await Runner.run(agent, "Hello", **options)).final_output

    return code


def problem_of(run):
    return wait_for(lambda: (info := run.get()).status == "paused" and info.problem).message


def failure_of(run):
    with pytest.raises(slct.Failure) as raised:
        run.result(timeout=PATIENCE)
    return raised.value


def steps_of(run):
    return [one for one in run.timeline() if one.kind == "step"]


def wait_until_asked(run):
    wait_for(lambda: (info := run.get()).vars.get("asks") and info.status == "waiting")


class Provider(BaseHTTPRequestHandler):
    """Answers each request with the next of `server.script`: a status with headers, a body, or events."""

    def do_POST(self):
        self.server.requests.append(json.loads(self.rfile.read(int(self.headers["content-length"]))))
        answer, status, headers = self.server.script.pop(0), 200, {}
        if isinstance(answer, tuple):
            (status, headers), answer = answer, {"error": {"message": "not with sk-secret"}}
        self.send_response(status)
        kind = "application/json" if isinstance(answer, dict) else "text/event-stream"
        for header in {"content-type": kind, **headers}.items():
            self.send_header(*header)
        self.end_headers()
        if isinstance(answer, dict):
            self.wfile.write(json.dumps(answer).encode())
            return
        for event in answer:
            if callable(event):
                event()
            else:
                self.wfile.write(f"data: {event if isinstance(event, str) else json.dumps(event)}\n\n".encode())

    def log_message(self, *_):
        pass


@pytest.fixture
def provider(monkeypatch):
    with ThreadingHTTPServer(("127.0.0.1", 0), Provider) as server:
        server.script, server.requests = [], []
        url, direct = f"http://127.0.0.1:{server.server_port}/v1", httpx.AsyncClient(trust_env=False)
        server.client = AsyncOpenAI(base_url=url, api_key="none", http_client=direct)
        monkeypatch.setattr(agents.models._openai_shared, "_default_openai_client", server.client)
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        yield server
        server.shutdown()


def response(*output):
    return {"id": "r", "output": output, "usage": {"input_tokens": 812, "output_tokens": 40, "total_tokens": 852}}


def delta(words):
    return {"type": "response.output_text.delta", "delta": words}


def completed(*output):
    return {"type": "response.completed", "response": response(*output)}


@pytest.fixture
def page():
    """The names that the code of the manual defines."""
    names = {}
    exec("".join(manual_blocks("sdk/agents.md", "sdk/streams.md")), names)
    return names


def test_the_agent_of_the_manual(page, work, provider):
    provider.script += [[delta("Hm")], [completed(call("refund", order=7))], [delta("Done"), completed(text("Done"))]]
    work(page["support"])
    run = work.client.start(page["support"], "Please refund order 7")
    [inbox] = wait_for(lambda: run.get().vars)
    run.tell(inbox, "finance")
    assert page["answer_of"](run) == run.result() == "Done"
    assert provider.requests[2]["input"][-1]["output"] == "order 7 is refunded, approved by finance"


def test_import_slct_does_not_import_the_sdk():
    code = """if True:
        import sys, slct
        assert not {"agents", "openai", "slct.openai"} & set(sys.modules) and not hasattr(slct, "other")
        sys.modules["agents"] = None
        slct.openai"""
    done = subprocess.run([sys.executable, "-c", code], cwd=ROOT / "python", capture_output=True, text=True)
    assert "pip install openai-agents" in done.stderr.splitlines()[-1]


@pytest.mark.parametrize("version", ["0.6.5", "0.10.3", "0.18.0", "0.30.0", "1.0.0a7", "0.0.0"])
def test_another_release_of_the_sdk_is_refused(monkeypatch, version):
    monkeypatch.setattr(agents, "__version__", version)
    monkeypatch.delitem(sys.modules, "slct.openai")
    with pytest.raises(ImportError, match=rf"openai-agents {version}\. It needs .*>=0.10.4,<0.18.*==0.10.5"):
        importlib.import_module("slct.openai")


def test_a_copy_of_the_sdk_without_a_patched_part_is_refused(monkeypatch):
    monkeypatch.delattr(agents.agent_tool_state, "_tool_call_signature")
    monkeypatch.delitem(sys.modules, "slct.openai")
    with pytest.raises(ImportError, match=r"lacks agents\.agent_tool_state\._tool_call_signature"):
        importlib.import_module("slct.openai")


def test_kill_9_during_the_approval_repeats_no_call_under_another_hash_seed(cluster, work, name, tmp_path):
    def worker(seed):
        env = {"SLCT_ENDPOINTS": ",".join(cluster.endpoints), "PYTHONPATH": f"{ROOT}/python", "PYTHONHASHSEED": seed}
        return running(sys.executable, Path(__file__).with_name("scripted_agents.py"), name, env=env, stdout=output)

    run = work.client.start(support, "Please refund")
    with (tmp_path / "output").open("a") as output:
        with worker("1") as first:
            wait_until_asked(run)
            first.kill()
        run.tell("approve", "finance")
        with worker("2"):
            assert run.result(timeout=2 * PATIENCE) == "looked up / refunded by finance / weighed and measured"
    lines = sorted((tmp_path / "output").read_text().splitlines())
    assert lines == ["looked up", "measured", "model", "model", "refunded by finance", "weighed"]


def test_text_is_published_while_the_model_writes_and_a_failed_attempt_is_superseded(start, provider):
    was_read = threading.Event()
    thought = {"type": "reasoning", "id": "rs", "summary": [], "encrypted_content": "x", "of_a_later_release": 1}
    provider.script += [
        [delta("Let me"), lambda: was_read.wait(PATIENCE)],
        [completed(thought, call("look_up"))],
        [delta("It is "), delta("sent."), completed(text("It is sent."))],
    ]
    run = start(running_of(Agent(name="agent", model=Durable("some-model", retry=QUICK), tools=[look_up])))
    shown = []
    for one in run.subscribe("text", str):
        was_read.set()
        shown = [earlier for earlier in shown if not one.supersedes(earlier)] + [one]
    assert [one.value for one in shown] == ["", "It is ", "sent."]
    assert run.result() == "It is sent."
    assert provider.requests[2]["model"] == "some-model"
    assert provider.requests[2]["input"][1:3] == [thought, call("look_up")]


def test_the_timeline_has_the_tokens(start, provider, cluster, name):
    provider.script += [response(text("Hi"))]
    run = start(running_of(Agent(name="agent", model=Durable("some-model", name="greet", stream=None))))
    assert (run.result(timeout=PATIENCE), run.get().streams) == ("Hi", {})
    assert [one.name for one in steps_of(run)] == ["greet"]
    url = f"{cluster.endpoints[0]}/run/{quote(f'{name}:{run.id}', safe='')}/timeline"
    records = httpx.get(url, trust_env=False).json()["Records"]
    assert [one["Tokens"] for one in records if one["Kind"] == "step"] == [{"Input": 812, "Output": 40}]


def test_a_model_of_chat_completions_streams_too_and_is_retried_if_it_ends_early(start, provider):
    def chunk(finish_reason=None, **delta):
        return {"id": "c", "choices": [{"index": 0, "delta": delta, "finish_reason": finish_reason}]}

    asked = {"index": 0, "id": "call_1", "function": {"name": "look_up", "arguments": "{}"}}
    provider.script += [[], [chunk(tool_calls=[asked]), "[DONE]"], [chunk(content="It")]]
    provider.script += [[chunk("error"), "[DONE]"], [chunk(content="It is "), chunk("stop", content="sent.")]]
    model = Durable(agents.OpenAIChatCompletionsModel("some-model", provider.client), retry=QUICK)
    run = start(running_of(Agent(name="agent", model=model, tools=[look_up])))
    assert run.result(timeout=PATIENCE) == "It is sent."
    assert [one.value for one in run.subscribe("text")][-3:] == ["", "It is ", "sent."]
    assert provider.requests[-1]["messages"][-1] == {"role": "tool", "tool_call_id": "call_1", "content": "looked up"}


@pytest.mark.parametrize(
    "answer, code, attempts",
    [
        ((400, {}), "400", 1),
        ((401, {}), "401", 1),
        ((408, {}), "408", 3),
        ((409, {}), "409", 3),
        ((429, {"retry-after": "soon"}), "429", 3),
        ((503, {"retry-after": "Thu, 01 Jan 2015 00:00:00 GMT"}), "503", 3),
        ([{"type": "response.failed", "response": {"error": {"code": "invalid_prompt", "message": ""}}}], "model", 1),
        ([{"type": "response.failed", "response": {"error": {"code": "server_error", "message": ""}}}], "model", 3),
        ((429, {"retry-after": "0"}), "429", 3),
        ([{"error": {"type": "invalid_request_error", "code": "context_length_exceeded"}}], "model", 1),
        ([{"error": {"type": "invalid_request_error", "code": "rate_limit_exceeded"}}], "model", 3),
        ([{"error": {"code": "invalid_api_key", "message": "not with sk-secret"}}], "model", 1),
        ([{"type": "error", "code": "context_length_exceeded", "message": ""}], "model", 1),
        ([{"type": "error", "code": None, "message": "overloaded"}], "model", 3),
    ],
)
def test_only_passing_errors_are_retried(start, provider, answer, code, attempts):
    provider.script += [answer] * 9
    failure = failure_of(start(running_of(Agent(name="agent", model=Durable("some-model", retry=QUICK)))))
    assert (failure.code, len(provider.requests)) == (code, attempts)
    assert ("sk-secret" in failure.message) == (code not in ("401", "model"))


def test_a_failed_response_decides_even_if_the_sdk_raises_behind_it(start):
    class Failing(Scripted):
        async def stream_response(self, *_, **__):
            error = SimpleNamespace(code="invalid_prompt", message="no")
            yield SimpleNamespace(type="response.failed", response=SimpleNamespace(error=error))
            raise agents.ModelBehaviorError("Responses stream ended with terminal event `response.failed`.")

    failure = failure_of(start(running_of(Agent(name="agent", model=Durable(Failing(), retry=QUICK)))))
    assert (failure.code, failure.message) == ("model", "The model has failed with invalid_prompt: no")


def test_an_incomplete_response_is_not_retried(start):
    calls = []

    def cut():
        calls.append(True)
        raise agents.ModelBehaviorError("Responses stream ended with terminal event `response.incomplete`.")

    model = Durable(Scripted(on_call=cut), retry=QUICK)
    assert (failure_of(start(running_of(Agent(name="agent", model=model)))).code, len(calls)) == ("model", 1)


def test_retry_after_sets_the_pause(start, provider):
    provider.script += [(429, {"retry-after": "1800"})]
    run = start(running_of(Agent(name="agent", model=Durable("some-model"))))
    problem = wait_for(lambda: (problem := run.get().problem) and problem.next_at and problem)
    assert 1700 < (problem.next_at - problem.since).total_seconds() < 2200


def test_retry_after_does_not_extend_the_hour_of_attempts(slct_cluster, provider):
    provider.script += [(503, {"retry-after": "900"})] * 20
    flow = slct.workflow(version=1, name="agent")(running_of(Agent(name="agent", model=Durable("some-model"))))
    slct_cluster.worker([flow])
    run = slct_cluster.client.start(flow)
    for requests in (5, 10):
        slct_cluster.advance(2 * 3600)
        assert (run.get().status, len(provider.requests)) == ("paused", requests)
        run.resume()


def test_surrogates_are_joined_or_replaced(start, provider):
    pieces = ["a\ud83d", "\ude00", "\ude00b\ud83d"]
    provider.script += [[*map(delta, pieces), completed(text("".join(pieces)))]]
    run = start(running_of(Agent(name="agent", model=Durable("some-model", retry=QUICK))))
    assert run.result(timeout=PATIENCE) == "".join(one.value for one in run.subscribe("text")) == "a😀\ufffdb\ufffd"


def test_a_request_that_cannot_be_encoded_is_not_retried(start, provider):
    run = start(running_of(Agent(name="agent", instructions="\ud83d", model=Durable("some-model"))))
    assert failure_of(run).code == "model"


def test_a_silent_model_runs_into_the_timeout(start):
    class Silent(Scripted):
        async def get_response(self, *_, **__):
            await asyncio.Event().wait()

    model = Durable(Silent(), timeout=0.05, retry=slct.Retry(attempts=1))
    assert "timeout" in failure_of(start(running_of(Agent(name="agent", model=model)))).code


def test_run_streamed_has_its_events_in_a_replay_too(start):
    async def code():
        result, seen = Runner.run_streamed(agent_with(refund), "Hello"), []
        async for event in result.stream_events():
            if event.type == "run_item_stream_event":
                seen.append(event.name)
            elif event.type == "raw_response_event" and event.data.type == "response.output_text.delta":
                seen.append(event.data.delta)
        return seen, result.final_output, result.context_wrapper.usage.total_tokens

    wait_until_asked(run := start(code))
    run.tell("approve", "finance")
    said = "refunded by finance"
    assert run.result(timeout=PATIENCE) == (["tool_called", "tool_output", said, "message_output_created"], said, 20)
    assert [one.value for one in run.subscribe("text")] == [said]


def test_outside_of_a_workflow_it_is_the_model(provider):
    async def deltas():
        events = Runner.run_streamed(Agent(name="agent", model=Durable("some-model")), "Hello").stream_events()
        return [one.data.delta async for one in events if hasattr(getattr(one, "data", None), "delta")]

    provider.script += [[delta("H"), delta("i"), completed(text("Hi"))]]
    assert asyncio.run(deltas()) == ["H", "i"]
    assert asyncio.run(running_of(agent_with(look_up))()) == "looked up"


def test_a_handoff_an_agent_as_a_tool_and_structured_output(start):
    class Verdict(BaseModel):
        amount: int

    @function_tool
    async def decide() -> str:
        slct.set_vars(asks=True)
        return json.dumps({"amount": await slct.inbox("approve")})

    class Billing(Scripted):
        async def get_response(self, system_instructions, input, *args, **kwargs):
            own = [item for item in input if item.get("call_id") == "call_ask"]
            return await super().get_response(system_instructions, own, *args, **kwargs)

    tool = agent_with(decide).as_tool("ask", "Asks a clerk")
    billing = Agent(name="billing", model=Durable(Billing(call("ask", input="?"))), tools=[tool], output_type=Verdict)

    async def code():
        result = await Runner.run(agent_with(first=[call("transfer_to_billing")], handoffs=[billing]), "Hello")
        return result.last_agent.name, result.final_output.amount

    wait_until_asked(run := start(code))
    run.tell("approve", 30)
    assert run.result(timeout=PATIENCE) == ("billing", 30)
    assert [one.name for one in steps_of(run)] == ["model"] * 5


@pytest.mark.parametrize("trips", [False, True])
def test_guardrails_call_steps_beside_the_model(start, trips):
    @agents.input_guardrail
    async def screen(context, agent, input):
        return agents.GuardrailFunctionOutput(await note("screened"), trips)

    @agents.output_guardrail
    async def review(context, agent, output):
        return agents.GuardrailFunctionOutput(await note("reviewed"), False)

    async def code():
        with as_failures():
            return await running_of(agent_with(refund, input_guardrails=[screen] * 2, output_guardrails=[review]))()

    run = start(code)
    if trips:
        assert failure_of(run).code == "InputGuardrailTripwireTriggered"
    else:
        wait_until_asked(run)
        run.tell("approve", "finance")
        assert run.result(timeout=PATIENCE) == "refunded by finance"
        assert [one.output for one in steps_of(run) if one.name == "note"][-1] == "reviewed"


@pytest.mark.parametrize("approves, output", [(True, "paid"), (False, "Tool execution was not approved.")])
def test_needs_approval(start, page, approves, output):
    @function_tool(needs_approval=True)
    async def pay() -> str:
        return await note("paid")

    async def code():
        return await page["run_with_approvals"](agent_with(pay), "Hello")

    wait_until_asked(run := start(code))
    run.tell(run.get().vars["asks"]["inbox"], approves)
    assert run.result(timeout=PATIENCE) == output


def test_nested_agents_share_no_approval_with_another_run(work, page):
    @function_tool(needs_approval=True)
    async def pay(amount: int) -> str:
        return await note(f"paid {amount}")

    @slct.workflow(version=1)
    async def nested(amount: int) -> str:
        clerk = agent_with(pay, first=[call("pay", amount=amount)]).as_tool("clerk", "Pays.")
        return await page["run_with_approvals"](agent_with(clerk, first=[call("clerk", input="Pay")]), "Hello")

    work(nested, cached=10)
    runs = {amount: work.client.start(nested, amount) for amount in (10, 100)}
    asks = {amount: run.vars(until="asks", timeout=PATIENCE)["asks"] for amount, run in runs.items()}
    for amount, run in runs.items():
        assert json.loads(asks[amount]["input"]) == {"amount": amount}
        run.tell(asks[amount]["inbox"], True)
        assert run.result(timeout=PATIENCE) == f"paid {amount}"


class Repeating(Scripted):
    """Each of its calls has the same ID. It asks for the next amount until it has `count` outputs."""

    def __init__(self, amounts, count):
        self.amounts, self.count, self.seen_ids = list(amounts), count, set()

    async def get_response(self, system_instructions, input, *_, **__):
        self.seen_ids |= {item["call_id"] for item in input if "call_id" in item}
        if sum(item.get("type") == "function_call_output" for item in input) == self.count:
            return await Scripted().get_response(None, input)
        return await Scripted(call("pay", amount=self.amounts.pop(0))).get_response(None, [])


@pytest.mark.parametrize("repair", ["none", "reset", "fork", "loop"])
@pytest.mark.parametrize("naming", ["new", "by call", "fixed"])
def test_a_decision_approves_no_other_call(start, naming, repair):
    paid, model = [], Repeating([5, 5000], 2 if repair == "none" else 1)

    @function_tool(needs_approval=True)
    @slct.step
    async def pay(amount: int) -> str:
        paid.append(amount)
        return "paid"

    async def converse():
        agent = Agent(name="agent", model=Durable(model), tools=[pay])
        result = await Runner.run(agent, "Hello")
        while result.interruptions:
            [request], state = result.interruptions, result.to_state()
            names = {"by call": f"approve-{request.call_id}", "fixed": "approve"}
            inbox = names.get(naming) or await approval_inbox(request.name, request.arguments)
            slct.set_vars(inbox=inbox, **json.loads(request.arguments))
            await slct.inbox(inbox, bool)
            state.approve(request)
            result = await Runner.run(agent, state)

    async def turn(number: int):
        await converse()
        return slct.Done() if number == 1 else number + 1

    async def code():
        await (slct.loop(turn, 0) if repair == "loop" else converse())

    def inbox_for(amount):
        info = wait_for(lambda: (info := run.get()).vars.get("amount") == amount and info.status == "waiting" and info)
        return info.vars["inbox"]

    run = start(code)
    run.tell(first := inbox_for(5), True)
    if repair in ("reset", "fork"):
        run.result(timeout=PATIENCE)
        if repair == "fork":
            run = run.fork()
        else:
            run.reset("model")
    second = inbox_for(5000)
    assert (paid, second == first) == ([5], naming == "fixed")
    run.tell(second, True)
    run.result(timeout=PATIENCE)
    assert (paid, model.seen_ids) == ([5, 5000], {"call_pay"})


def test_a_step_can_be_a_tool(start):
    @function_tool
    @slct.step
    def double(n: int) -> str:
        """Doubles a number."""
        return f"{2 * n} in attempt {slct.current_step().attempt}"

    @function_tool
    @slct.step
    async def halve(context: agents.RunContextWrapper[None], n: int) -> str:
        return str(n // 2)

    assert (double.description, list(halve.params_json_schema["properties"])) == ("Doubles a number.", ["n"])
    run = start(running_of(agent_with(double, halve, first=[call("double", n=4), call("halve", n=4)])))
    assert run.result(timeout=PATIENCE) == "8 in attempt 1 / 2"
    assert sorted(one.name for one in steps_of(run)) == ["double", "halve", "model", "model"]


@dataclass
class Cart:
    items: list[str]
    coupons: set[UUID]
    total: Decimal = Decimal(0)
    client: object = field(default_factory=object)


def test_a_replay_has_what_a_step_has_written_to_the_context(start):
    @function_tool
    @slct.step
    async def add(context: agents.RunContextWrapper[Cart], item: str) -> str:
        context.context.items.append(item)
        context.context.coupons.add(UUID(int=1))
        context.context.total += Decimal("1.5")
        return item

    async def code():
        cart = Cart(items := [], set())
        for item in "ab":
            await Runner.run(agent_with(add, first=[call("add", item=item)]), "Add it", context=cart)
        await asyncio.sleep(0.01)
        return sorted(items), [one.int for one in cart.coupons], cart.total

    assert start(code).result(timeout=PATIENCE) == (["a", "b"], [1], Decimal("3.0"))


def test_a_replay_has_what_a_failed_step_has_written_to_the_context(start):
    @function_tool
    @slct.step
    async def add(context: agents.RunContextWrapper[Cart]) -> str:
        context.context.total += 1
        raise slct.Failure("sold out")

    async def code():
        await Runner.run(agent_with(add), "Add it", context=(cart := Cart([], set())))
        await asyncio.sleep(0.01)
        return cart.total

    assert start(code).result(timeout=PATIENCE) == 1


def test_a_plain_def_as_a_tool_pauses_the_run_with_advice(start):
    @function_tool
    def weather() -> str:
        return "rain"

    assert "put @slct.step on weather" in problem_of(start(running_of(agent_with(weather))))


def test_a_model_without_durable_pauses_the_run(start, provider):
    message = problem_of(start(running_of(Agent(name="agent", model="some-model"))))
    assert ("Workflow code cannot" in message, "test_workflow_agents.py:" in message) == (True, True), message
    assert provider.requests == []


class Declined(slct.Failure):
    pass


@slct.step
async def decline() -> str:
    raise Declined("The card is blocked", "declined")


def test_a_failure_in_a_tool_goes_to_the_model(start):
    assert "The card is blocked" in start(running_of(agent_with(function_tool(decline)))).result(timeout=PATIENCE)


def test_the_model_is_not_asked_to_repeat_a_tool_whose_result_cannot_be_read(start):
    @function_tool
    async def charge() -> str:
        raise slct.Failure("no number", "invalid_value", {"path": "the result of pay"})

    assert "Do not call it again. Error: no number" in start(running_of(agent_with(charge))).result(timeout=PATIENCE)


@pytest.mark.parametrize("options", [{}, {"failure_error_function": lambda *_: "Try again"}])
@pytest.mark.parametrize("result", ["no dict", {"id": "R-1"}, object()])
def test_a_bug_behind_the_step_of_a_tool_pauses_the_run_again_after_a_resume(slct_cluster, result, options):
    keys = []

    @slct.step
    async def pay() -> dict[str, str]:
        keys.append(slct.current_step().idempotency_key)
        return result

    @function_tool(**options)
    async def charge() -> str:
        return (await pay())["receipt"]

    flow = slct.workflow(version=1, name="agent")(running_of(agent_with(charge)))
    slct_cluster.worker([flow])
    run = slct_cluster.client.start(flow)
    assert run.get().status == "paused"
    run.resume()
    assert (run.get().status, len(keys)) == ("paused", 1)


def test_a_failure_that_the_tool_does_not_handle_fails_the_run_beside_a_waiting_tool(start):
    async def code():
        with as_failures():
            return await running_of(agent_with(refund, function_tool(decline, failure_error_function=None)))()

    failure = failure_of(start(code))
    assert (failure.code, failure.class_name) == ("declined", "Declined")


@pytest.mark.parametrize("is_streamed", [False, True])
def test_a_cancellation_ends_the_tools_before_the_compensation(start, is_streamed):
    effects = []

    @function_tool
    @slct.step
    async def charge() -> str:
        try:
            effects.append("charging")
            await asyncio.Event().wait()
        finally:
            effects.append("stopped")

    async def code():
        slct.defer(slct.step(lambda: effects.append("refunded"), name="refund").aio)
        if not is_streamed:
            await Runner.run(agent_with(charge, refund), "Hello")
        async for _ in Runner.run_streamed(agent_with(charge, refund), "Hello").stream_events():
            pass

    run = start(code)
    wait_for(lambda: effects)
    run.cancel()
    assert failure_of(run).code == "cancelled"
    assert effects == ["charging", "stopped", "refunded"]
    assert [one.name for one in steps_of(run)].count("model") == 1


def test_too_many_turns_pause_the_run(start):
    message = problem_of(start(running_of(agent_with(look_up), max_turns=1)))
    assert "MaxTurnsExceeded" in message and "Max turns (1) exceeded" in message


def test_too_many_turns_as_a_failure(start):
    async def code():
        with as_failures():
            await Runner.run(agent_with(look_up), "Hello", max_turns=1)

    assert failure_of(start(code)).code == "MaxTurnsExceeded"


def test_replays_and_checks_export_one_trace_and_each_span_once(work, provider, traces):
    provider.script += [[completed(call("look_up"), call("refund"))], [completed(text("Done"))]]
    agent = Agent(name="agent", model=Durable("some-model"), tools=[look_up, refund])
    work(workflow := slct.workflow(name="agent", version=1)(running_of(agent)))
    wait_until_asked(run := work.client.start(workflow))
    assert slct.check(work.client, workflows=[workflow]).checked.open == 1
    run.tell("approve", "finance")
    run.result(timeout=PATIENCE)
    assert [{span.trace_id for span in traces.spans}] == [{trace} for trace in traces.traces]
    [root] = [span for span in traces.spans if span.parent_id is None]
    children = [span for span in traces.spans if span.parent_id == root.span_id]
    assert sorted(span.span_data.type for span in children) == ["function", "function", "response", "response"]
    assert len({span.span_id for span in traces.spans}) == len(traces.spans) == 5
    assert [span.error for span in traces.spans] == [None] * 5


def test_a_release_of_the_sdk_with_other_tasks_is_found(work, monkeypatch):
    worker, run = work(support), work.client.start(support, "Please refund")
    wait_until_asked(run)
    worker.stop()
    worker.thread.join(PATIENCE)
    assert slct.check(work.client, workflows=[support]).ok
    tools = agents.run_internal.tool_execution
    # The code has the file name of the library, so it is not taken for a line of the user.
    release = compile("lambda **options: asyncio.create_task(invoke(**options))", tools.__file__, "eval")
    names = {"asyncio": asyncio, "invoke": tools.invoke_function_tool}
    monkeypatch.setattr(tools, "invoke_function_tool", eval(release, names))
    [finding] = [one for one in slct.check(work.client, workflows=[support]).findings if one.verdict == "breaks"]
    assert (list(finding.runs), finding.place.split(":")[0]) == ([run.id], "scripted_agents.py")
    work(support)
    run.tell("approve", "finance")
    assert "scripted_agents.py:" in problem_of(run)


def test_a_reset_returns_no_approval_if_a_codec_hides_the_answer_of_the_model(slct_cluster):
    @function_tool
    async def pay() -> bool:
        return await slct.inbox("approve", bool)

    @slct.workflow(version=1)
    async def paying():
        await Runner.run(agent_with(pay, first=[call("pay")]), "Hello")

    slct_cluster.set_codec(slct.encrypted(bytes(32)))
    slct_cluster.worker([paying])
    run = slct_cluster.client.start(paying)
    run.tell("approve", True)
    run.result()
    assert (run.reset("start").signals, run.get().status) == (0, "waiting")
