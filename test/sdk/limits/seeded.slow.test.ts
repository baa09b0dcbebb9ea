/**
 * Runs of three tenants pass five limits, while workers crash, deployments and an operator change the values, and runs are ended
 * from outside. The starts that the steps see are checked against each limit.
 */
import { expect, test } from "vitest";
import { activity, implement, workflow, type Limits } from "../../../sdk/sdk.ts";
import type { MemoryNode } from "../../../src/testing/memory-node.ts";
import { readRecords } from "../../../tools/sim/model/checks/invariants.ts";
import { chanceOf } from "../../../src/testing/plan.ts";
import { createTestCluster, type TestWorker } from "../../../src/testing/testing.ts";

type Job = { n: number; tenant: string; tokens: number; seconds: number };
type Values = Record<"tenant" | "all" | "tenantRate" | "tokens" | "calls", number>;

const periodMs = 10_000;
/** A run may still start under a value that has changed so long ago. */
const staleMs = 1000;

class World {
  readonly starts: { job: Job; at: number; backAt?: number; endedAt: number }[] = [];
  readonly calls: number[] = [];
  readonly values: { from: number; until: number; values: Values }[] = [];
  readonly cluster;
  readonly #chance;
  #workers: TestWorker[] = [];
  #declared!: Values;

  constructor(seed: number) {
    this.cluster = createTestCluster({ seed, attemptsMax: 1000 });
    this.#chance = chanceOf(seed, "limits");
    this.cluster.onRequest = ({ method, worker }) => {
      if (!worker || method === "GET" || this.below(60) > 0 || !this.#workers.includes(worker)) return undefined;
      this.#workers[this.#workers.indexOf(worker)] = this.#newWorker();
      if (this.below(2) === 0) return "kill";
      worker.kill();
      return "drop";
    };
  }

  below(limit: number): number {
    return Math.floor(this.#chance.next() * limit);
  }

  /** All workers go, and others come after a pause. Their values count when they have declared them. */
  async deploy(pauseMs: number): Promise<void> {
    for (const one of this.#workers.splice(0)) one.kill();
    await this.cluster.advance(pauseMs);
    const [before, now] = [this.#declared, this.values.at(-1)?.values];
    const values = { tenant: 1 + this.below(3), all: 2 + this.below(4), tenantRate: 1 + this.below(4) };
    this.#declared = { ...values, tokens: 10 + this.below(20), calls: 2 + this.below(6) };
    this.#workers = [this.#newWorker(), this.#newWorker()];
    await this.#change({
      ...this.#declared,
      all: now && before.all === this.#declared.all ? now.all : this.#declared.all,
    });
  }

  async setLimit(): Promise<void> {
    const all = this.below(6) + 1;
    await this.cluster.complete(this.cluster.client.setLimit("job", { concurrency: all }));
    await this.#change({ ...(this.values.at(-1)?.values as Values), all });
  }

  async #change(values: Values): Promise<void> {
    const wanted = [
      values.tenant,
      values.all,
      `${values.tenantRate}/10s`,
      `${values.tokens}/10s`,
      `${values.calls}/10s`,
    ];
    const shown = async () => (await this.cluster.client.listLimits()).map(({ Value }) => Value).sort();
    const before = this.values.at(-1);
    this.values.push({ from: this.cluster.time.now(), until: Infinity, values });
    // A worker that has died with the lock of a rule delays its change.
    await this.cluster.untilQuiescent();
    while ((await shown()).join() !== wanted.map(String).sort().join()) await this.cluster.advance("1s");
    if (before) before.until = this.cluster.time.now() + staleMs;
  }

  #newWorker(): TestWorker {
    const { tenant, all, tenantRate, tokens, calls } = this.#declared;
    const { time } = this.cluster;
    const key = (job: Job) => job.tenant;
    const limits: Limits<Job> = {
      concurrency: [all, { key, limit: tenant }],
      rate: [
        { name: "model", limit: `${tokens}/10s`, weight: (job) => job.tokens },
        { key, limit: `${tenantRate}/10s` },
      ],
    };
    const call = activity<number>("api", "call", { rate: { limit: `${calls}/10s`, attempts: true } });
    const failing = implement(call, (n, { attempt }) => {
      this.calls.push(time.now());
      if (attempt <= n % 3) throw new Error("busy");
    });
    const job = workflow<Job>("job", { version: 1, ...limits }, async (p, job) => {
      await p.step("begin", () => this.#begin(job));
      await p.sleep(job.seconds * 1000);
      if (job.n % 2 === 0) await p.call(call, job.n);
      await p.step("end", () => this.end(job.n));
    });
    return this.cluster.worker({ workflows: [job], activities: [failing], lease: "3s", warn: () => undefined });
  }

  /** If a worker dies in the first step and a limit is lowered, nobody knows that the run has begun. So it may wait again. */
  #begin(job: Job): void {
    const now = this.cluster.time.now();
    const first = this.starts.find((one) => one.job.n === job.n);
    if (first === undefined) return void this.starts.push({ job, at: now, endedAt: Infinity });
    const names = ["tenant", "all", "tenantRate", "tokens"] as const;
    if (names.some((name) => this.allowed(name, now) < this.allowed(name, first.at))) first.backAt = now;
  }

  end(n: number): void {
    for (const one of this.starts) if (one.job.n === n) one.endedAt = Math.min(one.endedAt, this.cluster.time.now());
  }

  /** The highest value that may have counted at this time. */
  allowed(name: keyof Values, at: number): number {
    return Math.max(
      ...this.values.flatMap(({ from, until, values }) => (from <= at && at <= until ? values[name] : [])),
    );
  }
}

async function disturb(world: World, ids: Set<number>): Promise<void> {
  const { client } = world.cluster;
  const n = [...ids][world.below(ids.size)] ?? -1;
  const what = world.below(16);
  if (what === 0) await world.deploy(world.below(3) * 15_000);
  else if (what === 1) await world.setLimit();
  else if (what <= 4 && ids.delete(n)) {
    world.end(n);
    if (what === 2) await client.run(`job/${n}`).cancel();
    else if (what === 3) await world.cluster.complete(client.run(`job/${n}`).terminate());
    else await client.deleteState(`job/${n}`, { force: true });
    world.end(n);
  }
}

test.for([1, 4, 16])("seed %i keeps all limits, and loses nothing", async (seed) => {
  const world = new World(seed);
  const { cluster, starts, calls } = world;
  const { client } = cluster;
  const ids = new Set<number>();
  await world.deploy(0);
  for (let n = 0; n < 40; n++) {
    const job = { n, tenant: "aabc"[world.below(4)] ?? "", tokens: 1 + world.below(10), seconds: world.below(20) };
    await client.start({ name: "job", version: "1" }, job, { id: `${n}`, priority: world.below(3) });
    ids.add(n);
    await cluster.advance(world.below(3) * 700);
    await disturb(world, ids);
  }
  for (const n of ids) await cluster.complete(client.run(`job/${n}`).result(), { within: "1 day" });

  const broken = starts.flatMap(({ job, at }, position) => {
    const earlier = starts.slice(0, position + 1);
    const running = earlier.filter((one) => one.endedAt > at && (one.job === job || at >= (one.backAt ?? 0)));
    const recent = earlier.filter((one) => one.at > at - periodMs);
    const own = (all: typeof starts) => all.filter((one) => one.job.tenant === job.tenant).length;
    const tokens = recent.reduce((sum, one) => sum + one.job.tokens, 0);
    const used = { all: running.length, tenant: own(running), tenantRate: own(recent), tokens };
    const over = Object.entries(used).filter(([name, sum]) => sum > world.allowed(name as keyof Values, at));
    return over.map(([name, sum]) => `job/${job.n} makes ${name} ${sum}`);
  });
  const callsTo = (at: number, n: number) => calls.slice(0, n + 1).filter((one) => one > at - periodMs).length;
  expect(broken).toEqual([]);
  expect(calls.filter((at, n) => callsTo(at, n) > world.allowed("calls", at))).toEqual([]);
  expect(starts.length).toBeGreaterThanOrEqual(ids.size);

  // A place that is lost would keep its key in use.
  await cluster.advance("1h");
  expect(readRecords((cluster.node as MemoryNode).view).pools.size).toBe(0);
  await cluster.close();
});
