/**
 * Runs the soak test: stories on three nodes and four workers, of which some are killed again and again. At the end all
 * disks are lost, and open runs continue on a cluster that is restored from the backup. Cases of the ledger are played
 * all the time, and judged by its rules. See docs/internals/chaos.md.
 */
import { randomBytes } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { createClient } from "slct/client";
import { schedules } from "slct/schedules";
import { poll, readCluster } from "../../src/cli/local/cluster-status.ts";
import { diskBytes, usageOf } from "../bench/load/usage.ts";
import { SlctCluster } from "../bench/slct.ts";
import { judge } from "../chaos/checks/convergence.ts";
import { Random } from "../random.ts";
import { chatStories } from "./chats.ts";
import { checkConcurrency, checkRate, checkSteps, endStep, firstAttempts } from "./checks.ts";
import { checkDeployment, exportedRuns, exportRuns, restore, sweepValues } from "./commands.ts";
import { readEffects } from "./effects.ts";
import { Ledger } from "./ledger/ledger.ts";
import { repairStories } from "./repairs.ts";
import { interruptible, userStories } from "./stories.ts";
import { checkGrowth, thirdsOf, type Sample } from "./usage.ts";
import { Workers } from "./workers.ts";
import { limits, tickMs, workflows } from "./workflows.ts";
import { patienceMs, type World } from "./world.ts";

export interface SoakOptions {
  readonly dir: string;
  readonly minutes: number;
  /** Stories that begin in a second. */
  readonly rate: number;
  /** The mean pause between two kills. */
  readonly killSeconds: number;
  readonly python: string;
  /** The URL of the bucket or folder for the backup and the large values. */
  readonly store: string;
  readonly seed: number;
  readonly print: (line: string) => void;
}

export interface SoakReport {
  /** The stories that have ended right, and the kills, by their kinds. */
  readonly counts: Readonly<Record<string, number>>;
  /** What the rules of the ledger have judged: charges, refunds, signals, dry runs and verbs. */
  readonly ledger: Readonly<Record<string, number>>;
  readonly effects: number;
  /** Further attempts of steps that were interrupted. */
  readonly repeated: number;
  /** The median in each third of the time. */
  readonly mib: Readonly<Record<string, readonly number[]>>;
  readonly violations: readonly string[];
}

const stories = Object.entries({ ...userStories, ...chatStories, ...repairStories });
const storiesMax = 200;
/** So many cases of the ledger are played at once, and so many wait during the restore for each minute of the load. */
const ledgerCases = { atOnce: 2, restoredMin: 4, restoredPerMinute: 0.5 };
const samplesMax = 120;
/** Runs are deleted soon, so that the size of the store must level off. Growth counts only in a test that is long enough for that. */
const keptMs = 300_000;
const levelMinutes = 60;
/** The pause between two rounds of the operator's commands. It is much shorter than the retention time, so the archive has no gap. */
const roundMs = keptMs / 5;
/** The first of each kind is never killed, so that a leak can show. */
const workerNames = ["typescript-1", "typescript-2", "python-1", "python-2"];
const victims = ["typescript-2", "leader", "python-2", "typescript-2", "follower"];
/** States that stay when all work is done. */
const lasting = /^(database$|(till|slct\.schedule|slct\.limit\/~(rule|def))\/)/;

export async function soak(options: SoakOptions): Promise<SoakReport> {
  writeFileSync(keyFileIn(options.dir), randomBytes(32).toString("hex"), { mode: 0o600 });
  const test = new Soak(
    options,
    await SlctCluster.open({ dir: options.dir, flags: flagsOf(options), watchHeap: true }),
  );
  return test.run().finally(() => test.stop());
}

function flagsOf({ dir, store }: SoakOptions): string[] {
  const values = {
    "--retention-ms": keptMs,
    "--request-memory-ms": keptMs,
    "--log-tail-bytes": 2 ** 23,
    "--log-segment-bytes": 2 ** 22,
    "--overlay-bytes-max": 2 ** 21,
    "--events-max": 4096,
    "--backup-to": store,
    "--backup-key-file": keyFileIn(dir),
    "--backup-keep": `${2 * keptMs}ms`,
    "--values-to": store,
    "--values-keep": `${2 * keptMs}ms`,
  };
  return Object.entries(values).flat().map(String);
}

function keyFileIn(dir: string): string {
  return join(dir, "backup-keys");
}

function clientOf({ apis }: SlctCluster) {
  return createClient({ endpoints: apis, retry: { timeoutMs: patienceMs }, onWarning: () => undefined });
}

class Soak {
  readonly #workers: Workers;
  readonly #ledger: Ledger;
  readonly #options: SoakOptions;
  #cluster: SlctCluster;
  readonly #world: World;
  readonly #counts: Record<string, number> = {};
  readonly #violations: string[] = [];
  #endMs = Infinity;
  /** Gives each story a number of its own, for its IDs. */
  #begun = 0;
  #cases = 0;

  constructor(options: SoakOptions, cluster: SlctCluster) {
    const { dir, python, seed } = options;
    const client = clientOf(cluster);
    this.#options = options;
    this.#cluster = cluster;
    this.#world = { ...workflows(dir), client, dir, random: new Random(seed), expected: new Map(), revenue: 0 };
    const onViolation = (what: string) => this.#found(what);
    this.#ledger = new Ledger({ client: () => this.#world.client, now: Date.now, pause, onViolation });
    this.#workers = new Workers({ dir, python, ledger: this.#ledger, onViolation });
  }

  async run(): Promise<SoakReport> {
    const { client, tick, expected } = this.#world;
    await client.putLimit("database", limits.ofDatabase);
    this.#startWorkers();
    const plans = schedules(client);
    const askedMs = Date.now();
    await plans.set("clock", tick, null, { every: tickMs, missed: "all", overlap: "allow" });
    const begunMs = Date.now();
    this.#endMs = begunMs + this.#options.minutes * 60_000;
    const cases = Array.from({ length: ledgerCases.atOnce }, () => this.#playCases());
    const [samples] = await Promise.all([this.#watch(), this.#play(), this.#kill(), this.#operate(), ...cases]);
    await plans.remove("clock");
    for (let atMs = askedMs - (askedMs % tickMs); atMs < Date.now(); atMs += tickMs) {
      const optional = atMs > begunMs && atMs < this.#endMs - tickMs ? [] : ["tick"];
      expected.set(`tick/clock-${new Date(atMs).toISOString()}`, { steps: ["tick"], optional });
    }
    await this.#checkArchive();
    await this.#checkCluster();
    await this.#playAcrossRestore();
    await this.#checkCluster();
    if (this.#options.minutes >= levelMinutes) this.#found(...checkGrowth(samples));
    const counted = { counts: this.#counts, ledger: this.#ledger.counts };
    return { ...counted, ...this.#checkEffects(), mib: thirdsOf(samples), violations: this.#violations };
  }

  async stop(): Promise<void> {
    await this.#workers.stop();
    await this.#cluster.stop();
  }

  #startWorkers(): void {
    for (const name of workerNames) this.#workers.start(name, this.#cluster.apis);
  }

  /** Counts the work if it ends right and in time. Otherwise it is a violation. */
  async #judge(name: string, work: (n: number) => Promise<unknown>, withinMs = patienceMs): Promise<void> {
    const n = this.#begun++;
    const stuck = pause(withinMs, undefined, { ref: false }).then(() => Promise.reject(new Error("it is stuck")));
    await Promise.race([work(n), stuck]).then(
      () => this.#count(name),
      (error: unknown) => this.#found(`story ${n}, ${name}: ${String(error)}`),
    );
  }

  async #play(): Promise<void> {
    const open = new Set<Promise<unknown>>();
    for (let at = 0; Date.now() < this.#endMs || at < stories.length; at++) {
      const [name, story] = stories[at % stories.length] as (typeof stories)[number];
      const played = this.#judge(name, (n) => story(this.#world, n)).finally(() => open.delete(played));
      if (open.add(played).size >= storiesMax) await Promise.race(open);
      await pause(this.#world.random.exponential(1000 / this.#options.rate));
    }
    await Promise.all(open);
  }

  async #playCases(): Promise<void> {
    while (Date.now() < this.#endMs) await this.#judge("ledger", () => this.#playCase());
  }

  #playCase(meanwhile?: () => Promise<void>): Promise<void> {
    return this.#ledger.play(this.#options.seed + this.#cases++, meanwhile);
  }

  async #operate(): Promise<void> {
    while (Date.now() < this.#endMs) {
      await pause(Math.min(roundMs, (this.#options.minutes * 60_000) / 2));
      await this.#judge("exports", () => exportRuns(this.#cluster, this.#archive, keptMs));
      await this.#judge("sweeps", () => sweepValues(this.#cluster));
      await this.#judge("checks of a deployment", () => checkDeployment(this.#cluster));
    }
  }

  get #archive(): string {
    return join(this.#options.dir, "archive");
  }

  /** The archive has each run whose end a story has seen. */
  async #checkArchive(): Promise<void> {
    await exportRuns(this.#cluster, this.#archive, keptMs);
    const exported = exportedRuns(this.#archive);
    const lacking = readEffects(this.#options.dir).filter(({ run, step }) => step === endStep && !exported.has(run));
    this.#found(...lacking.map(({ run }) => `the archive lacks ${run}`));
  }

  /** Stories begin on the first cluster, and end on the restored one. */
  async #playAcrossRestore(): Promise<void> {
    this.#startWorkers();
    const stops = new EventEmitter().setMaxListeners(0);
    const interrupted: Promise<unknown>[] = [];
    const playCase: typeof interruptible.order = (_world, _n, meanwhile) => this.#playCase(meanwhile);
    const length = Math.max(ledgerCases.restoredMin, this.#options.minutes * ledgerCases.restoredPerMinute);
    const cases = Array.from({ length }, () => ["ledger", playCase] as const);
    const played = [...Object.entries(interruptible), ...cases].map(([name, story], at) => {
      const meanwhile = async () => {
        stops.emit(`${at}`);
        await once(stops, "restored");
      };
      const stopped = once(stops, `${at}`);
      const ended = this.#judge(`${name}, across the restore`, (n) => story(this.#world, n, meanwhile), 2 * patienceMs);
      interrupted.push(Promise.race([stopped, ended]));
      return ended;
    });
    await Promise.all(interrupted);
    await this.#restore();
    stops.emit("restored");
    await Promise.all(played);
  }

  /** The workers are killed first, and the backup catches up. Otherwise finished steps could rightly run again. */
  async #restore(): Promise<void> {
    const [lost, { dir, store, print }] = [this.#cluster, this.#options];
    await this.#workers.stop();
    const { client } = this.#world;
    const lastIndex = Math.max(...(await client.cluster()).Nodes.map(({ CommitIndex = 0 }) => CommitIndex));
    const isSaved = async () => ((await client.cluster()).Backup?.Index ?? 0) >= lastIndex || undefined;
    if (!(await poll(isSaved, patienceMs))) this.#found("the backup does not catch up");
    print("kill -9 of all nodes, which lose their disks");
    await Promise.all(lost.ids.map((id) => lost.kill(id)));
    for (const id of lost.ids) renameSync(lost.dataDir(id), `${lost.dataDir(id)}-lost`);
    const backup = { url: store, keyFile: keyFileIn(dir), clusterId: lost.clusterId };
    this.#cluster = await restore(backup, join(dir, "restored"), flagsOf(this.#options));
    this.#world.client = clientOf(this.#cluster);
    this.#startWorkers();
    await this.#world.client.release("");
  }

  /** Each kind of process is killed at least once. */
  async #kill(): Promise<void> {
    const [cluster, { killSeconds, seed, print }] = [this.#cluster, this.#options];
    const random = new Random(seed).fork("kills");
    for (let n = 0; Date.now() < this.#endMs || n < victims.length; n++) {
      await pause(killSeconds * random.between(500, 1500));
      const kind = victims[n % victims.length] as string;
      const isWorker = workerNames.includes(kind);
      const [group, name] = isWorker ? [this.#workers, kind] : [cluster, await this.#nodeAs(kind)];
      print(`kill -9 ${name}`);
      await group.kill(name);
      this.#count(`kills of ${kind}`);
      await pause(killSeconds * random.below(300));
      group.start(name, cluster.apis);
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
        // Buffers outside the heap fill for hours, which is no leak.
        "memory of a node": Math.round(await this.#cluster.liveHeapMiB("n1")),
        "memory of a TypeScript worker": await this.#workers.liveHeapMiB("typescript-1"),
        "memory of a Python worker": memoryOf(this.#workers.pidOf("python-1")),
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
    const total = await (await client.start(till.of("shop").add, 0)).result({ wait: patienceMs });
    if (total !== revenue) this.#found(`the till has ${total}, not ${revenue}`);
    await this.#workers.stop();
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
    const reports = firsts.filter(({ run }) => run.startsWith("report/"));
    const queries = firsts.filter(({ run }) => !run.startsWith("report/"));
    this.#found(
      ...checkSteps(all, this.#world.expected),
      ...checkConcurrency(queries, limits.ofDatabase, () => "all"),
      ...checkConcurrency(reports, limits.ofAll, () => "all"),
      ...checkConcurrency(reports, limits.ofTenant, (run) => run.split("/")[1]),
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
