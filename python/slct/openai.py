"""Makes agents of the OpenAI Agents SDK durable: each model call is a step, and the rest is workflow code.

It needs the package `openai-agents`, so `import slct` does not import it. The import raises ImportError for a release
that it cannot serve.
"""

# Without that package, its classes are `Any`.
# mypy: disable-error-code="import-not-found", allow-subclassing-any

import re
import secrets
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import aclosing, contextmanager, nullcontext, suppress
from email.utils import parsedate_to_datetime
from typing import Any

from ._workflows.agent import releases as agent_releases

try:
    import agents
except ModuleNotFoundError as missing:
    if missing.name != "agents":
        raise
    advice = f"pip install openai-agents=={agent_releases.RECOMMENDED}"
    raise ModuleNotFoundError(f"slct.openai needs the Agents SDK: {advice}", name="agents") from None
else:
    agent_releases.check(agents)

from openai import APIError, AsyncOpenAI
from openai.types import responses
from pydantic_core import to_jsonable_python

from ._errors import Failure, SlctError
from ._http.request import Duration
from ._workflows.agent import chat_streams, nested_agents, tool_errors
from ._workflows.agent import tracing as agent_tracing
from ._workflows.agent.call_ids import with_given_ids, with_unique_ids
from ._workflows.agent.surrogates import split_open_pair, well_formed
from ._workflows.replay.execution import current
from ._workflows.session.wire import Wire
from ._workflows.steps.context import current_step
from ._workflows.steps.definitions import Retry
from ._workflows.steps.steps import step

__all__ = ["Durable", "approval_inbox", "as_failures"]

# In seconds.
RETRY_AFTER_MAX = 3600
MESSAGE_LENGTH_MAX = 300

_PASSING_STATUSES = frozenset({408, 409, 429})
_PASSING_CODES = frozenset({"server_error", "rate_limit_exceeded", "vector_store_timeout"})
# These match the `code` or the `type` of an error in a stream. The first one wins, because a type may be vague.
_PASSING_KIND = re.compile(r"rate_limit|overloaded|server_error|timeout", re.IGNORECASE)
_KEY_KIND = re.compile(r"\b(authentication|permission|unauthenticated|invalid_api_key)", re.IGNORECASE)
_LASTING_KIND = re.compile(
    r"\b(billing|insufficient_quota|invalid_?(request|prompt|argument|image)|bad_?request|content_(filter|policy))"
    r"|not_found|context_(length|window|size)|too_(large|long)|above_max_length",
    re.IGNORECASE,
)

agent_tracing.install()
chat_streams.install()
nested_agents.install()
tool_errors.install()


class Durable(agents.Model):
    """A model whose calls are steps, and a plain model outside of workflows. See docs/sdk/agents.md#agents-in-python.

    **Model calls.** The run stores the model's answer, but not the request. By default a call is retried for about
    an hour, and then pauses the run. `Retry-After` lengthens a pause, up to an hour, and that attempt counts too.
    After an error that is not retried, `Runner.run` raises a `Failure` whose `code` is the status, or `model`. It keeps
    300 characters of the provider's message, and none for a refused key.

    **Streamed text.** The step publishes the text with `Runner.run` and with `Runner.run_streamed`. A repeated attempt
    begins with an empty string, which supersedes the text of the failed one. Output guardrails run after the text is
    published, so give `stream=None` to agents whose text your users should not see. In the workflow, `stream_events()`
    yields the events of a call when its step has ended, with one delta for each text.

    **Tools** are workflow code:

    - A tool that is a plain `def` needs `@slct.step` below `@function_tool`.
    - The model is told of a `Failure` or a `TimeoutError` in a tool, and of its own wrong arguments. To end the agent
      instead, set `failure_error_function=None`. Any other exception pauses the run.
    - If the model repeats a call after an error or a timeout that leaves its effect unknown, its steps keep their
      idempotency keys. Activities, children, and the steps in a map or a loop get new ones.
    - Each attempt of a step gets a copy of `ctx.context`. Its changes, up to 64 KiB of JSON, reach the context when it
      returns or raises a `Failure`. If other code has changed the same value meanwhile, the run is paused. Additions to
      a list or a set are merged. An object of a plain class in the context is shared like a client, so a replay loses
      its changes: make it a dataclass.
    - The Agents SDK does not wait for a cancelled tool, so clean up with `slct.defer`, and not in its `finally`.
    - To continue a chat without a `Session`, pass `result.to_input_list()`.

    **Approvals.** `Durable` adds a random suffix to the ID of each call, because some models repeat their IDs.

    **Tracing.** An agent has one trace across all workers, and replays export nothing. Set
    `OPENAI_AGENTS_DISABLE_TRACING=1` in tests, because the Agents SDK sends traces to OpenAI whenever it has a key.

    **Upgrades.** Another tool, guardrail or release of the Agents SDK can change your workflow. If the check finds runs
    that would break, give the workflow a new version, and keep the old workers until those runs have ended.
    """

    def __init__(
        self,
        model: agents.Model | str,
        *,
        name: str = "model",
        retry: Retry | None = None,
        timeout: Duration | None = 600,
        stream: str | None = "text",
    ) -> None:
        """Give one to every agent of a workflow.

        Args:
            model: A model, or a name as `Agent` takes it. Give your own client `max_retries=0`, because the step
                retries.
            name: The name of the steps.
            retry: The policy for lost connections, broken streams, and the statuses 408, 409, 429 and 5xx.
            timeout: An attempt fails if it takes longer.
            stream: The stream of the run that gets the text while the model writes. With None, the model does not
                stream.
        """
        if not isinstance(model, str) and not callable(getattr(model, "get_response", None)):
            raise TypeError(f"Durable takes a Model of the Agents SDK, or the name of one: {type(model).__name__}")
        self._model = model
        self._stream = stream
        self._as_step = step(name=name, retry=retry, timeout=timeout)
        # A wrong policy raises here, and not at the first call.
        self._as_step(self._attempt)
        # The program may have set another provider since the import.
        agent_tracing.install()

    async def get_response(self, *args: Any, **kwargs: Any) -> agents.ModelResponse:
        if current.get() is None:
            return await self._inner().get_response(*args, **kwargs)
        return _model_response(await self._ask(args, kwargs))

    async def stream_response(self, *args: Any, **kwargs: Any) -> AsyncIterator[Any]:
        """In a workflow the events come when the step has ended, with one delta for each text."""
        if current.get() is None:
            async with _closing(self._inner().stream_response(*args, **kwargs)) as events:
                async for event in events:
                    yield event
        else:
            for event in _events_of(await self._ask(args, kwargs)):
                yield event

    async def close(self) -> None:
        """Closes the model, as `agents.Model.close` does."""
        if not isinstance(self._model, str):
            await self._model.close()

    def _inner(self) -> agents.Model:
        return agents.MultiProvider().get_model(self._model) if isinstance(self._model, str) else self._model

    async def _ask(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> responses.Response:
        async def attempt(position: agent_tracing.Position, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Wire:
            if "input" in kwargs:
                kwargs = kwargs | {"input": with_given_ids(kwargs["input"])}
            elif len(args) > 1:
                args = (args[0], with_given_ids(args[1]), *args[2:])
            written = await self._attempt(position, args, kwargs)
            written["response"]["output"] = with_unique_ids(written["response"]["output"])
            return written

        stored = await self._as_step(attempt)(agent_tracing.position(), args, kwargs)
        # As in OpenAI's client, nothing is validated: other providers omit fields, and add their own.
        response = responses.Response.model_construct(**stored["response"])
        response._request_id = stored.get("request_id")
        return response

    async def _attempt(self, position: agent_tracing.Position, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Wire:
        agent_tracing.continue_at(position)
        try:
            model: Any = self._inner()
            if isinstance(self._model, str) and isinstance(getattr(model, "_client", None), AsyncOpenAI):
                # The client's own retries would multiply those of the step, and would not be in the timeline.
                model._client = model._client.with_options(max_retries=0)
            answer = await self._call(model, args, kwargs)
        except agents.UserError as error:
            raise Failure(error.message, "model") from error
        except UnicodeEncodeError as error:
            raise Failure(f"The request to the model cannot be encoded: {error.reason}", "model") from error
        except Exception as error:
            if type(error) is APIError:
                raise _stream_error(f"{error.code} {error.type}", error.message) from None
            # Later releases of the SDK raise this for a response that a limit or a filter has cut. A retry is cut too.
            if isinstance(error, agents.ModelBehaviorError) and "`response.incomplete`" in error.message:
                raise Failure(error.message[:MESSAGE_LENGTH_MAX], "model") from error
            if not isinstance(status := getattr(error, "status_code", None), int):
                raise
            raise _status_error(error, status) from None
        usage = answer.usage
        current_step()._note({"counts": {"inputTokens": usage.input_tokens, "outputTokens": usage.output_tokens}})
        return _write(answer)

    async def _call(self, model: agents.Model, args: tuple[Any, ...], kwargs: dict[str, Any]) -> agents.ModelResponse:
        if self._stream is None:
            return await model.get_response(*args, **kwargs)
        attempt = current_step()
        if attempt.attempt > 1:
            # It supersedes the text of the failed attempt, even if this one writes none.
            await attempt.publish(self._stream, "")
        if hasattr(model, "stream_response"):
            with suppress(NotImplementedError):
                return await _read(model.stream_response(*args, **kwargs), self._stream)
        answer = await model.get_response(*args, **kwargs)
        for item in answer.output:
            for _, text in _texts_of(item):
                await attempt.publish(self._stream, well_formed(text))
        return answer


async def approval_inbox(tool: str | None, input: object) -> str:
    """Returns the name of a new inbox, for the decision about one tool call. Receive from it once.

    The step `question` stores the name with `tool` and `input`. If a repair repeats a model call, later signals of
    inboxes whose names begin with `approve` can be dropped, and the person decides again. See
    docs/sdk/agents.md#approval-in-python.
    """
    return str((await _question(tool, input))["inbox"])


@step(name="question")
async def _question(tool: str | None, input: object) -> Wire:
    return {"inbox": f"approve-{secrets.token_hex(8)}", "tool": tool, "input": input}


@contextmanager
def as_failures() -> Iterator[None]:
    """Raises a `Failure` for the errors that come from an agent's behaviour, which would otherwise pause the run.

    These are `MaxTurnsExceeded`, `ModelBehaviorError` and the tripwires of guardrails. The code is the name of the
    class. A `Failure` that the SDK has wrapped is unwrapped.
    """
    try:
        yield
    except agents.UserError as error:
        if not isinstance(failure := error.__cause__, Failure):
            raise
    except agents.AgentsException as error:
        raise Failure(str(error), type(error).__name__) from error
    else:
        return
    raise failure


def _closing(events: Any) -> Any:
    return aclosing(events) if hasattr(events, "aclose") else nullcontext(events)


async def _read(events: AsyncIterator[Any], stream: str) -> agents.ModelResponse:
    attempt, response, half = current_step(), None, ""
    problem: Exception | None = None
    try:
        async with _closing(events):
            async for event in events:
                if event.type == "response.output_text.delta" and event.delta:
                    text, half = split_open_pair(half + event.delta)
                    if text:
                        await attempt.publish(stream, text)
                elif event.type in ("response.completed", "response.incomplete", "response.failed"):
                    response = event.response
                elif event.type == "error":
                    problem = _stream_error(str(getattr(event, "code", None)), getattr(event, "message", ""))
    except agents.ModelBehaviorError:
        # Later releases of the SDK raise this after a failed response, whose code tells whether a retry can help.
        if problem is None and getattr(response, "error", None) is None:
            raise
    if response is None:
        raise problem or SlctError("model", chat_streams.ENDED_EARLY)
    if (error := getattr(response, "error", None)) is not None:
        message = f"The model has failed with {error.code}: {error.message[:MESSAGE_LENGTH_MAX]}"
        raise SlctError("model", message) if error.code in _PASSING_CODES else Failure(message, "model")
    if getattr(response, "status", None) in ("failed", "cancelled"):
        raise SlctError("model", f"The response of the model has the status {response.status}")
    if half:
        await attempt.publish(stream, well_formed(half))
    return _model_response(response)


def _stream_error(kind: str, said: object) -> Exception:
    message = str(said or "The stream of the model has reported an error")[:MESSAGE_LENGTH_MAX]
    if _PASSING_KIND.search(kind):
        return SlctError("model", message)
    if _KEY_KIND.search(kind):
        # The message can repeat a part of the key.
        return Failure("The provider refuses the key", "model")
    return Failure(message, "model") if _LASTING_KIND.search(kind) else SlctError("model", message)


def _status_error(error: Exception, status: int) -> Exception:
    message = f"The model has answered with {status}"
    # The messages for these statuses can repeat a part of the key.
    if status not in (401, 403):
        body = getattr(error, "body", None)
        said = body.get("message") if isinstance(body, dict) else None
        message += f": {str(said or error)[:MESSAGE_LENGTH_MAX]}"
    if 400 <= status < 500 and status not in _PASSING_STATUSES:
        return Failure(message, str(status))
    if (pause := _retry_after(getattr(getattr(error, "response", None), "headers", {}))) is not None and pause >= 0:
        current_step().retry_after(min(pause, RETRY_AFTER_MAX))
        current_step()._counts = True
    return SlctError(str(status), message)


def _retry_after(headers: Any) -> float | None:
    with suppress(KeyError, ValueError):
        return float(headers["retry-after-ms"]) / 1000
    with suppress(KeyError, ValueError):
        return float(headers["retry-after"])
    with suppress(KeyError, ValueError):
        return parsedate_to_datetime(headers["retry-after"]).timestamp() - time.time()
    return None


def _write(answer: agents.ModelResponse) -> Wire:
    """The fields of a `Response` that the SDK reads. The others repeat the request."""
    usage = answer.usage
    response = {
        "id": answer.response_id,
        "output": [_json_of(item) for item in answer.output],
        "usage": {
            "input_tokens": usage.input_tokens,
            "output_tokens": usage.output_tokens,
            "total_tokens": usage.total_tokens,
            "input_tokens_details": _json_of(usage.input_tokens_details),
            "output_tokens_details": _json_of(usage.output_tokens_details),
        },
    }
    return {"response": response, "request_id": answer.request_id}


def _json_of(part: Any) -> Any:
    """Fields that were not set must stay so, because the next request repeats the items."""
    if isinstance(part, dict):
        return well_formed(part)
    return to_jsonable_python(well_formed(part.model_dump(by_alias=True, exclude_unset=True, warnings=False)))


def _model_response(response: responses.Response) -> agents.ModelResponse:
    usage = agents.Usage(requests=1)
    if (used := response.usage) is not None:
        usage = agents.Usage(
            requests=1,
            input_tokens=used.input_tokens or 0,
            output_tokens=used.output_tokens or 0,
            total_tokens=used.total_tokens or 0,
            input_tokens_details=used.input_tokens_details,
            output_tokens_details=used.output_tokens_details,
        )
    answer = agents.ModelResponse([], usage, response.id, getattr(response, "_request_id", None))
    # The constructor would validate the items.
    answer.output = response.output
    return answer


def _texts_of(item: Any) -> list[tuple[int, str]]:
    parts = item.content if isinstance(item, responses.ResponseOutputMessage) else ()
    return [(index, part.text) for index, part in enumerate(parts) if part.type == "output_text"]


def _events_of(response: responses.Response) -> list[Any]:
    events: list[Any] = []

    def add(kind: Any, type: str, **fields: Any) -> None:
        event = kind.model_construct(type=f"response.{type}", sequence_number=len(events))
        events.append(event.model_copy(update=fields))

    add(responses.ResponseCreatedEvent, "created", response=response.model_copy(update={"output": []}))
    for index, item in enumerate(response.output):
        add(responses.ResponseOutputItemAddedEvent, "output_item.added", item=item, output_index=index)
        for part, text in _texts_of(item):
            where: Wire = {"item_id": item.id, "output_index": index, "content_index": part, "logprobs": []}
            add(responses.ResponseTextDeltaEvent, "output_text.delta", delta=text, **where)
        add(responses.ResponseOutputItemDoneEvent, "output_item.done", item=item, output_index=index)
    add(responses.ResponseCompletedEvent, "completed", response=response)
    return events
