/**
 * An error keeps its class, its causes and the frames of the user's code: for the caller, the timeline and the log, and for nobody else.
 */
import { Console } from "node:console";
import { Writable } from "node:stream";
import { pino } from "pino";
import { describe, expect, test } from "vitest";
import { traceOfRun, withoutPlaces } from "../../../runs/format/values/trace.ts";
import { activity, encrypted, Failure, implement, ingress, object, workflow, service } from "../../../sdk/sdk.ts";
import type { Logger, RunContext } from "../../../sdk/sdk.ts";
import { readError } from "../../../sdk/values/errors.ts";
import { writeThrown } from "../../../sdk/values/frames.ts";
import { cluster, dataOf, failureOf, quietWorker, start, useTestCluster } from "../cluster-fixture.ts";

class Declined extends Error {}

function askBank(): never {
  throw new RangeError("too much");
}

function charge(): never {
  try {
    askBank();
  } catch (cause) {
    throw Object.assign(new Declined("no money", { cause }), { apiKey: "sesame" });
  }
}

const frameOf = (name: string): unknown =>
  expect.stringMatching(`^${name} \\(test/sdk/worker/traces\\.slow\\.test\\.ts:\\d+:\\d+\\)$`);
const once = { retry: { attempts: 1 } };
const quiet = { warn: () => undefined };

function traceOf({ className, frames = [], cause }: Failure): unknown[] {
  return [className, frames[0], ...(cause ? traceOf(cause as Failure) : [])];
}
const declined = ["Declined", frameOf("charge"), "RangeError", frameOf("askBank")];

const pay = activity("bank", "pay", once);
const shop = service("shop", { version: 1 }, { buy: (p) => p.step("charge", charge, once) });
const till = object("till", { version: 1 }, { initial: () => 0, handlers: { buy: () => charge() } });
const others = { workflows: [...shop.workflows, ...till.workflows], activities: [implement(pay, charge)] };

describe("without a codec", () => {
  useTestCluster();

  test.each<[string, (p: RunContext) => PromiseLike<unknown>]>([
    ["a step", (p) => p.step("charge", charge, once)],
    ["a step in a loop", (p) => p.loop(0, (_, p) => p.step("charge", charge, once))],
    ["an activity", (p) => p.call(pay, null)],
    ["the handler of a service", (p) => p.call(shop.handlers.buy, null)],
    ["the handler of an object", (p) => p.call(till.of("1").buy, null)],
  ])("the code, its replay and the client get the trace of %s", async (_, work) => {
    quietWorker(others);
    const seen: unknown[] = [];
    const { result } = await start(async (p) => {
      const error = await failureOf(work(p));
      seen.push([traceOf(error), error.stack]);
      await p.sleep("1s");
      throw error;
    }, quiet);
    const error = await cluster.complete(failureOf(result()));
    expect(traceOf(error)).toEqual(declined);
    expect(error.stack).toMatch(/^Failure: Declined: no money\n {4}at charge \(test/);
    expect(error.frames?.filter((frame) => !frame.includes("traces.slow.test.ts"))).toEqual([]);
    expect(seen.length).toBeGreaterThan(1);
    for (const one of seen) expect(one).toEqual([traceOf(error), error.stack]);
    expect(error.name).toBe("Failure");
    expect(JSON.stringify(error)).not.toMatch(/Declined|traces/);
  });

  test("a run that retries a step shows its trace, also in a timeline with short values", async () => {
    const { id } = await start((p) => p.step("charge", charge, { retry: { first: "1h", max: "1h" } }), quiet);
    await cluster.untilQuiescent();
    const lines = traceOfRun(await cluster.client.run(id).get());
    expect(lines.slice(0, 2)).toEqual(["Declined: no money", frameOf("at charge")]);
    expect(JSON.stringify(await cluster.client.getTimeline(id))).toContain("askBank (test");
  });

  test("a Failure of the workflow has its line, also in the run", async () => {
    function refuse(): never {
      throw new Failure("sold out");
    }
    const { id, result } = await start((p) => p.sleep("1s").then(refuse), quiet);
    expect(traceOf(await cluster.complete(failureOf(result())))).toEqual([undefined, frameOf("refuse")]);
    expect((await cluster.client.run(id).get()).Error).toMatchObject({ Frames: [frameOf("refuse")] });
  });

  test("the timeline has the trace of the last attempt while the step is retrying, and the class of the others", async () => {
    const { id } = await start((p) => p.step("charge", charge, { retry: { first: "1m" } }), quiet);
    await cluster.advance("90s");
    const [, step] = (await cluster.client.getTimeline(id, { values: "full" })).Records;
    expect(step).toMatchObject({
      Status: "retrying",
      Error: { Class: "Declined", Cause: { Class: "RangeError" } },
      Attempts: [{ Error: { Class: "Declined" } }, { Error: { Class: "Declined" } }],
    });
    expect([step?.Error?.Frames?.[0], step?.Error?.Cause?.Frames?.[0]]).toEqual([
      frameOf("charge"),
      frameOf("askBank"),
    ]);
  });

  test("of many steps that are retrying, twenty have frames", async () => {
    const all = (p: RunContext) =>
      Array.from({ length: 30 }, () => p.step("charge", charge, { retry: { first: "1m" } }));
    const { id } = await start((p) => Promise.all(all(p)), quiet);
    await cluster.advance("1s");
    const errors = Object.values((await dataOf(id)).retries ?? {}).map(({ error }) => error);
    expect([errors.length, errors.filter(({ frames }) => frames).length]).toEqual([30, 20]);
  });

  test("the reason of a pause has the frames and the causes of a bug", async () => {
    const { id } = await start((p) => p.sleep("1s").then(charge), quiet);
    await cluster.advance("1m");
    const { PausedReason, Problem } = await cluster.client.run(id).get();
    expect(PausedReason).toMatch(/ at charge \(.* caused by RangeError: too much at askBank \(/);
    expect(Problem?.Message).toMatch(/^Its code threw Declined: no money \(traces\.slow\.test\.ts:\d+\)$/);
  });

  test("a caller of ingress gets no trace", async () => {
    quietWorker(others);
    const handler = ingress({ services: [shop], client: cluster.client });
    const response = await cluster.complete(handler(new Request("http://shop/shop/buy", { method: "POST" })));
    expect(await response.json()).toEqual({ title: "no money", status: 422, code: "failed" });
  });

  describe("the log", () => {
    const stack = /Declined: no money\n {4}at charge \(test.+\n {4}caused by RangeError: too much\n {4}at askBank /s;
    const twice = (p: RunContext) => p.step("charge", charge, { retry: { attempts: 2 } });

    test.each<[string, (p: RunContext) => PromiseLike<unknown>, number]>([
      ["an attempt, and the one that ends the run", twice, 2],
      ["a bug", (p) => p.sleep("1s").then(charge), 1],
    ])("a logger gets the error itself and its stack: %s", async (_, work, count) => {
      const lines: { err?: unknown; stack?: string }[] = [];
      const write = (_: unknown, fields: unknown) => lines.push(fields as object);
      await start(work, { logger: { debug: write, info: write, warn: write, error: write } });
      await cluster.advance("1m");
      expect(lines.map(({ err }) => err instanceof Declined)).toEqual(Array(count).fill(true));
      for (const line of lines) expect(line.stack).toMatch(stack);
    });

    test.each<[string, (stream: Writable) => Logger, (line: string) => string]>([
      ["console", (stream) => new Console(stream), String],
      ["pino", (stream) => pino(stream), (line) => (JSON.parse(line) as { stack: string }).stack],
    ])("%s prints the stack, and no field of the error", async (_, loggerOf, stackIn) => {
      const lines: string[] = [];
      const stream = new Writable({ write: (chunk, _, done) => (lines.push(String(chunk)), done()) });
      await start(twice, { logger: loggerOf(stream) });
      await cluster.advance("1m");
      expect(stackIn(lines[0] ?? "")).toMatch(stack);
      expect(lines.join()).not.toContain("sesame");
    });
  });
});

describe("with a codec", () => {
  useTestCluster();
  const codec = encrypted(new Uint8Array(16));

  async function startHidden(run: (p: RunContext) => PromiseLike<unknown>) {
    const sent: unknown[] = [];
    cluster.onRequest = ({ body }) => void sent.push(body);
    const [client, hidden] = [cluster.newClient({ codec }), workflow("hidden", { version: 1 }, run)];
    quietWorker({ workflows: [hidden, ...till.workflows], codec });
    const { id } = await client.start(hidden, null);
    await cluster.advance("1m");
    return { id, client, stored: () => sent.join() };
  }

  test("the caller of an object gets the trace, and the promise shows nothing of it", async () => {
    const { id, client, stored } = await startHidden((p) => p.call(till.of("1").buy, null));
    expect(traceOf(await failureOf(client.run(id).result()))).toEqual(declined);
    expect(stored()).not.toMatch(/traces\.slow\.test|Declined|no money/);
  });

  test("so it is when a client rejects a promise", async () => {
    let promise = "";
    const { id, client, stored } = await startHidden(async (p) => {
      const response = p.promise();
      promise = response.id;
      await response;
    });
    await client.reject(promise, await failureOf(Promise.resolve().then(charge)));
    expect(stored()).not.toContain("traces.slow.test");
    expect(traceOf(await cluster.complete(failureOf(client.run(id).result())))).toEqual(declined);
  });

  test("only a client with the codec reads the reason of a pause", async () => {
    const { id, client, stored } = await startHidden((p) => p.sleep("1s").then(charge));
    expect((await client.run(id).get()).PausedReason).toMatch(
      /^its code threw Declined: no money \(traces\.slow\.test/,
    );
    expect(stored()).not.toMatch(/traces\.slow\.test|Declined|no money/);
  });

  test.each([
    [
      'the journal has "step a", the code now asks for "step b" (order.ts:41). Give',
      'the journal has "step a", the code now asks for "step b". Give',
    ],
    ['it is a Map (found after "step a", order.mjs:7)', 'it is a Map (found after "step a")'],
  ])("another reason loses its places: %s", (reason, expected) => expect(withoutPlaces(reason)).toBe(expected));
});

describe("frames", () => {
  const framesOf = (message: string, ...lines: string[]) =>
    writeThrown(Object.assign(new Error(message), { stack: [`Error: ${message}`, ...lines].join("\n    at ") })).frames;

  test.each<[string, string, string[], string[] | undefined]>([
    [
      "of the runtime are left out",
      "x",
      ["f (node:internal/x:1:2)", "new Promise (<anonymous>)", "async file:///a/b.js:3:4"],
      ["/a/b.js:3:4"],
    ],
    [
      "of a library stay only at the top",
      "x",
      ["q (/node_modules/pg/a.js:1:2)", "r (/node_modules/pg/b.js:1:2)", "f (/a.js:3:4)"],
      ["q (/node_modules/pg/a.js:1:2)", "f (/a.js:3:4)"],
    ],
    ["in the message are none", "ada@example.org\n    at sesame (/x.js:1:2)", ["f (/a.js:3:4)"], ["f (/a.js:3:4)"]],
    [
      "have no query and no password",
      "x",
      ["f (https://me:sesame@host/a.js?token=sesame:1:2)"],
      ["f (https://me:…@host/a.js:1:2)"],
    ],
    [
      "have no guessed name",
      "x",
      ["p.step.retry.first (/a.js:1:2)", "Object.f [as run] (/a.js:3:4)"],
      ["/a.js:1:2", "f (/a.js:3:4)"],
    ],
    ["have no code", "x", ["data:text/javascript,const key='sesame':1:2"], undefined],
  ])("%s", (_, message, lines, expected) => expect(framesOf(message, ...lines)).toEqual(expected));

  test("are bounded, and each cause keeps its first one", () => {
    const stack = `Error: x${`\n    at f (/${"a".repeat(900)}.js:1:2)`.repeat(50)}`;
    const chain = (depth: number): unknown => ({ message: "x", stack, ...(depth > 0 && { cause: chain(depth - 1) }) });
    const written = writeThrown(chain(9));
    expect(JSON.stringify(written).length).toBeLessThan(2200);
    expect(written.cause?.cause?.cause?.cause?.frames).toEqual([expect.stringMatching(/^…a+\.js:1:2\)$/)]);
  });

  test("an error that cannot be read, and a trace that was written by hand, break nothing", () => {
    const hostile = Object.defineProperty(new Error("x"), "stack", { get: askBank });
    expect(writeThrown(hostile).message).toBe("x");
    expect(traceOf(readError({ message: "x", class: 1, frames: [2, "f"] }))).toEqual([undefined, "f"]);
  });
});
