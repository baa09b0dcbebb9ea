/**
 * Plays a story on a cluster in memory, while workers take turns. It checks that no work begins again after its result
 * is stored, and that no run is paused.
 */
import { expect } from "vitest";
import * as ai from "../../../sdk/ai.ts";
import { DurableChatTransport } from "../../../sdk/ai/chat.ts";
import type { Client, Clock, Fetch } from "../../../sdk/client.ts";
import { heldCodecs } from "../../../sdk/client/clock.ts";
import * as schedules from "../../../sdk/schedules.ts";
import * as sdk from "../../../sdk/sdk.ts";
import type { RunContext, StepOptions, WorkerOptions } from "../../../sdk/sdk.ts";
import { chanceOf } from "../../../src/testing/plan.ts";
import { createTestCluster, type SentRequest, type TestCluster } from "../../../src/testing/testing.ts";

/** The SDK of this checkout. A story gets its SDK as a value, so that another build can play it too. */
export const ownSdk = { ...sdk, ...schedules, ...ai, DurableChatTransport };
export type Sdk = typeof ownSdk;

export interface Story {
  readonly code: (parts: Parts) => Pick<WorkerOptions, "workflows" | "activities"> & {
    readonly main: (p: RunContext) => PromiseLike<unknown>;
  };
  /** Workers and the client encrypt with a key. */
  readonly isEncrypted?: true;
  /** What the client does after it has started the run `main/1`. Each act first waits for its moment, and then writes. */
  readonly acts?: readonly ((scene: Scene) => Promise<unknown>)[];
  /** Checks the end of the run. */
  readonly check: (scene: Scene) => Promise<unknown>;
}

/** What the code of a story is made of. */
export interface Parts {
  readonly sdk: Sdk;
  /** Does the work called `name`, which takes a moment. Gives `<name> done` and then `padding` characters. */
  readonly work: (name: string, padding?: number) => Promise<string>;
  /** The same as a step. */
  readonly step: (p: RunContext, name: string, options?: StepOptions) => Promise<string>;
  readonly world: World;
}

export interface Scene {
  readonly sdk: Sdk;
  readonly client: Client;
  readonly world: World;
  readonly pass: (ms: number) => Promise<void>;
}

/** What lies outside of the cluster. */
export interface World {
  /** Names of the work that has begun, in order. */
  readonly begun: string[];
  /** Names of the work whose result the service has stored. */
  readonly stored: string[];
  /** How many acts the client has finished. */
  acts: number;
  isMended: boolean;
}

/** How a worker leaves. A stop has no grace, so it cuts steps off; a drain lets them end. */
export type Exit =
  "crashes before a commit" | "crashes after a commit" | "stops at a commit" | "drains at a commit" | "stops in a step";

export interface Relay {
  /** The SDKs of the first worker and of its successor. Further workers have them in turn. */
  readonly first?: Sdk;
  readonly second?: Sdk;
  readonly client?: Sdk;
  readonly exit?: Exit;
  /** A worker leaves at this one of its commits or steps, from 1. */
  readonly at?: number;
  /** The most workers that leave. */
  readonly exitsMax?: number;
  /** The time between a crash and the start of the next worker. */
  readonly outageMs?: number;
  /** Sees the requests of workers and of the client. */
  readonly onRequest?: (request: SentRequest) => void;
  /** Is called after each commit and each act, and when work begins, unless an act is in the middle of its writes. */
  readonly onMoment?: (world: World, isInStep: boolean) => void;
}

const workMs = 100;
const never = new Promise<never>(() => undefined);
/** Only the test moves time, so requests need no timeouts. */
const retry = { timeoutMs: Infinity, attemptTimeoutMs: Infinity };

/** @returns how many workers have left */
export async function play(story: Story, relay: Relay = {}): Promise<number> {
  const cluster = createTestCluster({ attemptsMax: 100 });
  cluster.onRequest = (request) => void relay.onRequest?.(request);
  const stage = new Stage(cluster, story, relay);
  try {
    await stage.begin();
    await stage.finish();
    return stage.exits;
  } finally {
    await stage.close();
  }
}

export class Stage {
  exits = 0;
  readonly #world: World;
  readonly #cluster: TestCluster;
  readonly #story: Story;
  readonly #relay: Relay;
  readonly #scene: Scene;
  readonly #repeated: string[] = [];
  readonly #closed = new AbortController();
  #isActWriting = false;
  #seeds: number;

  /** Starts the first worker. @param world is given if the cluster has a part of the story already */
  constructor(cluster: TestCluster, story: Story, relay: Relay, world?: World) {
    this.#cluster = cluster;
    this.#story = story;
    this.#relay = relay;
    this.#world = world ?? { begun: [], stored: [], acts: 0, isMended: false };
    this.#seeds = world ? 1000 : 0;
    const { first = ownSdk, client = ownSdk } = relay;
    const fetch: Fetch = (url, init) => {
      this.#isActWriting ||= init.method !== "GET";
      return this.#closed.signal.aborted ? never : cluster.fetch(url, init);
    };
    const pass = (ms: number) => new Promise<void>((resolve) => cluster.time.after(ms, resolve));
    this.#scene = { sdk: client, client: this.#clientOf(client, fetch, cluster.time), world: this.#world, pass };
    this.#startWorker(first);
  }

  async begin(): Promise<void> {
    await this.#scene.client.start({ name: "main", version: "1" }, null, { id: "1" });
    this.#endAct();
  }

  /** Does the remaining acts. */
  async act(): Promise<void> {
    for (const act of this.#story.acts?.slice(this.#world.acts) ?? []) {
      await this.#cluster.complete(act(this.#scene), { within: "2h" });
      this.#world.acts += 1;
      this.#endAct();
    }
  }

  /** Plays the story to its end, and checks that. */
  async finish(): Promise<void> {
    await this.act();
    await this.#cluster.complete(this.#story.check(this.#scene), { within: "1d" });
    await this.#cluster.untilQuiescent();
    expect(this.#repeated, "work that began after its result was stored").toEqual([]);
    expect((await this.#cluster.client.listStates({ status: "paused" })).States).toEqual([]);
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await this.#cluster.close();
  }

  #endAct(): void {
    this.#isActWriting = false;
    this.#noteMoment();
  }

  #noteMoment(isInStep = false): void {
    if (!this.#isActWriting) this.#relay.onMoment?.(this.#world, isInStep);
  }

  #codecOf({ encrypted }: Sdk) {
    return this.#story.isEncrypted && { codec: heldCodecs([encrypted(new Uint8Array(16))], this.#cluster.time) };
  }

  #clientOf(sdk: Sdk, fetch: Fetch, clock: Clock): Client {
    const newSeed = () => chanceOf(++this.#seeds, "seed").hex();
    return sdk.createClient({ endpoints: "http://memory", fetch, clock, retry, newSeed, ...this.#codecOf(sdk) });
  }

  #startWorker(sdk: Sdk): void {
    const { first = ownSdk, second = first, exit, at = 1, exitsMax = Infinity, outageMs } = this.#relay;
    const { time } = this.#cluster;
    const crash = new AbortController();
    const dead = AbortSignal.any([crash.signal, this.#closed.signal]);
    const succeed = () => this.#startWorker(sdk === first ? second : first);
    let chances = 0;
    const mayLeave = (...ways: readonly Exit[]) => {
      if (exit === undefined || !ways.includes(exit) || ++chances !== at || this.exits >= exitsMax) return;
      this.exits += 1;
      if (!exit.startsWith("crashes")) return void worker.stop().then(succeed);
      crash.abort();
      if (outageMs === undefined) succeed();
      else time.after(outageMs, succeed);
    };
    const life: Life = { dead, mayLeave, returned: [] };
    const work = this.#workOf(life);
    const step: Parts["step"] = (p, name, options = {}) => p.step(name, () => work(name), options);
    const { main, workflows = [], activities = [] } = this.#story.code({ sdk, work, step, world: this.#world });
    const clock: Clock = { now: time.now, after: (ms, run) => time.after(ms, () => dead.aborted || run()) };
    const worker = sdk.worker({
      workflows: [sdk.workflow("main", { version: 1 }, main), ...workflows],
      activities,
      client: this.#clientOf(sdk, this.#fetchOf(life), clock),
      ...this.#codecOf(sdk),
      clock,
      name: "worker",
      lease: "3s",
      grace: exit === "drains at a commit" ? "10s" : 0,
      logger: { debug() {}, info() {}, warn() {}, error() {} },
      warn: () => undefined,
    });
  }

  #fetchOf({ dead, mayLeave, returned }: Life): Fetch {
    return async (url, init) => {
      const isCommit = init.method === "PATCH" && !dead.aborted;
      if (isCommit) mayLeave("crashes before a commit", "stops at a commit", "drains at a commit");
      if (dead.aborted) return never;
      // An encrypted story has no parallel work, so its commit has all that has returned.
      const isSent = (name: string) => this.#story.isEncrypted ?? (init.body as string).includes(`"${name} done`);
      const sent = isCommit ? returned.filter(isSent) : [];
      // A commit that is under way arrives, even if its worker dies.
      const signal = AbortSignal.any([...(isCommit ? [] : [dead]), ...(init.signal ? [init.signal] : [])]);
      const response = this.#cluster.fetch(url, { ...init, signal });
      if (await response.then(({ ok }) => ok && isCommit).catch(() => false)) {
        this.#world.stored.push(...sent.filter((name) => !this.#world.stored.includes(name)));
        this.#noteMoment();
        mayLeave("crashes after a commit");
      }
      return dead.aborted ? never : response;
    };
  }

  #workOf({ dead, mayLeave, returned }: Life): Parts["work"] {
    const { begun, stored } = this.#world;
    return async (name, padding = 0) => {
      if (dead.aborted) return never;
      const isFirst = !begun.includes(name);
      begun.push(name);
      if (stored.includes(name)) this.#repeated.push(name);
      await this.#scene.pass(workMs / 2);
      this.#noteMoment(true);
      if (isFirst) mayLeave("stops in a step");
      await this.#scene.pass(workMs / 2);
      returned.push(name);
      return `${name} done${"x".repeat(padding)}`;
    };
  }
}

/** One worker, from its start until it leaves. */
interface Life {
  readonly dead: AbortSignal;
  readonly mayLeave: (...ways: readonly Exit[]) => void;
  /** Names of the work that has returned. */
  readonly returned: string[];
}
