/**
 * Answers the questions of docs/api/inspection.md from this node's records. select/inspect/ decides what to say; this
 * file reads the pages for it, and lets other requests run between its steps.
 */
import { SlctError } from "../../protocol/errors.js";
import type { Command } from "../../select/command.js";
import { nameOf, plainRequest } from "../../select/history.js";
import type { FindingOut, FindingsOut, GroupOut, GroupsOut, TimerOut, TimersOut } from "../../protocol/inspection.js";
import { trafficOf, valuesOf, waitersOf } from "../../select/inspect/channel.js";
import { addToGroups, findInChan, findInState } from "../../select/inspect/findings.js";
import { Reader } from "../../select/inspect/reader.js";
import { historyOf, whyOf } from "../../select/inspect/state.js";
import { Traffic } from "../../select/inspect/traffic.js";
import { Workers } from "../../select/inspect/workers.js";
import { dueOf, keys } from "../../select/keys.js";
import type { Applied } from "../../select/outcome.js";
import type { Deadline } from "../../select/timer.js";
import type { Steps } from "../../select/txn.js";
import type { Chan, Meta, State } from "../../select/types.js";
import type { Time } from "../environment.js";
import type { Freshness, Inspection, Question, Reading } from "../node.js";
import { unpacked } from "./journal-packing.js";
import { Roster } from "./roster.js";
import { scan } from "./scan.js";
import { search, searchFull, type Readable } from "./search.js";

/** Questions that are answered at the same time. */
const runningMax = 64;
/** Records that one page examines closely. */
const examinedMax = 250;
/** A stale read gets an earlier answer for so many times the time that it took: 0.1 % of a core for each question. */
const reuseFactor = 1000;
const reuseMsMax = 60_000;
const keptMax = 32;

/** The lists that can have findings, the most urgent first: states by status, and full channels. */
const suspects = ["failed", "paused", "full", "waiting"] as const;
/** The part of a page that is kept for each later list, so that many failures do not hide a circle. */
const listShare = 0.1;
/** No name has a control character. */
const atStart = "\u0001";

export class Inspector {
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
  }

  /** Remembers what no record keeps. */
  onApplied({ command, applied, nowMs }: { command: Command; applied: Applied; nowMs: number }): void {
    for (const effect of applied.effects) if (effect.kind === "moved") this.#traffic.add(effect, nowMs);
    this.#workers.onApplied(command, applied, nowMs);
  }

  /** This node or another one has got a pulse of each of these workers. */
  onPulses(workers: readonly string[]): void {
    const nowMs = this.#nowMs();
    for (const worker of workers) this.#workers.onPulse(worker, nowMs);
  }

  /** @param index the applied index. @throws SlctError `overloaded` */
  async inspect(question: Question, { stale, minIndex }: Freshness, index: number): Promise<Reading<Inspection>> {
    const [key, beganMs] = [JSON.stringify(question), this.#time.nowMs()];
    const kept = this.#kept.get(key);
    if (stale && kept && beganMs < kept.untilMs && kept.reading.index >= minIndex) return kept.reading;
    if (this.#running >= runningMax) throw new SlctError("overloaded", `${runningMax} inspections run already`);
    this.#running += 1;
    const record = await this.#answer(question).finally(() => (this.#running -= 1));
    this.#kept.delete(key);
    if (record === undefined) return { index };
    const reading = { index, record };
    const untilMs = beganMs + Math.min(reuseMsMax, (this.#time.nowMs() - beganMs) * reuseFactor);
    // The list of workers is in memory anyway, and changes without any entry.
    if (stale && question.kind !== "workers") this.#kept.set(key, { reading, untilMs });
    for (const oldest of this.#kept.keys()) if (this.#kept.size > keptMax) this.#kept.delete(oldest);
    return reading;
  }

  async #answer(question: Question): Promise<Inspection | undefined> {
    const { kind, name, visible } = question;
    const reader = new Reader(unpacked(this.#store), this.#traffic, visible);
    switch (kind) {
      case "why":
      case "history": {
        const state = reader.state(name);
        return state && this.#run<Inspection>((kind === "why" ? whyOf : historyOf)(reader, state, question));
      }
      case "traffic":
        return trafficOf(reader, name);
      case "waiters":
        return this.#run(waitersOf(reader, name, question));
      case "values":
        return this.#run(valuesOf(reader, name, question));
      case "findings":
        return this.#findings(reader, question);
      case "groups":
        return this.#groups(reader, question);
      case "timers":
        return this.#timers(question);
      case "workers":
      case "queues":
        return this.#roster[kind]({ reader, prefix: name, nowMs: this.#nowMs() });
    }
  }

  #nowMs(): number {
    return Math.max(this.#time.wallMs(), (this.#store.get(keys.meta) as Meta | undefined)?.nowMs ?? 0);
  }

  /** The cursor has a position for each of {@link suspects}, which is empty at the end of the list. */
  async #findings(reader: Reader, question: Question): Promise<FindingsOut> {
    const survey = { prefix: question.name, olderMs: question.olderMs, nowMs: this.#nowMs() };
    const Findings: FindingOut[] = [];
    const written = question.cursor?.split("\0") ?? suspects.map(() => atStart);
    const positions = suspects.map((_, at) => written[at] ?? "");
    for (const [at, list] of suspects.entries()) {
      const cursor = positions[at];
      const most =
        question.limit - Math.floor(question.limit * listShare) * positions.slice(at + 1).filter(Boolean).length;
      if (!cursor || Findings.length >= most) continue;
      const examine = async (one: State | Chan) => {
        const finding = await this.#run(
          "status" in one ? findInState(reader, one, survey) : findInChan(reader, one, survey),
        );
        return (finding ? Findings.push(finding) : Findings.length) >= most;
      };
      const range = { prefix: question.name, limit: examinedMax, ...(cursor !== atStart && { cursor }) };
      const order = list === "waiting" ? "oldest" : "newest";
      const last = await this.#page(reader, examine, (visit) =>
        list === "full"
          ? searchFull(this.#store, range, visit)
          : search(this.#store, { ...range, status: list, order }, visit),
      );
      positions[at] = last ?? "";
    }
    const Cursor = positions.some(Boolean) ? positions.join("\0") : null;
    return { Findings, KnownSince: Math.floor(this.#traffic.chans.sinceMs), Complete: reader.isComplete, Cursor };
  }

  async #groups(reader: Reader, { name, cursor, limit }: Question): Promise<GroupsOut> {
    const groups = new Map<string, GroupOut>();
    const examine = (state: State) => this.#run(addToGroups(reader, state, groups)).then(() => groups.size >= limit);
    const query = { prefix: name, status: "waiting", limit: examinedMax, ...(cursor && { cursor }) } as const;
    const Cursor = await this.#page(reader, examine, (visit) => search(this.#store, query, visit));
    return { Groups: [...groups.values()].sort((a, b) => b.Count - a.Count), Complete: reader.isComplete, Cursor };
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

  /**
   * @param examine returns whether the page is full
   * @returns the position of the last record, or null at the end
   */
  async #page<T>(
    reader: Reader,
    examine: (record: T) => Promise<boolean>,
    find: (visit: (record: T, position: string) => boolean) => Promise<string | undefined>,
  ): Promise<string | null> {
    const records = new Map<string, T>();
    const last = await find((record, position) => records.set(position, record).size >= examinedMax);
    for (const [position, record] of records) {
      if ((await examine(record)) || reader.endsPage()) return position;
      if (reader.endsStep()) await this.#giveWay();
    }
    return last ?? null;
  }

  async #run<T>(steps: Steps<T>): Promise<T> {
    for (;;) {
      const step = steps.next();
      if (step.done === true) return step.value;
      await this.#giveWay();
    }
  }

  #giveWay(): Promise<void> {
    return new Promise((resolve) => this.#time.soon(resolve));
  }
}
