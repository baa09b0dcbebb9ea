/**
 * One leg of a run: workloads and faults on one cluster with one kind of network. At the end the checkers judge the
 * results.
 */
import { performance } from "node:perf_hooks";
import { setTimeout as pause } from "node:timers/promises";
import type { Target } from "./client.ts";
import type { ChaosCluster } from "./cluster.ts";
import { converge } from "./checks/convergence.ts";
import type { Fault, Group, Context } from "./fault.ts";
import {
  countKinds,
  countFound,
  sample,
  summarise,
  type Episode,
  type Found,
  type LegReport,
} from "./checks/figures.ts";
import { History, type End } from "./checks/history.ts";
import { Observer, type Span } from "./observer.ts";
import { checkOrder } from "./checks/order.ts";
import { hadReason } from "./own-end.ts";
import type { Random } from "../random.ts";
import { undoAll, type Undo } from "./undo.ts";
import type { Violation, Workload } from "./workload.ts";
import { ProxyNetwork } from "./network/proxy-network.ts";

export interface LegOptions {
  readonly cluster: ChaosCluster;
  readonly context: Omit<Context, "note">;
  readonly random: Random;
  readonly seconds: number;
  readonly faults: readonly Fault[];
  /** Do each fault once, in this order, instead of choosing at random. */
  readonly inOrder: boolean;
  readonly openWorkloads: (target: Target) => Promise<readonly Workload[]>;
  readonly print: (line: string) => void;
}

/** An episode before its requests are counted. */
type Draft = Omit<Episode, "acknowledged" | "unknown"> & { readonly span: Span };

const quietMs = [300, 2000] as const;
/** Shares of the faults that come with a second fault: of any other group (`pair`), or a change of members. */
const shares = { pair: 0.2, members: 0.2 };
/** Of two faults, the one of these groups is done first and undone last, because undoing it needs a majority. */
const comeFirst: readonly Group[] = ["members", "disk"];
/** Time limit until writes are acknowledged after a fault, and until all nodes hold the same records at the end. */
export const convergeMs = 120_000;

export async function runLeg(options: LegOptions): Promise<LegReport> {
  const { cluster, print } = options;
  const startedMs = performance.now();
  const history = new History();
  const target: Target = { nodes: () => cluster.apis(), history };
  const workloads = await options.openWorkloads(target);
  const observer = new Observer(cluster, target);
  const run = new Run(options, observer, startedMs);
  await run.faults();
  await observer.stop();
  const accounted = await stopAndCheck(workloads, print);
  const agreed = await converge(cluster, convergeMs);
  run.judgeEnds(options.faults);
  const found = [...run.found, ...accounted];
  for (const violation of checkOrder(history.operations)) found.push({ workload: "order", ...violation });
  if ("kind" in agreed) found.push({ workload: "replicas", ...agreed });
  for (const { workload, kind, what } of sample(found)) print(`${workload}: ${kind}: ${what}`);
  const episodes = run.episodes(history);
  return {
    ...{ network: cluster.network.kind, nodes: cluster.ids.length },
    seconds: Math.round((performance.now() - startedMs) / 1000),
    ...{ faults: summarise(episodes), episodes, missing: run.missing },
    requests: { acknowledged: history.count("ok"), untouched: history.count("fail"), unknown: history.count("info") },
    workloads: Object.fromEntries(workloads.map((one) => [one.name, one.counts()])),
    ...{ violations: countKinds(found), found: countFound(found), details: sample(found) },
    ...("kind" in agreed ? {} : { agreed }),
    ...(cluster.network instanceof ProxyNetwork ? { proxies: cluster.network.counts() } : {}),
  };
}

/** Stops the workloads and returns their violations. It reports a workload that cannot end as `stuck`. */
async function stopAndCheck(workloads: readonly Workload[], print: (line: string) => void): Promise<Found[]> {
  const found: Found[] = [];
  const attempt = async (name: string, work: () => Promise<readonly Violation[]>) => {
    try {
      for (const violation of await work()) found.push({ workload: name, ...violation });
    } catch (error) {
      found.push({ workload: name, kind: "stuck", what: String(error) });
    }
  };
  const end = async (workload: Workload) => {
    await workload.stop();
    print(`${workload.name}: ${JSON.stringify(workload.counts())}`);
    return [];
  };
  await Promise.all(workloads.map((workload) => attempt(workload.name, () => end(workload))));
  for (const workload of workloads) await attempt(workload.name, () => workload.violations());
  return found;
}

class Run {
  readonly missing: Record<string, string> = {};
  readonly found: Found[] = [];
  readonly #options: LegOptions;
  readonly #observer: Observer;
  readonly #startedMs: number;
  readonly #available: readonly Fault[];
  readonly #drafts: Draft[] = [];
  /** Names of the current faults. */
  #current = "";

  constructor(options: LegOptions, observer: Observer, startedMs: number) {
    this.#options = options;
    this.#observer = observer;
    this.#startedMs = startedMs;
    const context = { ...options.context, note: () => undefined };
    this.#available = options.faults.filter((fault) => {
      const why = fault.missing?.(context);
      if (why !== undefined) this.missing[fault.name] = why;
      return why === undefined;
    });
  }

  /** Ends early, with a violation, when the cluster does not recover. */
  async faults(): Promise<void> {
    const { seconds, inOrder, random, print } = this.#options;
    const endMs = this.#startedMs + seconds * 1000;
    try {
      for (let n = 0; inOrder ? n < this.#available.length : performance.now() < endMs; n++) {
        const fault = inOrder ? (this.#available[n] as Fault) : this.#draw(this.#available);
        await this.#episode(inOrder ? [fault] : this.#joined(fault));
        await pause(random.integer(...quietMs));
      }
    } catch (error) {
      const what = `${this.#current}: ${String(error)}`;
      print(`the faults end here: ${what}`);
      this.found.push({ workload: "faults", kind: "stuck", what });
    }
  }

  /** Adds the number of requests that began during each episode. */
  episodes(history: History): Episode[] {
    return this.#drafts.map(({ span, ...draft }) => {
      const { fromMs, toMs } = span;
      const during = history.operations.filter(({ invokedMs }) => invokedMs >= fromMs && invokedMs <= toMs);
      const count = (end: End) => during.filter((one) => one.end === end).length;
      return { ...draft, acknowledged: count("ok"), unknown: count("info") };
    });
  }

  /** Sometimes adds a fault of another group. @returns them in the order in which they are done */
  #joined(fault: Fault): readonly Fault[] {
    const dice = this.#options.random.next();
    if (dice > shares.pair + shares.members) return [fault];
    const others = this.#available.filter(({ group }) => group !== fault.group);
    const members = others.filter(({ group }) => group === "members");
    const from = dice > shares.pair ? members : others;
    if (from.length === 0) return [fault];
    const rank = ({ group }: Fault) => (comeFirst.includes(group) ? comeFirst.indexOf(group) : comeFirst.length);
    return [fault, this.#draw(from)].sort((a, b) => rank(a) - rank(b));
  }

  #draw(faults: readonly Fault[]): Fault {
    const { random } = this.#options;
    let left = random.next() * faults.reduce((sum, { weight }) => sum + weight, 0);
    return faults.find(({ weight }) => (left -= weight) < 0) ?? random.pick(faults);
  }

  async #episode(faults: readonly Fault[]): Promise<void> {
    const notes: string[] = [];
    this.#current = faults.map(({ name }) => name).join("+");
    const context = { ...this.#options.context, note: (what: string) => void notes.push(what) };
    const fromMs = performance.now();
    const undos: Undo[] = [];
    let undoneMs = fromMs;
    try {
      for (const fault of faults) {
        undos.push(await fault.inject(context));
        await pause(this.#options.random.integer(...fault.holdMs));
      }
    } finally {
      undoneMs = performance.now();
      await undoAll(undos.reverse())();
    }
    const span = { fromMs, toMs: await this.#recovered(undoneMs) };
    this.judgeEnds(faults);
    const draft: Draft = {
      ...{ fault: this.#current, notes, span },
      ...{ atMs: Math.round(fromMs - this.#startedMs), heldMs: Math.round(undoneMs - fromMs) },
      unavailableMs: Math.round(this.#observer.unavailableMs(span)),
      recoveryMs: Math.round(span.toMs - undoneMs),
      leaderChanges: this.#observer.leaderChanges(span),
    };
    this.#drafts.push(draft);
    this.#options.print(line(draft));
  }

  /** Reports nodes that ended without a reason. During a disk fault every end has a reason. */
  judgeEnds(faults: readonly Fault[]): void {
    if (faults.some(({ group }) => group === "disk")) return void this.#options.cluster.takeOwnEnds();
    for (const end of this.#options.cluster.takeOwnEnds())
      if (!hadReason(end))
        this.found.push({
          workload: "nodes",
          kind: "wrong",
          what: `${end.id} ended by itself: ${end.how}, ${end.said}`,
        });
  }

  /**
   * Starts all nodes that are down, and waits until all serve and a write is acknowledged.
   * @returns when that was
   * @throws Error when that takes more than two minutes
   */
  async #recovered(undoneMs: number): Promise<number> {
    const { cluster } = this.#options;
    await Promise.all(cluster.ids.map((id) => cluster.revive(id)));
    const write = await this.#observer.nextWrite(convergeMs);
    if (write === undefined)
      throw new Error(`writes did not resume; ${this.#observer.last}; ${JSON.stringify(await cluster.statuses())}`);
    return Math.max(write, undoneMs);
  }
}

function line({ atMs, fault, notes, heldMs, unavailableMs, recoveryMs, leaderChanges }: Draft): string {
  const at = `${String(Math.round(atMs / 1000)).padStart(5)} s  ${fault}: ${notes.join("; ")}`;
  return `${at}: held ${heldMs} ms, unavailable ${unavailableMs} ms, recovered after ${recoveryMs} ms, ${leaderChanges} leaders`;
}
