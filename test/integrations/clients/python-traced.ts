/**
 * The TypeScript side of python/tests/test_workflow_tracing.py: a worker with traces. Its arguments are a namespace and the endpoints.
 */
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { tracing } from "slct/otel";
import { activity, implement, worker, workflow } from "slct/sdk";

const exporter = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();

const scan = activity("math", "scan");
const ship = workflow("ship", { version: 1 }, async (p) => {
  await p.call(scan);
  await p.call({ name: "label", version: "1" }, null);
});
const activities = [
  implement(activity("bank", "charge"), () => undefined),
  implement(activity<null, object>("bank", "spans"), () =>
    exporter.getFinishedSpans().map((span) => ({
      name: span.name,
      trace: span.spanContext().traceId,
      id: span.spanContext().spanId,
      parent: span.parentSpanContext?.spanId ?? null,
    })),
  ),
];

const [namespace = "", ...endpoints] = process.argv.slice(2);
const options = { workflows: [ship], activities, interceptors: [tracing()], endpoints, namespace };
await worker({ ...options, stopOn: ["SIGTERM"], grace: 0 }).stopped;
