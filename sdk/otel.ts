/**
 * `slct/otel`: traces for OpenTelemetry. It needs the package `@opentelemetry/api`.
 *
 * A run outlives its workers, and an open span does not. So the span of a run only marks its start, and is the parent
 * of all that follows. Another span marks its end.
 */
import { headersLengthMax } from "../runs/format/start.ts";
import { brokenBy } from "./interpreter/for-code.ts";
import {
  context,
  createContextKey,
  propagation,
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  trace,
} from "@opentelemetry/api";
import type { Context, Span, SpanOptions, Tracer } from "@opentelemetry/api";
import { writeError } from "./values/errors.ts";
import type { Hook } from "./values/intercept.ts";
import type { RunHeaders } from "../runs/format/run.ts";
import { isOutcome } from "./workflow/replay/thrown.ts";
import { unwatched } from "./workflow/replay/body.ts";
import type { OwnContext } from "./workflow/replay/instance.ts";
import type { Interceptor, StepCall } from "./workflow/interceptor.ts";

/** The SDK of OpenTelemetry records no span in this context. `suppressTracing` of `@opentelemetry/core` sets the same key. */
const untraced = ROOT_CONTEXT.setValue(createContextKey("OpenTelemetry SDK Context Key SUPPRESS_TRACING"), true);

/** The internal runs of schedules get no spans, so the trace of a scheduled run begins with that run. */
const isInternal = (id: string) => /^slct\.schedule[./]/.test(id);

/**
 * An interceptor for clients and workers. It uses the registered propagator, and by default the registered tracer provider.
 * ```ts
 * worker({ workflows, endpoints, interceptors: [tracing()] });
 * ```
 * @remarks
 * It needs the package `@opentelemetry/api`. Each span has the attribute `slct.run.id`, and `error.type` after an
 * error.
 *
 * - `start order`, `tell order`, `cancel order` and `retry order` are children of the caller's active span.
 * - `workflow order` stands for the run, below its start or its parent run.
 * - Its children are `step pack` and `activity charge` for each attempt, `inbox approve` with a link to the sender,
 *   `pause order` and `end order`.
 *
 * The spans of a run, a pause and an end have no duration. A crash, a pause or a compensation can repeat a span. The
 * HTTP requests of a client are traced only with `batch: false`.
 */
export function tracing(tracer: Tracer = trace.getTracer("slct")): Interceptor {
  const parentOf = (headers: RunHeaders) => propagation.extract(ROOT_CONTEXT, headers);
  const begin = (name: string, id: string, parent: Context, options?: SpanOptions) =>
    tracer.startSpan(name, { ...options, attributes: { "slct.run.id": id } }, parent);
  const attempts =
    (kind: string): Hook<StepCall> =>
    ({ id, name, attempt, headers }, next) => {
      if (isInternal(id)) return next();
      const parent = parentOf(headers);
      return within(begin(`${kind} ${name}`, id, parent).setAttribute("slct.attempt", attempt), parent, next);
    };
  return {
    request: (next) => context.with(untraced, next),
    client({ kind, id, headers }, next) {
      const parent = propagation.extract(context.active(), headers);
      if (isInternal(id)) {
        inject(parent, headers);
        return next();
      }
      const span = begin(`${kind} ${id.split("/")[0]}`, id, parent, { kind: SpanKind.PRODUCER });
      inject(trace.setSpan(parent, span), headers);
      return within(span, parent, next);
    },
    workflow({ id, name, headers, isReplay, p }, next) {
      if (isInternal(id)) return next();
      const start = () => {
        const span = begin(`workflow ${name}`, id, parentOf(headers), { kind: SpanKind.CONSUMER });
        inject(trace.setSpan(parentOf(headers), span), headers);
        span.end();
      };
      if (!isReplay) unwatched(start);
      const result = next();
      const mark = (thrown?: { readonly error: unknown }) => {
        const broken = brokenBy((p as OwnContext).instance.run);
        // A bug pauses a run. In the handler of an object, it ends the message.
        const isPaused = broken !== undefined || (thrown && name === p.info.name && !isOutcome(thrown.error));
        const span = begin(`${isPaused ? "pause" : "end"} ${name}`, id, parentOf(headers));
        (broken || thrown ? failed(span, broken ?? thrown?.error) : span).end();
      };
      result.then(
        () => unwatched(mark),
        (error: unknown) => unwatched(() => mark({ error })),
      );
      return result;
    },
    step: attempts("step"),
    activity: attempts("activity"),
    message({ id, name, headers }, p) {
      const sender = trace.getSpanContext(parentOf(headers));
      const links = sender ? [{ context: sender }] : [];
      begin(`inbox ${name}`, id, parentOf(p.headers), { kind: SpanKind.CONSUMER, links }).end();
    },
  };
}

async function within(span: Span, parent: Context, next: () => Promise<unknown>): Promise<unknown> {
  try {
    return await context.with(trace.setSpan(parent, span), next);
  } catch (error) {
    failed(span, error);
    throw error;
  } finally {
    span.end();
  }
}

function failed(span: Span, error: unknown): Span {
  const { message, code } = writeError(error);
  span.setAttribute("error.type", code ?? (error instanceof Error ? error.name : "_OTHER"));
  span.recordException(error instanceof Error ? error : message);
  return span.setStatus({ code: SpanStatusCode.ERROR, message });
}

/** Later interceptors, and the options of a child, can still add this many characters of headers. */
const spareLength = 512;

/** Writes the context into the headers. Valid baggage can be larger than they may be, so its largest members go. */
function inject(from: Context, headers: Record<string, string>): void {
  propagation.inject(from, headers);
  const members = headers["baggage"]?.split(",") ?? [];
  for (const largest of members.toSorted((one, other) => other.length - one.length)) {
    if (JSON.stringify(headers).length <= headersLengthMax - spareLength) return;
    members.splice(members.lastIndexOf(largest), 1);
    if (members.length > 0) headers["baggage"] = members.join();
    else delete headers["baggage"];
  }
}
