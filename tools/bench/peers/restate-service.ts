/**
 * The service that Restate calls: `node restate-service.js HOME PORT`, where HOME has Restate's packages.
 */
import { createServer } from "node:http2";
import { loopback } from "../../../src/cli/local/free-ports.js";
import {
  advance,
  childPageLength,
  fetchCart,
  orderResult,
  pageAfter,
  pagedResult,
  pollSleepMs,
  stepPageLength,
  type Input,
  type Page,
} from "../workflows/engine.js";
import { packagesIn } from "./packages.js";

interface Context {
  sleep(ms: number): Promise<void>;
  readonly key: string;
  run<T>(name: string, body: () => T | Promise<T>): Promise<T>;
  promise(name: string): Promise<number> & { resolve(value: number): Promise<void> };
  workflowClient(workflow: { readonly name: string }, id: string): { run(input: unknown): Promise<unknown> };
}

interface Sdk {
  readonly service: (definition: { readonly name: string; readonly handlers: object }) => unknown;
  readonly workflow: (definition: { readonly name: string; readonly handlers: object }) => unknown;
  readonly RestatePromise: { all(promises: readonly Promise<unknown>[]): Promise<unknown[]> };
  readonly createEndpointHandler: (options: { readonly services: readonly unknown[] }) => () => void;
}

/** The handlers of each workflow. `Programs` in workflows/engine.ts says what they do. */
const workflows = {
  chain: {
    run: async (context: Context, { seed, count }: Input) => {
      let value = seed;
      for (let left = count; left > 0; left--) value = await context.run("advance", advance.bind(null, value));
      return value;
    },
  },
  fanOut: {
    run: async (context: Context, { seed, count }: Input) => {
      const child = (n: number) => context.workflowClient({ name: "chain" }, `${context.key}.${n}`);
      const calls = Array.from({ length: count }, (_, n) => child(n).run({ seed: seed + n, count: 1 }));
      return await sdk.RestatePromise.all(calls);
    },
  },
  page: {
    run: (context: Context, value: number) => context.run("page", () => pageAfter(value, childPageLength)),
  },
  inTurn: {
    run: (context: Context, input: Input) => {
      const child = (value: number) => context.workflowClient({ name: "page" }, `${context.key}.${value}`);
      return pagedResult(input, (value) => child(value).run(value) as Promise<Page>);
    },
  },
  atOnce: {
    run: async (context: Context, { seed, count }: Input) => {
      const steps = Array.from({ length: count }, (_, n) => context.run("advance", () => advance(seed + n)));
      return await sdk.RestatePromise.all(steps);
    },
  },
  paged: {
    run: (context: Context, input: Input) =>
      pagedResult(input, (value) => context.run("page", () => pageAfter(value, stepPageLength))),
  },
  order: {
    run: (context: Context, seed: number) =>
      orderResult(seed, {
        step: (name, value) => context.run(name, () => fetchCart(value)),
        sleep: (ms) => context.sleep(ms),
      }),
  },
  poll: {
    run: async (context: Context, { seed, count }: Input) => {
      let value = seed;
      for (let left = count; left > 0; left--) {
        value = await context.run("advance", advance.bind(null, value));
        await context.sleep(pollSleepMs);
      }
      return value;
    },
  },
  signalled: {
    run: async (context: Context, seed: number) => seed + (await context.promise("signal")),
    signal: (context: Context, value: number) => context.promise("signal").resolve(value),
  },
};

const [home = "", port = ""] = process.argv.slice(2);
const sdk = packagesIn(home)("@restatedev/restate-sdk") as Sdk;
const services = [
  // Its response shows that a node can call this service.
  sdk.service({ name: "bench", handlers: { ping: () => Promise.resolve("pong") } }),
  ...Object.entries(workflows).map(([name, handlers]) => sdk.workflow({ name, handlers })),
];
createServer(sdk.createEndpointHandler({ services })).listen(Number(port), loopback, () => process.send?.("ready"));
// The parent process has ended.
process.once("disconnect", () => process.exit(0));
