/** A cluster under load whose clock moves one millisecond for each start. On a filled store, retention then removes one run for each. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { storeName } from "../../../cluster/snapshots/install.ts";
import type { Values } from "../figures.ts";
import { percentile, sum } from "../load/statistics.ts";
import { usageOf } from "../load/usage.ts";
import { expectResponse } from "../load/workload.ts";
import type { SlctCluster } from "../slct.ts";
import type { Engine } from "../workflows/engine.ts";
import { measureRound } from "../workflows/round.ts";
import { oneStep, type Run } from "../workflows/workloads.ts";
import type { Clock } from "./clock.ts";

const tickMs = 50;
/** The clock aims to catch up with the starts in this time, which smooths their bursts. */
const catchUpMs = 500;
const timerMs = 250;

export interface PacedParts {
  readonly cluster: SlctCluster;
  readonly engine: Engine;
  readonly clock: Clock;
  readonly run: Run;
  readonly connections: number;
}

export class Paced {
  runs = 0;
  seconds = 0;
  readonly #parts: PacedParts;
  #targetMs: number;
  #lateMs: number[] = [];
  #ownMiB = 0;

  constructor(parts: PacedParts) {
    this.#parts = parts;
    parts.clock.set(0);
    this.#targetMs = parts.clock.nowMs;
  }

  /** @returns runs per second */
  async round(seconds: number): Promise<number> {
    const { cluster, engine, clock, connections } = this.#parts;
    const run: Run = (programs) => {
      this.runs++;
      this.#targetMs++;
      return this.#parts.run(programs);
    };
    const ticks = setInterval(() => {
      clock.set(Math.max(0, this.#targetMs - clock.nowMs) / catchUpMs);
      this.#ownMiB = Math.max(this.#ownMiB, ...cluster.pids.map(ownMiBOf));
    }, tickMs);
    const over = new AbortController();
    const runsBefore = this.runs;
    const measured = measureRound(engine, { ...oneStep, run }, { seconds, connections }).finally(() => {
      clearInterval(ticks);
      clock.set(0);
      over.abort();
    });
    const [{ perSecond }] = await Promise.all([measured, this.#probeTimers(over.signal)]);
    this.seconds += (this.runs - runsBefore) / perSecond;
    return perSecond;
  }

  /** Begins a measurement. @returns a function that gives its figures */
  async watch(): Promise<() => Promise<Values>> {
    const { cluster } = this.#parts;
    const done = async () => Math.max(...(await cluster.metrics('slct_states{status="done"}')));
    const tables = (folder: string) =>
      sum(cluster.ids.map((id) => tableBytes(join(cluster.dataDir(id), storeName, folder))));
    const before = {
      done: await done(),
      records: tables(""),
      index: tables("search"),
      cpu: cluster.pids.map(threadMicros),
    };
    this.runs = 0;
    this.seconds = 0;
    this.#lateMs = [];
    return async () => {
      const each = (total: number) => total / this.runs / cluster.pids.length;
      const spent = cluster.pids.map((pid, n) =>
        threadMicros(pid).map((micros, at) => micros - (before.cpu[n]?.[at] ?? 0)),
      );
      const recordsKiB = each(tables("") - before.records) / 1024;
      const indexKiB = each(tables("search") - before.index) / 1024;
      const mainMicros = each(sum(spent.map((threads) => threads[0] ?? 0)));
      // LevelDB starts its thread for the first merge, after all threads of Node.js.
      const mergeMicros = recordsKiB + indexKiB > 0 ? each(sum(spent.map((threads) => threads.at(-1) ?? 0))) : 0;
      return {
        runs: this.runs,
        growth: (await done()) - before.done,
        perSecond: this.runs / this.seconds,
        mainMicros,
        mergeMicros,
        otherMicros: each(sum(spent.flat())) - mainMicros - mergeMicros,
        recordsKiB,
        indexKiB,
        peakOwnMiB: this.#ownMiB,
        peakRssMiB: cluster.pids.map((pid) => statusMiB(pid, "VmHWM")),
        mallocThreshold: Number(process.env.MALLOC_MMAP_THRESHOLD_ ?? 0),
        timerLateP99Ms: percentile(this.#lateMs, 0.99),
        timerLateMaxMs: percentile(this.#lateMs, 1),
      };
    };
  }

  /** Sets one timer after the other, and counts real time from when it is due until its response or the end of the round. */
  async #probeTimers(over: AbortSignal): Promise<void> {
    const { cluster, clock } = this.#parts;
    const connection = await cluster.open(0);
    over.addEventListener("abort", () => connection.close());
    while (!over.aborted) {
      const atMs = Math.ceil(clock.nowMs + timerMs);
      const body = JSON.stringify({ Cases: [{ Op: "time", At: atMs }] });
      const responded = connection.request("POST", "/select?wait=60", body).catch(() => undefined);
      while (!over.aborted && clock.nowMs < atMs) await pause(2);
      if (over.aborted) break;
      const dueMs = performance.now();
      const response = await responded;
      expectResponse(over.aborted || response?.status === 200, "a timer", response?.body);
      this.#lateMs.push(performance.now() - dueMs);
    }
    connection.close();
  }
}

function ownMiBOf(pid: number): number {
  return usageOf(pid).ownMiB;
}

function statusMiB(pid: number, name: string): number {
  return Number(new RegExp(`${name}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1024;
}

/** The CPU time of each thread, in the order of their starts. */
function threadMicros(pid: number): number[] {
  const threads = readdirSync(`/proc/${pid}/task`).sort((a, b) => Number(a) - Number(b));
  return threads.map((one) => parseInt(readFileSync(`/proc/${pid}/task/${one}/schedstat`, "utf8")) / 1000);
}

/** The bytes of all tables that a LevelDB has written since it was opened. */
function tableBytes(dir: string): number {
  const tables = readFileSync(join(dir, "LOG"), "utf8").matchAll(/(?:Level-0|Generated) table .* (\d+) bytes/g);
  return sum([...tables].map(([, bytes]) => Number(bytes)));
}
