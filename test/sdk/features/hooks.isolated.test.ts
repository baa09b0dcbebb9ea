/** Interceptors, headers, and traces in the SDK of OpenTelemetry. */
import { context, propagation, ROOT_CONTEXT, SpanStatusCode, trace } from "@opentelemetry/api";
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { expect, test } from "vitest";
import { tracing } from "../../../sdk/otel.ts";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import { activity, Failure, implement, object, typed, workflow, type Interceptor } from "../../../sdk/sdk.ts";
import { createTestCluster, explore, type TestCluster } from "../../../src/testing/testing.ts";
import { cluster, quietWorker, start, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const exporter = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
const tracer = trace.getTracer("test");

const charge = activity<null, unknown>("bank", "charge");
const activities = [implement(charge, (_, { headers }) => (tracer.startSpan("query").end(), headers["tenant"]))];
const stock = object(
  "stock",
  { version: 1 },
  { initial: () => 0, handlers: { take: (o) => o.step("count", ({ headers }) => headers["tenant"]) } },
);
const ship = workflow("ship", { version: 1 }, (p) => p.call(stock.of("tea").take));
const order = workflow("order", { version: 1, signals: { go: typed() } }, async (p) => {
  const { headers } = await p.select({ go: p.inbox("go") });
  return [headers["tenant"], await p.call(charge), await p.spawn(ship).result];
});
const workflows = [order, ship, ...stock.workflows];
const interceptors = [tracing()];

async function buy(own: TestCluster, tenant: string) {
  exporter.reset();
  const named: Interceptor = { client: ({ headers }, next) => ((headers["tenant"] = tenant), next()) };
  const client = own.newClient({ interceptors: [named, ...interceptors] });
  await tracer.startActiveSpan("request", async (span) => {
    const { id } = await client.start(order);
    await client.run(id).tell("go", null);
    expect(await client.run(id).result()).toEqual([tenant, tenant, tenant]);
    span.end();
  });
  const spans = exporter.getFinishedSpans();
  expect(new Set(spans.map((span) => span.spanContext().traceId)).size).toBe(1);
  const names = new Map(spans.map((span) => [span.spanContext().spanId, span.name]));
  return spans
    .map(({ name, parentSpanContext }) => `${names.get(parentSpanContext?.spanId ?? "") ?? ""} > ${name}`)
    .sort();
}

const tree = [
  " > request",
  "activity charge > query",
  "request > start order",
  "request > tell order",
  "start order > workflow order",
  "workflow order > activity charge",
  "workflow order > end order",
  "workflow order > inbox go",
  "workflow order > workflow ship",
  "workflow ship > end ship",
  "workflow ship > workflow stock.take",
  "workflow stock.take > end stock.take",
  "workflow stock.take > step count",
];

test("each order has one trace, and replays add nothing to it", async () => {
  quietWorker({ workflows, activities, interceptors });
  for (const tenant of ["甲", "b"]) expect(await buy(cluster, tenant)).toEqual(tree);
});

test("a crash at any write keeps headers and the trace", async () => {
  await explore(workflows, {
    activities,
    interceptors,
    runs: 3,
    scenario: async (own) => expect([...new Set(await buy(own, "a"))]).toEqual(tree),
  });
});

test("the first interceptor is the outermost, and each can change the outcome", async () => {
  const adding = (mark: string): Interceptor => ({
    step: async (_, next) => `${String(await next())} step-${mark}`,
    workflow: async (_, next) => `${String(await next())} ${mark}`,
  });
  const { result } = await start((p) => p.step("s", () => "x"), { interceptors: [adding("a"), adding("b")] });
  expect(await result()).toBe("x step-b step-a b a");
});

test("a failure marks its spans", async () => {
  exporter.reset();
  const { result } = await start((p) => p.step("s", () => Promise.reject(new Failure("no"))), {
    interceptors,
    warn: () => undefined,
  });
  await expect(result()).rejects.toThrow("no");
  const failed = exporter.getFinishedSpans().filter(({ status }) => status.code === SpanStatusCode.ERROR);
  expect(failed.map(({ name }) => name)).toEqual(["step s", "end test"]);
  expect(failed.map(({ attributes }) => attributes["error.type"])).toEqual(["failed", "failed"]);
});

const spanNames = () => exporter.getFinishedSpans().map(({ name }) => name);

test("the requests of a worker have no spans, and those of its steps have", async () => {
  exporter.reset();
  cluster.onRequest = ({ worker }) => void (worker && tracer.startSpan("request of the worker").end());
  const { result } = await start((p) => p.step("s", () => tracer.startSpan("request").end()), { interceptors });
  await result();
  expect(spanNames()).toEqual(["workflow test", "request", "step s", "end test"]);
});

test("the requests with which a worker declares its limits have no spans", async () => {
  exporter.reset();
  cluster.onRequest = ({ worker }) => void (worker && tracer.startSpan("request of the worker").end());
  quietWorker({ workflows: [workflow("one", { version: 1, concurrency: 1 }, () => Promise.resolve())], interceptors });
  await cluster.untilQuiescent();
  expect(await cluster.client.listDefinitions()).toMatchObject([{ Type: "one" }]);
  expect(spanNames()).toEqual([]);
});

test("each time of a schedule leaves one trace, that of its run", async () => {
  exporter.reset();
  const report = workflow("report", { version: 1 }, () => Promise.resolve());
  quietWorker({ workflows: [report, ...scheduler.workflows], interceptors });
  await schedules(cluster.newClient({ interceptors })).set("hourly", report, null, { every: "1h" });
  await cluster.advance("2h");
  expect(spanNames()).toEqual(["workflow report", "end report", "workflow report", "end report"]);
  expect(new Set(exporter.getFinishedSpans().map((span) => span.spanContext().traceId)).size).toBe(2);
});

test("a run ends once, however often a bug has paused it", async () => {
  exporter.reset();
  let isMended = false;
  const { id, result } = await start(
    async (p) => {
      await p.sleep("1s");
      if (!isMended) throw new TypeError("a bug");
    },
    { interceptors, warn: () => undefined },
  );
  await cluster.advance("2s");
  await cluster.client.resumeState(id);
  await cluster.untilQuiescent();
  isMended = true;
  await cluster.client.resumeState(id);
  await result();
  expect(spanNames()).toEqual(["workflow test", "pause test", "pause test", "end test"]);
});

test("baggage that does not fit into the headers loses its largest members", async () => {
  const own = createTestCluster();
  const echo = workflow("echo", { version: 1 }, (p) => Promise.resolve(p.headers["baggage"] ?? ""));
  own.worker({ workflows: [echo], interceptors });
  const members = [4090, 1, 4080].map((length, at) => `k${at}=${"x".repeat(length)}`);
  const request = propagation.extract(ROOT_CONTEXT, { baggage: members.join() });
  const run = await context.with(request, () => own.newClient({ interceptors }).start(echo, null));
  expect(await own.complete(run.result())).toBe(members.slice(1).join());
  await own.close();
});
