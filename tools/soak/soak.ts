/**
 * Runs the soak test: stories on three nodes and four workers, of which some are killed again and again. See docs/chaos.md.
 */
import { setTimeout as pause } from "node:timers/promises";
import { createClient } from "../../sdk/client.js";
import { schedules } from "../../sdk/schedules.js";
import { poll, readCluster } from "../../src/cli/local/cluster-status.js";
import { diskBytes, usageOf } from "../bench/load/usage.js";
import { SlctCluster } from "../bench/slct.js";
import { judge } from "../chaos/checks/convergence.js";
import { Random } from "../random.js";
import { checkConcurrency, checkRate, checkSteps, endStep, firstAttempts } from "./checks.js";
import { readEffects } from "./effects.js";
import { stories, type World } from "./stories.js";
import { checkGrowth, thirdsOf, type Sample } from "./usage.js";
import { Workers } from "./workers.js";
import { limits, tickMs, workflows } from "./workflows.js";

export interface SoakOptions {
  readonly dir: string;
  readonly minutes: number;
  /** Stories that begin in a second. */
  readonly rate: number;
  /** The mean pause between two kills. */
  readonly killSeconds: number;
  readonly python: string;
  readonly seed: number;
  readonly print: (line: string) => void;
}

export interface SoakReport {
  /** The stories that have ended right, and the kills, by their kinds. */
  readonly counts: Readonly<Record<string, number>>;
  readonly effects: number;
  /** Further attempts of steps that were interrupted. */
  readonly repeated: number;
  /** The median in each third of the time. */
  readonly mib: Readonly<Record<string, readonly number[]>>;
  readonly violations: readonly string[];
}

/** A story, or the work that is left at the end, is stuck after this time. */
const patienceMs = 180_000;
const storiesMax = 200;
const samplesMax = 120;
/** Runs are deleted soon, so that the size of the store must level off. Growth counts only in a test that is long enough for that. */
const keptMs = 300_000;
const levelMinutes = 60;
const flags = [
  "--retention-ms",
  keptMs,
  "--request-memory-ms",
  keptMs,
  "--log-tail-bytes",
  2 ** 23,
  "--log-segment-bytes",
  2 ** 22,
].map(String);
/** The first of each kind is never killed, so that a leak can show. */
const workerNames = ["typescript-1", "typescript-2", "python-1", "python-2"];
const victims = ["typescript-2", "leader", "python-2", "typescript-2", "follower"];
/** States that stay when all work is done. */
const lasting = /^(till|slct\.schedule|slct\.limit\/~(rule|def))\//;

export async function soak(options: SoakOptions): Promise<SoakReport> {
  const cluster = await SlctCluster.open({ dir: options.dir, flags });
  const test = new Soak(options, cluster);
  try {
    return await test.run();
  } finally {
    await test.workers.stop();
    await cluster.stop();
  }
}

class Soak {
  readonly workers: Workers;
  readonly #options: SoakOptions;
  readonly #cluster: SlctCluster;
  readonly #world: World;
  readonly #counts: Record<string, number> = {};
  readonly #violations: string[] = [];
  #endMs = Infinity;

  constructor(options: SoakOptions, cluster: SlctCluster) {
    const { dir, python, seed } = options;
    const endpoints = cluster.apis;
    const client = createClient({ endpoints, retry: { timeoutMs: patienceMs } });
    this.#options = options;
    this.#cluster = cluster;
    this.#world = { ...workflows(dir), client, dir, random: new Random(seed), expected: new Map(), revenue: 0 };
    this.workers = new Workers({ dir, endpoints, python, onViolation: (what) => this.#found(what) });
  }

  async run(): Promise<SoakReport> {
    const { client, tick, expected } = this.#world;
    for (const name of workerNames) this.workers.start(name);
    const plans = schedules(client);
    const askedMs = Date.now();
    await plans.set("clock", tick, null, { every: tickMs, missed: "all", overlap: "allow" });
    const begunMs = Date.now();
    this.#endMs = begunMs + this.#options.minutes * 60_000;
    const [samples] = await Promise.all([this.#watch(), this.#play(), this.#kill()]);
    await plans.remove("clock");
    for (let atMs = askedMs - (askedMs % tickMs); atMs < Date.now(); atMs += tickMs) {
      const optional = atMs > begunMs && atMs < this.#endMs - tickMs ? [] : ["tick"];
      expected.set(`tick/clock-${new Date(atMs).toISOString()}`, { steps: ["tick"], optional });
    }
    await this.#checkCluster();
    if (this.#options.minutes >= levelMinutes) this.#found(...checkGrowth(samples));
    return { counts: this.#counts, ...this.#checkEffects(), mib: thirdsOf(samples), violations: this.#violations };
  }

  async #play(): Promise<void> {
    const all = Object.entries(stories);
    const open = new Set<Promise<unknown>>();
    for (let n = 0; Date.now() < this.#endMs || n < all.length; n++) {
      const [name, story] = all[n % all.length] as (typeof all)[number];
      const stuck = pause(patienceMs, undefined, { ref: false }).then(() => Promise.reject(new Error("it is stuck")));
      const played = Promise.race([story(this.#world, n), stuck])
        .then(
          () => this.#count(name),
          (error: unknown) => this.#found(`story ${n}, ${name}: ${String(error)}`),
        )
        .finally(() => open.delete(played));
      if (open.add(played).size >= storiesMax) await Promise.race(open);
      await pause(this.#world.random.exponential(1000 / this.#options.rate));
    }
    await Promise.all(open);
  }

  /** Each kind of process is killed at least once. */
  async #kill(): Promise<void> {
    const [cluster, { killSeconds, seed, print }] = [this.#cluster, this.#options];
    const random = new Random(seed).fork("kills");
    for (let n = 0; Date.now() < this.#endMs || n < victims.length; n++) {
      await pause(killSeconds * random.between(500, 1500));
      const kind = victims[n % victims.length] as string;
      const isWorker = workerNames.includes(kind);
      const [group, name] = isWorker ? [this.workers, kind] : [cluster, await this.#nodeAs(kind)];
      print(`kill -9 ${name}`);
      await group.kill(name);
      this.#count(`kills of ${kind}`);
      await pause(killSeconds * random.below(300));
      group.start(name);
      if (!isWorker) await cluster.untilReady(name, patienceMs);
    }
  }

  /** The first node is spared, so it hands over its leadership. */
  async #nodeAs(role: string): Promise<string> {
    const [, ...others] = this.#cluster.ids;
    const found = await poll(async () => {
      const leader = await this.#cluster.leader();
      const node = others.find((id) => (id === leader) === (role === "leader"));
      if (node === undefined)
        await this.#world.client.transferLeadership(this.#world.random.pick(others)).catch(() => undefined);
      return node;
    }, patienceMs);
    if (found === undefined) throw new Error("the first node does not hand over its leadership");
    return found;
  }

  async #watch(): Promise<Sample[]> {
    const samples: Sample[] = [];
    const memoryOf = (pid: number | undefined) => pid && Math.round(usageOf(pid).ownMiB);
    while (Date.now() < this.#endMs) {
      samples.push({
        "memory of a node": memoryOf(this.#cluster.pids[0]),
        "memory of a TypeScript worker": memoryOf(this.workers.pidOf("typescript-1")),
        "memory of a Python worker": memoryOf(this.workers.pidOf("python-1")),
        "records of a node": await this.#backupMiB().catch(() => undefined),
        "disk of a node": Math.round(diskBytes(this.#cluster.dataDir("n1")) / 2 ** 20),
      });
      this.#options.print(JSON.stringify(samples.at(-1)));
      await pause(Math.max(4000, (this.#options.minutes * 60_000) / samplesMax));
    }
    return samples;
  }

  async #backupMiB(): Promise<number> {
    const backup = await this.#world.client.backup({ signal: AbortSignal.timeout(patienceMs) });
    return Math.round((await new Response(backup).arrayBuffer()).byteLength / 2 ** 20);
  }

  /** All runs end, the object has got each message once, and the replicas agree. */
  async #checkCluster(): Promise<void> {
    const { client, till, revenue } = this.#world;
    const { apis } = this.#cluster;
    let open: string[] = [];
    await poll(async () => {
      const statuses = ["pending", "running", "waiting", "paused"] as const;
      const pages = await Promise.all(statuses.map((status) => client.listStates({ status, data: false })));
      const states = pages.flatMap(({ States }) => States).filter(({ ID }) => !lasting.test(ID));
      open = states.map(({ ID, Status }) => `${ID} is still ${Status}`);
      return open.length === 0 || undefined;
    }, patienceMs);
    this.#found(...open);
    const total = await client.result(await client.start(till.of("shop").add, 0), { wait: patienceMs });
    if (total !== revenue) this.#found(`the till has ${total}, not ${revenue}`);
    await this.workers.stop();
    const agreed = await poll(
      async () => judge((await readCluster(apis[0] ?? "")) ?? [], apis.length),
      keptMs + patienceMs,
    );
    if (agreed === undefined || "what" in agreed) this.#found(agreed?.what ?? "the nodes do not reach the same index");
  }

  #checkEffects(): Pick<SoakReport, "effects" | "repeated"> {
    const all = readEffects(this.#options.dir);
    const effects = all.filter(({ step }) => step !== endStep);
    const firsts = firstAttempts(effects);
    const mails = firsts.filter(({ step }) => step === "send");
    this.#found(
      ...checkSteps(all, this.#world.expected),
      ...checkConcurrency(firsts, limits.ofAll, () => "all"),
      ...checkConcurrency(firsts, limits.ofTenant, (run) => run.split("/")[1]),
      ...checkRate(mails, limits.startsPerSecond),
    );
    return { effects: firsts.length, repeated: effects.length - firsts.length };
  }

  #count(name: string): void {
    this.#counts[name] = (this.#counts[name] ?? 0) + 1;
  }

  #found(...violations: readonly string[]): void {
    for (const what of violations) this.#options.print(`violation: ${what}`);
    this.#violations.push(...violations);
  }
}
