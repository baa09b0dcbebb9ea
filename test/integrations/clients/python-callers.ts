/**
 * The TypeScript side of the tests in python/tests: a worker in the namespace `test`. Its arguments are the endpoints.
 */
import { appendFile } from "node:fs/promises";
import { activityTool, runAgent } from "slct/ai";
import { activity, Failure, typed, worker, workflow, type ActivityOptions, type Json } from "slct/sdk";
import { z } from "zod";
import { call, say, scripted } from "../../sdk/ai/script.ts";

interface Call {
  readonly queue: string;
  readonly name: string;
  readonly input: Json;
  readonly options?: ActivityOptions<Json>;
}

const once = { retry: { attempts: 1 } };

const counter = workflow(
  "counter",
  {
    version: 1,
    signals: { approve: z.null() },
    requests: { add: { input: z.number(), output: z.object({ total: z.number() }) } },
  },
  (p) =>
    p.loop(0, async (total, p) => {
      p.vars["total"] = total;
      const asked = await p.select({ add: p.request("add") });
      if (asked.value >= 100) await p.inbox("approve");
      if (asked.value < 0) asked.refuse("it only grows");
      else asked.reply({ total: total + asked.value });
      return total + Math.max(0, asked.value);
    }),
);

const measure = workflow("measure", { version: 1 }, (p, scan: Uint8Array) => p.step("measure", () => scan.length));

const workflows = [
  counter,
  workflow("stuck", { version: 1 }, (p) =>
    p.step("charge", () => Promise.reject(new Error("busy")), { retry: { first: "1h", max: "1h" } }),
  ),
  workflow("call", { version: 1 }, (p, { queue, name, input, options }: Call) =>
    p.call(activity<Json, Json>(queue, name, options), input),
  ),
  workflow("echo", { version: 1 }, (p, input: Json) => p.step("echo", () => input)),
  workflow("date", { version: 1 }, async (p, { queue, ms }: { queue: string; ms: number }) => {
    const text = await p.call(activity<{ at: Date }, string>(queue, "later"), { at: new Date(ms) });
    return new Date(text).getTime();
  }),
  workflow("letters", { version: 1, signals: { letter: typed<Json>() } }, async (p, count: number) => {
    const letters: Json[] = [];
    while (letters.length < count) letters.push(await p.inbox("letter"));
    return letters;
  }),
  workflow("large", { version: 1 }, async (p, count: number) => {
    for (let n = 0; n < count; n++) await p.step("step", () => String(n).repeat(400_000));
  }),
  workflow("second-try", { version: 1 }, async (p) => {
    const first = await p.step("first", () => Math.random());
    await p.step("second", () => failOnce(p.info.id), once);
    return first;
  }),
  workflow("promise", { version: 1 }, async (p) => {
    const promise = p.promise<Json>();
    await p.send(`${p.info.id}.promise`, promise.id);
    return await promise;
  }),
  workflow("agent", { version: 1 }, async (p, queue: string) => {
    const inputSchema = z.object({ number: z.number() });
    const scan = activityTool(activity<{ number: number }, string>(queue, "scan"), { inputSchema });
    const model = scripted(
      [1, 2].map((number) => call(`page-${number}`, "scan", { number })),
      say("Done."),
    );
    return (await runAgent(p, { model, prompt: "Read it", tools: { scan } })).messages;
  }),
  workflow("talk", { version: 1 }, (p, stream: string) =>
    p.step(
      "talk",
      async ({ publish, attempt }) => {
        for (const n of [1, 2]) await publish(stream, 10 * attempt + n);
        if (attempt === 1) throw new Error("cut off");
      },
      { retry: { first: 1 } },
    ),
  ),
  measure,
  // test_workflow_large.py has the same workflow in Python.
  workflow(
    "report",
    { version: 1, signals: { go: typed<Json>() } },
    async (p, { text, log, queue }: { text: string; log: string; queue: string }) => {
      const scan = await p.step("render", async () => {
        await appendFile(log, "render\n");
        return new Uint8Array(8 * 2 ** 20).fill(7);
      });
      const size = await p.call(measure, scan);
      await p.inbox("go");
      const { inverted } = await p.call(activity<Uint8Array, { inverted: Uint8Array }>(queue, "invert"), scan);
      return { text: text.length, size, isBytes: inverted instanceof Uint8Array, inverted };
    },
  ),
  workflow("bug", { version: 1 }, () => Promise.reject(new TypeError("a bug"))),
];

const failed = new Set<string>();

function failOnce(id: string): void {
  if (failed.has(id)) return;
  failed.add(id);
  throw new Failure("not yet", { code: "early", details: { n: 1 } });
}

const endpoints = process.argv.slice(2);
await worker({ workflows, endpoints, namespace: "test", stopOn: ["SIGTERM"], grace: 0 }).stopped;
