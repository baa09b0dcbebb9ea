/**
 * Serves the questions of docs/reference/problems.md from this node's records. cluster/inspect/ decides what to say, and
 * this file reads the pages for it.
 */
import { unlistedLimits } from "./unlisted-limits.ts";
import { SlctError } from "../../protocol/errors.ts";
import type {
  FindingsOut,
  GroupOut,
  GroupsOut,
  TakeLimitsOut,
  TimerOut,
  TimersOut,
  WaitOut,
  WhyOut,
} from "../../protocol/http/inspection.ts";
import type { WorkerOut } from "../../protocol/http/runs.ts";
import type { WorkerHeartbeat } from "../../protocol/http/worker-heartbeat.ts";
import { traitOut } from "../../protocol/limits.ts";
import { placesMax } from "../../runs/views/waiting.ts";
import type { Command } from "../../select/command.ts";
import { compareKeys, dueOf, keys } from "../../select/keys.ts";
import { limitsKey } from "../../select/limits/lists.ts";
import type { Applied } from "../../select/outcome.ts";
import { nameOf } from "../../select/states/history.ts";
import type { Deadline } from "../../select/timers/timer.ts";
import { plainRequest, type Meta, type State } from "../../select/types.ts";
import type { Time } from "../environment.ts";
import { trafficOf, valuesOf, waitersOf } from "../inspect/channel.ts";
import { addToGroups } from "../inspect/findings.ts";
import { existing } from "../inspect/partners.ts";
import { Reader } from "../inspect/reader.ts";
import { historyOf, whyOf } from "../inspect/state.ts";
import { claimRows, rowsAhead } from "../inspect/takes.ts";
import { Traffic } from "../inspect/traffic.ts";
import { Workers } from "../inspect/workers.ts";
import type { Freshness, Inspection, Question, Reading } from "../node.ts";
import { unpacked } from "../reading/journal-packing.ts";
import { rangeOfNames, scan, type NameQuery } from "../reading/scan.ts";
import { listNamespaces, search, type Readable } from "../reading/search.ts";
import { Census } from "./census.ts";
import { Findings } from "./findings.ts";
import { listDefaults, useOf } from "./limit-use.ts";
import { examinedMax, Pacer } from "./pacer.ts";
import { Roster } from "./roster.ts";
import { findStuck } from "./stuck.ts";

/** The most questions that are served at the same time. */
const runningMax = 64;
/**
 * A stale read reuses an earlier response for this many times the time that it took: 0.1 % of a core for each question.
 */
const reuseFactor = 1000;
const reuseMsMax = 60_000;
const keptMax = 32;

export class Inspector {
  readonly census: Census;
  readonly #traffic: Traffic;
  readonly #workers: Workers;
  readonly #roster: Roster;
  readonly #store: Readable;
  readonly #time: Time;
  readonly #kept = new Map<string, { readonly reading: Reading<Inspection>; readonly untilMs: number }>();
  #running = 0;

  /** @param pollMsMax the longest that a poll waits, by the clock of the log. Default: as the API allows */
  constructor(store: Readable, time: Time, pollMsMax?: number) {
    this.#store = store;
    this.#time = time;
    this.#traffic = new Traffic(time.wallMs());
    this.#workers = new Workers(time.wallMs(), pollMsMax);
    this.#roster = new Roster(store, this.#workers);
    const newReader = () => new Reader(unpacked(store), this.#traffic);
    const workers = () => this.#allWorkers(newReader(), "");
    this.census = new Census({ store, time, newReader, workers, nowMs: () => this.#nowMs() });
  }

  /** Remembers what no record keeps. */
  onApplied({ command, applied, nowMs }: { command: Command; applied: Applied; nowMs: number }): void {
    for (const effect of applied.effects) if (effect.kind === "moved") this.#traffic.add(effect, nowMs);
    this.#workers.onApplied(command, applied, nowMs);
  }

  /** Notes worker heartbeats that this node or another one has got. */
  onWorkerHeartbeats(workerHeartbeats: readonly WorkerHeartbeat[]): void {
    const nowMs = this.#nowMs();
    for (const workerHeartbeat of workerHeartbeats) this.#workers.onWorkerHeartbeat(workerHeartbeat, nowMs);
  }

  /** @param index the applied index. @throws SlctError `overloaded` */
  async inspect(question: Question, { stale, minIndex }: Freshness, index: number): Promise<Reading<Inspection>> {
    const key = JSON.stringify(question);
    const beganMs = this.#time.nowMs();
    const kept = this.#kept.get(key);
    if (stale && kept && beganMs < kept.untilMs && kept.reading.index >= minIndex) return kept.reading;
    if (this.#running >= runningMax) throw new SlctError("overloaded", `${runningMax} inspections run already`);
    this.#running += 1;
    const record = await this.#respond(question).finally(() => (this.#running -= 1));
    this.#kept.delete(key);
    if (record === undefined) return { index };
    const reading = { index, record };
    const untilMs = beganMs + Math.min(reuseMsMax, (this.#time.nowMs() - beganMs) * reuseFactor);
    // The list of workers is in memory anyway, and changes without any entry. A problem must fit the run that is read with it.
    if (stale && question.kind !== "workers" && question.kind !== "stuck") this.#kept.set(key, { reading, untilMs });
    for (const oldest of this.#kept.keys()) if (this.#kept.size > keptMax) this.#kept.delete(oldest);
    return reading;
  }

  async #respond(question: Question): Promise<Inspection | undefined> {
    const { kind, name, visible } = question;
    const reader = new Reader(unpacked(this.#store), this.#traffic, visible);
    const pacer = new Pacer(reader, this.#time);
    switch (kind) {
      case "why": {
        const state = reader.state(name);
        return state && this.#withPlaces(reader, state, await pacer.run(whyOf(reader, state)));
      }
      case "stuck": {
        const state = reader.state(name);
        return state && findStuck(this.#store, pacer, { state, nowMs: this.#nowMs() });
      }
      case "history": {
        const state = reader.state(name);
        return state && pacer.run(historyOf(reader, state, question));
      }
      case "traffic":
        return trafficOf(reader, name);
      case "waiters":
        return pacer.run(waitersOf(reader, name, question));
      case "values":
        return pacer.run(valuesOf(reader, name, question));
      case "findings":
        return this.#findings(pacer, question);
      case "groups":
        return this.#groups(pacer, question);
      case "timers":
        return this.#timers(question);
      case "limits":
        return this.#limits(reader, question);
      case "use":
        return useOf(this.#store, reader, question);
      case "defaults":
        return listDefaults(this.#store, reader, { ...question, prefix: name });
      case "namespaces":
        return listNamespaces(this.#store, name);
      case "workers":
        return this.#roster.workers({ reader, prefix: name, nowMs: this.#nowMs() });
      case "queues":
        return this.#roster.queues({ reader, prefix: name, nowMs: this.#nowMs() }, question);
    }
  }

  /** Counts the takes that are ahead of those of the state, up to {@link placesMax} in all. */
  async #withPlaces(reader: Reader, state: State, why: WhyOut): Promise<WhyOut> {
    const Waits: WaitOut[] = [];
    let left = placesMax;
    for (const one of why.Waits) {
      const wait = await this.#withClaims(reader, one);
      const range = left > 0 ? rowsAhead(reader, state, wait) : undefined;
      const ahead = range && (await this.#store.range({ ...range, limit: left })).length;
      Waits.push(ahead === undefined || ahead === left ? wait : { ...wait, Place: ahead + 1 });
      left -= ahead ?? 0;
    }
    return { ...why, Waits };
  }

  /** A take that has passed this limit and waits at a later one counts as a holder. */
  async #withClaims(reader: Reader, wait: WaitOut): Promise<WaitOut> {
    const range = claimRows(wait);
    if (range === undefined) return wait;
    const ids = (await this.#store.range(range)).map(([, id]) => id as string);
    return { ...wait, Partners: [...wait.Partners, ...existing(reader, ids, "holder")] };
  }

  #nowMs(): number {
    return Math.max(this.#time.wallMs(), (this.#store.get(keys.meta) as Meta | undefined)?.nowMs ?? 0);
  }

  /** Undefined if the workers are not all known. */
  async #allWorkers(reader: Reader, prefix: string): Promise<WorkerOut[] | undefined> {
    const nowMs = this.#nowMs();
    return this.#workers.isComplete(nowMs) ? this.#roster.list({ reader, prefix, nowMs }) : undefined;
  }

  async #findings(pacer: Pacer, { name: prefix, cursor, limit, olderMs }: Question): Promise<FindingsOut> {
    const { reader } = pacer;
    const nowMs = this.#nowMs();
    const workers = await this.#allWorkers(reader, prefix);
    const page = await new Findings(this.#store, pacer, { prefix, cursor, limit, olderMs, nowMs, workers }).page();
    return { ...page, KnownSince: Math.floor(this.#traffic.chans.sinceMs), Complete: reader.isComplete };
  }

  async #groups(pacer: Pacer, { name, cursor, limit }: Question): Promise<GroupsOut> {
    const { reader } = pacer;
    const groups = new Map<string, GroupOut>();
    const examine = (state: State) => pacer.run(addToGroups(reader, state, groups)).then(() => groups.size >= limit);
    const query = { prefix: name, status: "waiting", limit: examinedMax, ...(cursor && { cursor }) } as const;
    const Cursor = await pacer.page((visit) => search(this.#store, query, visit), examine);
    return { Groups: [...groups.values()].sort((a, b) => b.Count - a.Count), Complete: reader.isComplete, Cursor };
  }

  async #limits(reader: Reader, question: Question): Promise<TakeLimitsOut> {
    const names = await limitNames(this.#store, { ...question, prefix: question.name });
    const Limits = names.flatMap((ID) => {
      const { limit } = reader.state(ID) ?? {};
      return limit ? [{ ID, Limit: traitOut(limit) }] : [];
    });
    return { Limits, Cursor: names[question.limit - 1] ?? null };
  }

  async #timers(question: Question): Promise<TimersOut> {
    const Timers: TimerOut[] = [];
    const root = "t\0";
    const last = await scan(this.#store, root, { ...question, prefix: "" }, (value, key) => {
      const one = value as Deadline;
      const isTimer = "state" in one && one.kind !== "retain";
      if (isTimer && nameOf(one.state) !== plainRequest && one.state.startsWith(question.name))
        Timers.push({ At: dueOf(key), Kind: one.kind, ID: one.state, ...("select" in one && { Select: one.select }) });
      return { id: key.slice(root.length), full: Timers.length >= question.limit };
    });
    return { Timers, Cursor: last ?? null };
  }
}

/**
 * Finds the names of the limits for takes. The engine lists a limit when it is written or used.
 *
 * The first names behind the cursor, in order. A name may no longer be that of a limit.
 */
async function limitNames(store: Readable, query: NameQuery): Promise<string[]> {
  const rows = await store.range({ ...rangeOfNames(limitsKey, query), limit: query.limit });
  const names = new Set([...rows.map(([, name]) => name as string), ...(await unlistedLimits(store, query))]);
  return [...names].sort(compareKeys).slice(0, query.limit);
}
