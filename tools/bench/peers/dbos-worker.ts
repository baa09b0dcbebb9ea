/** The measured workflows in DBOS: `node dbos-worker.ts HOME`, where HOME has its package. A failed run ends this process. */
import {
  advance,
  childPageLength,
  fetchCart,
  orderResult,
  pageAfter,
  pagedResult,
  pollSleepMs,
  queueConcurrency,
  stepPageLength,
} from "../workflows/engine.ts";
import type { Input, Page, Programs, Queue } from "../workflows/engine.ts";
import { packagesIn } from "./packages.ts";

export interface Order {
  readonly program: Exclude<keyof Programs, "queue" | "dispatch"> | keyof Queue;
  readonly id: string;
  readonly input: unknown;
}

export interface DbosResponse {
  readonly id: string;
  readonly result: unknown;
}

type Workflow<I> = (input: I) => Promise<unknown>;

interface Handle {
  getResult(): Promise<unknown>;
}

interface Sdk {
  setConfig(config: object): void;
  launch(): Promise<void>;
  registerWorkflow<I>(body: Workflow<I>, options: { name: string }): Workflow<I>;
  startWorkflow<I>(
    workflow: Workflow<I>,
    options?: { workflowID: string; queueName?: string },
  ): (input: I) => Promise<Handle>;
  registerQueue(name: string, options: { globalConcurrency: number; minPollingIntervalMs: number }): Promise<unknown>;
  getResult(id: string, options: { pollingIntervalMs: number }): Promise<unknown>;
  runStep<T>(body: () => Promise<T>, options: { name: string }): Promise<T>;
  sleep(ms: number): Promise<void>;
  send(id: string, value: number, topic: string): Promise<void>;
  recv(topic: string): Promise<number>;
}

process.once("disconnect", () => process.exit());
const { DBOS: dbos } = packagesIn(process.argv[2] ?? "")("@dbos-inc/dbos-sdk") as { DBOS: Sdk };
const define = <I>(name: string, body: Workflow<I>) => dbos.registerWorkflow(body, { name });
const start = <I>(workflow: Workflow<I>, id: string, input: I) =>
  dbos.startWorkflow(workflow, { workflowID: id })(input);
const step = (value: number) => dbos.runStep(() => Promise.resolve(advance(value)), { name: "advance" });

const chain = define("chain", async ({ seed, count }: Input) => {
  let value = seed;
  for (let left = count; left > 0; left--) value = await step(value);
  return value;
});

const fanOut = define("fanOut", async ({ seed, count }: Input) => {
  // DBOS numbers the operations of a run in the order of their calls, so each is awaited. The children run at once.
  const children: Handle[] = [];
  while (children.length < count)
    children.push(await dbos.startWorkflow(chain)({ seed: seed + children.length, count: 1 }));
  const values: unknown[] = [];
  for (const child of children) values.push(await child.getResult());
  return values;
});

const signalled = define("signalled", async (seed: number) => seed + (await dbos.recv("signal")));

const pageStep = (value: number, length: number) =>
  dbos.runStep(() => Promise.resolve(pageAfter(value, length)), { name: "page" });
const page = define("page", (value: number) => pageStep(value, childPageLength));
const inTurn = define("inTurn", (input: Input) => pagedResult(input, (value) => page(value) as Promise<Page>));
const paged = define("paged", (input: Input) => pagedResult(input, (value) => pageStep(value, stepPageLength)));
const atOnce = define("atOnce", ({ seed, count }: Input) =>
  Promise.all(Array.from({ length: count }, (_, n) => step(seed + n))),
);

const order = define("order", (seed: number) =>
  orderResult(seed, {
    step: (name, value) => dbos.runStep(() => fetchCart(value), { name }),
    sleep: (ms) => dbos.sleep(ms),
  }),
);

const poll = define("poll", async ({ seed, count }: Input) => {
  let value = seed;
  for (let left = count; left > 0; left--) {
    value = await step(value);
    await dbos.sleep(pollSleepMs);
  }
  return value;
});

/** DBOS polls a queue, and the result of a run in it, every second by default. That would be all that is measured. */
const pollMs = 10;

const programs: Programs & Queue = {
  inTurn: (id, input) => start(inTurn, id, input).then((run) => run.getResult()),
  atOnce: (id, input) => start(atOnce, id, input).then((run) => run.getResult()),
  paged: (id, input) => start(paged, id, input).then((run) => run.getResult()),
  order: (id, seed) => start(order, id, seed).then((run) => run.getResult()),
  poll: (id, input) => start(poll, id, input).then((run) => run.getResult()),
  add: async (id, seed) =>
    void (await dbos.startWorkflow(chain, { workflowID: id, queueName: "queue" })({ seed, count: 1 })),
  result: (id) => dbos.getResult(id, { pollingIntervalMs: 10 * pollMs }),
  chain: (id, input) => start(chain, id, input).then((run) => run.getResult()),
  fanOut: (id, input) => start(fanOut, id, input).then((run) => run.getResult()),
  signalled: async (id, { seed, signal }) => {
    const run = await start(signalled, id, seed);
    await dbos.send(id, signal, "signal");
    return await run.getResult();
  },
};

dbos.setConfig({
  name: "bench",
  systemDatabaseUrl: process.env.BENCH_DATABASE,
  systemDatabasePoolSize: 20,
  runAdminServer: false,
  enableOTLP: false,
  tracingEnabled: false,
  logLevel: "error",
});
await dbos.launch();
let registered: Promise<unknown> | undefined;
process.on("message", ({ program, id, input }: Order) => {
  // The polls for the queue begin with its first run, so that they cost the earlier workloads nothing.
  if (program === "add")
    registered ??= dbos.registerQueue("queue", { globalConcurrency: queueConcurrency, minPollingIntervalMs: pollMs });
  const run = () => programs[program](id, input as never);
  void (registered?.then(run) ?? run()).then((result) => process.send?.({ id, result } satisfies DbosResponse));
});
process.send?.("ready");
