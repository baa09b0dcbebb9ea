/**
 * `slct/otel`: traces for OpenTelemetry. It needs the package `@opentelemetry/api`.
 *
 * A process outlives its workers, and an open span does not. So the span of a process marks its start, and is the parent of all
 * that follows. Another one marks its end.
 */
import { context, propagation, ROOT_CONTEXT, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import type { Context, Span, SpanOptions, Tracer } from "@opentelemetry/api";
import { writeError } from "./client/errors.js";
import type { Hook } from "./client/intercept.js";
import type { ProcessHeaders } from "./client/process-data.js";
import { unwatched } from "./process/guard.js";
import type { Interceptor, StepCall } from "./process/interceptor.js";

/**
 * An interceptor for clients and workers. It uses the registered propagator, and by default the registered tracer provider.
 * ```ts
 * worker({ processes, endpoints, interceptors: [tracing()] });
 * ```
 */
export function tracing(tracer: Tracer = trace.getTracer("slct")): Interceptor {
  const parentOf = (headers: ProcessHeaders) => propagation.extract(ROOT_CONTEXT, headers);
  const begin = (name: string, id: string, parent: Context, options?: SpanOptions) =>
    tracer.startSpan(name, { ...options, attributes: { "slct.process.id": id } }, parent);
  const attempts =
    (kind: string): Hook<StepCall> =>
    ({ id, name, attempt, headers }, next) => {
      const parent = parentOf(headers);
      return within(begin(`${kind} ${name}`, id, parent).setAttribute("slct.attempt", attempt), parent, next);
    };
  return {
    client({ kind, id, headers }, next) {
      const parent = propagation.extract(context.active(), headers);
      const span = begin(`${kind} ${id.split("/")[0]}`, id, parent, { kind: SpanKind.PRODUCER });
      propagation.inject(trace.setSpan(parent, span), headers);
      return within(span, parent, next);
    },
    process({ id, name, headers, isReplay }, next) {
      const start = () => {
        const span = begin(`process ${name}`, id, parentOf(headers), { kind: SpanKind.CONSUMER });
        propagation.inject(trace.setSpan(parentOf(headers), span), headers);
        span.end();
      };
      if (!isReplay) unwatched(start);
      const result = next();
      const end = () => begin(`end ${name}`, id, parentOf(headers));
      result.then(
        () => unwatched(() => end().end()),
        (error: unknown) => unwatched(() => failed(end(), error).end()),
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
  const { message } = writeError(error);
  span.recordException(error instanceof Error ? error : message);
  return span.setStatus({ code: SpanStatusCode.ERROR, message });
}
