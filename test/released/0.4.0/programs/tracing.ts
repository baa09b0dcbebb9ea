/**
 * One trace follows an order through a child workflow and its step. So does the name of the tenant.
 */
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { tracing } from "slct/otel";
import { Failure, workflow, type Client, type Interceptor } from "slct/sdk";

const exporter = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();

const tenants: Interceptor = {
  client({ headers }, next) {
    headers["tenant"] = "shop";
    return next();
  },
  step({ name, headers }, next) {
    if (headers["tenant"] === undefined) throw new Failure(`${name} needs a tenant`);
    return next();
  },
};

export const interceptors = [tracing(), tenants];

const parcel = workflow("parcel", { version: 1 }, (p) => p.step("pack", ({ headers }) => `for ${headers["tenant"]}`));
const purchase = workflow("purchase", { version: 1 }, (p) => p.call(parcel));
export const workflows = [purchase, parcel];

export async function* demo(client: Client): AsyncGenerator<string> {
  const run = await client.start(purchase);
  yield await run.result();
  const spans = exporter.getFinishedSpans();
  const traces = new Set(spans.map((span) => span.spanContext().traceId));
  const names = spans.map(({ name }) => name).sort();
  yield `${traces.size} trace: ${names.join(", ")}`;
}
