/**
 * Plays a story on a cluster in memory, while workers of two releases take turns. It checks that no work begins again
 * after its result is stored, and that no run is paused.
 */
import { expect } from "vitest";
import type { Clock, Fetch } from "../../../sdk/client.js";
import { chanceOf } from "../../../src/testing/plan.js";
import { createTestCluster, type SentRequest, type TestCluster } from "../../../src/testing/testing.js";
import { releases, type Version } from "../releases.js";
import type { Parts, Story, World } from "./stories.js";

/** How a worker leaves. A stop has no grace, so it cuts steps off; a drain lets them end. */
export const exits = [
  "crashes before a commit",
  "crashes after a commit",
  "stops at a commit",
  "drains at a commit",
  "stops in a step",
] as const;
export type Exit = (typeof exits)[number];

export interface Relay {
  /** The releases of the first worker and of its successor. Further workers have them in turn. */
  readonly first: Version;
  readonly second: Version;
  readonly client: Version;
  readonly exit?: Exit;
  /** A worker leaves at this one of its commits or steps, from 1. */
  readonly at?: number;
  /** The most workers that leave. */
  readonly exitsMax?: number;
  /** Sees the requests of workers and of the client. */
  readonly onRequest?: (request: SentRequest) => void;
}

const workMs = 100;
/** By then the others have had their turns. */
const lateMs = 15_000;
const never = new Promise<never>(() => undefined);
/** Only the test moves time, so requests need no timeouts. */
const retry = { timeoutMs: Infinity, attemptTimeoutMs: Infinity };

/** @returns how many workers have left */
export async function play(story: Story, relay: Relay): Promise<number> {
  const cluster = createTestCluster({ attemptsMax: 100 });
  cluster.onRequest = (request) => void relay.onRequest?.(request);
  const stage = new Stage(cluster, story, relay);
  try {
    stage.startWorker(relay.first);
    if (story.needsNewer && [relay.first, relay.second].includes("0.2.0"))
      cluster.time.after(lateMs, () => stage.startWorker("today", true));
    const client = stage.clientOf(relay.client, cluster.fetch, cluster.time);
    await client.start({ name: "main", version: "1" }, null, { id: "1" });
    await cluster.complete(story.check(client, stage.world), { within: "2h" });
    await cluster.untilQuiescent();
    expect(stage.repeated, "work that began after its result was stored").toEqual([]);
    expect((await cluster.client.listStates({ status: "paused" })).States).toEqual([]);
    return stage.exits;
  } finally {
    stage.close();
    await cluster.close();
  }
}

class Stage {
  readonly world: World = { begun: [], isMended: false, hasOldStopped: false };
  readonly repeated: string[] = [];
  exits = 0;
  readonly #cluster: TestCluster;
  readonly #story: Story;
  readonly #relay: Relay;
  /** Names of the work whose result the service has stored. */
  readonly #stored = new Set<string>();
  readonly #closed = new AbortController();
  #seeds = 0;

  constructor(cluster: TestCluster, story: Story, relay: Relay) {
    this.#cluster = cluster;
    this.#story = story;
    this.#relay = relay;
  }

  clientOf(version: Version, fetch: Fetch, clock: Clock) {
    const newSeed = () => chanceOf(++this.#seeds, "seed").hex();
    return releases[version].createClient({ endpoints: "http://memory", fetch, clock, retry, newSeed });
  }

  startWorker(version: Version, isStaying = false): void {
    const { first, second, exit, at = 1, exitsMax = Infinity } = this.#relay;
    const { time } = this.#cluster;
    const crash = new AbortController();
    const dead = AbortSignal.any([crash.signal, this.#closed.signal]);
    const succeed = () => this.startWorker(version === first ? second : first);
    let chances = 0;
    const mayLeave = (...ways: readonly Exit[]) => {
      if (isStaying || exit === undefined || !ways.includes(exit) || ++chances !== at || this.exits >= exitsMax) return;
      this.exits += 1;
      this.world.hasOldStopped ||= version === "0.2.0" && exit.startsWith("stops");
      if (!exit.startsWith("crashes")) return void worker.stop().then(succeed);
      crash.abort();
      succeed();
    };
    const fetch: Fetch = async (url, init) => {
      const isCommit = init.method === "PATCH" && !dead.aborted;
      if (isCommit) mayLeave("crashes before a commit", "stops at a commit", "drains at a commit");
      if (dead.aborted) return never;
      // A commit that is under way arrives, also if its worker dies.
      const signal = AbortSignal.any([...(isCommit ? [] : [dead]), ...(init.signal ? [init.signal] : [])]);
      const response = this.#cluster.fetch(url, { ...init, signal });
      const isStored = await response.then(({ ok }) => ok && isCommit).catch(() => false);
      if (isStored) this.#noteStored(init.body as string);
      if (isStored) mayLeave("crashes after a commit");
      return dead.aborted ? never : response;
    };
    const halfOfWork = () => new Promise<void>((resolve) => time.after(workMs / 2, resolve));
    const work: Parts["work"] = async (name, padding = 0) => {
      if (dead.aborted) return never;
      const isFirst = !this.world.begun.includes(name);
      this.world.begun.push(name);
      if (this.#stored.has(name)) this.repeated.push(name);
      await halfOfWork();
      if (isFirst) mayLeave("stops in a step");
      await halfOfWork();
      return `${name} done${"x".repeat(padding)}`;
    };
    const release = releases[version];
    const step: Parts["step"] = (p, name, options = {}) => p.step(name, () => work(name), options);
    const {
      main,
      processes: workflows = [],
      activities = [],
    } = this.#story.code({ sdk: release, work, step, world: this.world });
    const clock: Clock = { now: time.now, after: (ms, run) => time.after(ms, () => dead.aborted || run()) };
    const worker = release.worker({
      processes: [release.process("main", { version: 1 }, main), ...workflows],
      activities,
      client: this.clientOf(version, fetch, clock),
      clock,
      name: "worker",
      lease: "3s",
      grace: exit === "drains at a commit" ? "10s" : 0,
      warn: () => undefined,
    });
  }

  close(): void {
    this.#closed.abort();
  }

  #noteStored(body: string): void {
    for (const [, name = ""] of body.matchAll(/"([\w ]+) donex*"/g)) this.#stored.add(name);
  }
}
