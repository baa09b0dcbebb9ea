/**
 * The service that Restate calls: `node restate-service.ts HOME PORT`, where HOME has Restate's packages.
 */
import { createServer } from "node:http2";
import { loopback } from "../../../src/node/free-ports.ts";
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
  type Parcel,
  type Shift,
} from "../workflows/engine.ts";
import { packagesIn } from "./packages.ts";

interface Context {
  sleep(ms: number): Promise<void>;
  readonly key: string;
  run<T>(name: string, body: () => T | Promise<T>): Promise<T>;
  promise(name: string): Promise<number> & { resolve(value: number): Promise<void> };
  workflowClient(workflow: { readonly name: string }, id: string): { run(input: unknown): Promise<unknown> };
  awakeable<T>(): { readonly id: string; readonly promise: Promise<T> };
  resolveAwakeable(id: string, value: unknown): void;
  objectClient(object: { readonly name: string }, key: string): Board;
  get<T>(name: string): Promise<T | null>;
  set(name: string, value: unknown): void;
}

/** An order or a courier that waits in the queue of its city. `id` is its awakeable. */
type Offer = { readonly id: string; readonly seed: number };
type Idler = { readonly id: string; readonly fleet: string };

/** Each call returns null if its caller has to wait. */
interface Board {
  offer(offer: Offer): Promise<string | null>;
  take(idler: Idler): Promise<number | null>;
}

interface Sdk {
  readonly service: (definition: { readonly name: string; readonly handlers: object }) => unknown;
  readonly workflow: (definition: { readonly name: string; readonly handlers: object }) => unknown;
  readonly object: (definition: { readonly name: string; readonly handlers: object }) => unknown;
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
  parcel: {
    run: async (context: Context, { city, seed }: Parcel) => {
      const { id, promise } = context.awakeable<string>();
      return (await context.objectClient({ name: "board" }, city).offer({ id, seed })) ?? (await promise);
    },
  },
  courier: {
    run: async (context: Context, { city, fleet, count }: Shift) => {
      let sum = 0;
      for (let left = count; left > 0; left--) {
        const { id, promise } = context.awakeable<number>();
        const seed = (await context.objectClient({ name: "board" }, city).take({ id, fleet })) ?? (await promise);
        sum += await context.run("advance", () => advance(seed));
      }
      return sum;
    },
  },
  signalled: {
    run: async (context: Context, seed: number) => seed + (await context.promise("signal")),
    signal: (context: Context, value: number) => context.promise("signal").resolve(value),
  },
};

/** The queue of a city. One object has all fleets, because only then does exactly one of them get a parcel. */
const board = {
  offer: async (context: Context, offer: Offer) => {
    const idler = await partnerOf<Idler>(context, offer, { mine: "offers", theirs: "idlers" });
    if (idler) context.resolveAwakeable(idler.id, offer.seed);
    return idler?.fleet ?? null;
  },
  take: async (context: Context, idler: Idler) => {
    const offer = await partnerOf<Offer>(context, idler, { mine: "idlers", theirs: "offers" });
    if (offer) context.resolveAwakeable(offer.id, idler.fleet);
    return offer?.seed ?? null;
  },
};

/** Takes the first partner out of its line. If there is none, the caller joins its own line. */
async function partnerOf<T>(
  context: Context,
  caller: Offer | Idler,
  { mine, theirs }: { readonly mine: string; readonly theirs: string },
): Promise<T | undefined> {
  const [first, ...rest] = (await context.get<T[]>(theirs)) ?? [];
  if (first === undefined) context.set(mine, [...((await context.get<unknown[]>(mine)) ?? []), caller]);
  else context.set(theirs, rest);
  return first;
}

const [home = "", port = ""] = process.argv.slice(2);
const sdk = packagesIn(home)("@restatedev/restate-sdk") as Sdk;
const services = [
  // Its response shows that a node can call this service.
  sdk.service({ name: "bench", handlers: { ping: () => Promise.resolve("pong") } }),
  sdk.object({ name: "board", handlers: board }),
  ...Object.entries(workflows).map(([name, handlers]) => sdk.workflow({ name, handlers })),
];
createServer(sdk.createEndpointHandler({ services })).listen(Number(port), loopback, () => process.send?.("ready"));
// The parent process has ended.
process.once("disconnect", () => process.exit(0));
