"""Traces for OpenTelemetry, with the same spans and headers as `slct/otel` of the TypeScript SDK.

It needs the package `opentelemetry-api`, so `import slct` does not import it.

A run outlives its workers, and an open span does not. So the span of a run marks its start, and is the parent of all
that follows. Another span marks its end.
"""

# Without that package, its classes are `Any`.
# mypy: disable-error-code="import-not-found"

import contextvars
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager

try:
    from opentelemetry import context, propagate, trace
except ImportError as missing:
    if not (missing.name or "").startswith("opentelemetry"):
        raise
    raise ModuleNotFoundError(
        "slct.otel needs OpenTelemetry: pip install opentelemetry-api", name="opentelemetry"
    ) from None

from ._errors import describe
from ._interceptors import AttemptCall, ClientCall, Interceptor, Message, RunEnd, WorkflowCall

__all__ = ["tracing"]

# The runs behind schedules get no spans, so the trace of a scheduled run begins with that run.
_INTERNAL = re.compile(r"slct\.schedule[./]")


def tracing(tracer: trace.Tracer | None = None) -> Interceptor:
    """Returns an interceptor for clients and workers.

    It uses the global propagator, and by default a tracer of the global provider.

    Make no spans in workflow code, because each replay would make them again.
    """
    return _Tracing(tracer or trace.get_tracer("slct"))


class _Tracing(Interceptor):
    def __init__(self, tracer: trace.Tracer) -> None:
        self._tracer = tracer

    def client(self, call: ClientCall) -> Iterator[None]:
        parent = propagate.extract(call.headers, context.get_current())
        if _INTERNAL.match(call.id):
            propagate.inject(call.headers, parent)
            yield
            return
        span = self._begin(f"{call.kind} {call.id.partition('/')[0]}", call.id, parent, trace.SpanKind.PRODUCER)
        propagate.inject(call.headers, trace.set_span_in_context(span, parent))
        with _within(span, parent):
            yield

    def workflow(self, call: WorkflowCall) -> Iterator[None]:
        def mark_start() -> None:
            parent = _parent_in(call.headers)
            span = self._begin(f"workflow {call.name}", call.id, parent, trace.SpanKind.CONSUMER)
            propagate.inject(call.headers, trace.set_span_in_context(span, parent))
            span.end()

        if not call.is_replay:
            # In an empty context, the rules for workflow code do not apply to the processors and exporters of spans.
            contextvars.Context().run(mark_start)
        yield

    def step(self, call: AttemptCall) -> Iterator[None]:
        yield from self._attempt("step", call)

    def activity(self, call: AttemptCall) -> Iterator[None]:
        yield from self._attempt("activity", call)

    def request(self) -> Iterator[None]:
        # Instrumented libraries, such as httpx, make no span under this key. It has no public name.
        with _attached(context.set_value(context._SUPPRESS_INSTRUMENTATION_KEY, True, context.Context())):
            yield

    def message(self, message: Message) -> None:
        sender = _span_in(message.headers)
        links = [trace.Link(sender)] if sender.is_valid else []
        parent = _parent_in(message.run_headers)
        self._begin(f"inbox {message.name}", message.id, parent, trace.SpanKind.CONSUMER, links).end()

    def ended(self, end: RunEnd) -> None:
        # A run that was cancelled before its code began has no span that this one could belong to.
        if not _span_in(end.headers).is_valid:
            return
        kind = "pause" if end.status == "paused" else "end"
        span = self._begin(f"{kind} {end.name}", end.id, _parent_in(end.headers))
        if end.error is not None:
            _record(span, end.error)
        span.end()

    def _attempt(self, kind: str, call: AttemptCall) -> Iterator[None]:
        parent = _parent_in(call.headers)
        span = self._begin(f"{kind} {call.name}", call.id, parent)
        span.set_attribute("slct.attempt", call.attempt)
        with _within(span, parent):
            yield

    def _begin(
        self,
        name: str,
        id: str,
        parent: context.Context,
        kind: trace.SpanKind = trace.SpanKind.INTERNAL,
        links: Sequence[trace.Link] = (),
    ) -> trace.Span:
        return self._tracer.start_span(name, parent, kind, {"slct.run.id": id}, links)


def _parent_in(headers: Mapping[str, str]) -> context.Context:
    return propagate.extract(headers, context.Context())


def _span_in(headers: Mapping[str, str]) -> trace.SpanContext:
    return trace.get_current_span(_parent_in(headers)).get_span_context()


@contextmanager
def _attached(current: context.Context) -> Iterator[None]:
    token = context.attach(current)
    try:
        yield
    finally:
        context.detach(token)


@contextmanager
def _within(span: trace.Span, parent: context.Context) -> Iterator[None]:
    try:
        with _attached(trace.set_span_in_context(span, parent)):
            yield
    except BaseException as error:
        _record(span, error)
        raise
    finally:
        span.end()


def _record(span: trace.Span, error: BaseException) -> None:
    span.record_exception(error)
    code, message = describe(error)
    span.set_attribute("error.type", code)
    span.set_status(trace.Status(trace.StatusCode.ERROR, message))
