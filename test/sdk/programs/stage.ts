/** Runs a program with the client and the workers of one release, on today's cluster in memory. */
import type { Client } from "../../../sdk/client.js";
import { sleep } from "../../../sdk/client/clock.js";
import type { RunContext, WorkerOptions } from "../../../sdk/sdk.js";
import { chanceOf } from "../../../src/testing/plan.js";
import { createTestCluster } from "../../../src/testing/testing.js";
import type { Release } from "../../e2e/released/shop.js";

type Code = (p: RunContext) => PromiseLike<unknown>;
type More = Partial<Omit<WorkerOptions, "client">>;

export interface Stage {
  readonly sdk: Release;
  readonly client: Client;
  readonly worker: (options: More) => void;
  /** Starts `code` as the run `main/1` on a new worker, and lets a minute pass. */
  readonly start: (code: Code, more?: More) => Promise<void>;
  /** The result of a run or its error. If it has not ended after an hour: its status. */
  readonly end: (id?: string) => Promise<unknown>;
  /** `start`, then `end`. */
  readonly run: (code: Code, more?: More) => Promise<unknown>;
  /** Lets a minute pass. */
  readonly settle: () => Promise<void>;
}

export const main = "main/1";
const [minuteMs, hourMs] = [60_000, 3_600_000];
/** Only the test moves time, so requests need no timeouts. */
const retry = { timeoutMs: Infinity, attemptTimeoutMs: Infinity };
const onWarning = () => undefined;

/** @param defaults of all workers */
export async function play(
  program: (stage: Stage) => Promise<unknown>,
  sdk: Release,
  defaults: More,
): Promise<unknown> {
  const cluster = createTestCluster();
  const { fetch, time: clock } = cluster;
  let workers = 0;
  // Every release gets the same seed for its first run.
  const newClient = (name: string, seeds = 0) =>
    sdk.createClient({
      endpoints: "http://memory",
      fetch,
      clock,
      retry,
      onWarning,
      newSeed: () => chanceOf(++seeds, name).hex(),
    });
  const client = newClient("client");
  const settle = () => sleep(clock, minuteMs);
  const worker: Stage["worker"] = (options) => {
    const own = { client: newClient(`worker ${++workers}`), clock, warn: () => undefined };
    sdk.worker({ processes: [], ...own, ...defaults, ...options });
  };
  const start: Stage["start"] = async (code, more = {}) => {
    const definition = sdk.process("main", { version: 1 }, code);
    worker({ ...more, processes: [definition, ...(more.processes ?? [])] });
    await client.start(definition, null, { id: "1" });
    await settle();
  };
  const end: Stage["end"] = async (id = main) => {
    const untilMs = clock.now() + hourMs;
    for (; ; await settle()) {
      const { Status } = await client.getState(id);
      if (Status === "done" || Status === "failed") return client.result(id).catch(caught);
      if (Status === "paused" || clock.now() >= untilMs) return Status;
    }
  };
  const run: Stage["run"] = (code, more) => start(code, more).then(() => end());
  try {
    return await cluster.complete(program({ sdk, client, worker, start, end, run, settle }), { within: "1 day" });
  } finally {
    // The workers need no stop: their clock stands still from here on.
    await cluster.close();
  }
}

const errorMembers = ["name", "message", "code", "details", "maybeDone", "cause"] as const;

/** What a program can read of an error, as data. A release may add other members. */
export function caught(error: unknown): unknown {
  if (!(error instanceof Error)) return error;
  const members = errorMembers.map((name) => [name, caught(Reflect.get(error, name))] as const);
  return Object.fromEntries(members.filter(([, value]) => value !== undefined));
}

export function codeOf(error: unknown): unknown {
  return (error as { code?: unknown }).code;
}

/** A promise whose ID is in `p.vars.id`. */
export function shownPromise(p: RunContext): PromiseLike<unknown> {
  const promise = p.promise();
  p.vars["id"] = promise.id;
  return promise;
}
