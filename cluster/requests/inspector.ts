/**
 * Answers the questions of docs/api/inspection.md from this node's records. src/select/inspect/ decides what to say; this
 * file reads the pages for it, and lets other requests run between its steps.
 */
import { SlctError } from "../../src/errors.js";
import { nameOf, plainRequest } from "../../src/select/history.js";
import type {
  FindingOut,
  FindingsOut,
  GroupOut,
  GroupsOut,
  TimerOut,
  TimersOut,
} from "../../src/select/inspect/answers.js";
import { trafficOf, valuesOf, waitersOf } from "../../src/select/inspect/channel.js";
import { addToGroups, findInChan, findInState, isFull } from "../../src/select/inspect/findings.js";
import { Reader } from "../../src/select/inspect/reader.js";
import { historyOf, whyOf } from "../../src/select/inspect/state.js";
import { Traffic } from "../../src/select/inspect/traffic.js";
import { dueOf, keys } from "../../src/select/keys.js";
import type { Deadline } from "../../src/select/timer.js";
import type { Steps } from "../../src/select/txn.js";
import type { Chan, Meta, State } from "../../src/select/types.js";
import type { Time } from "../environment.js";
import type { Freshness, Inspection, Question, Reading } from "../node.js";
import type { Store } from "../storage.js";
import { scan } from "./scan.js";

/** Questions that are answered at the same time. */
const runningMax = 64;
/** Records that one page examines closely. */
const examinedMax = 250;
/** A stale read gets an earlier answer for so many times the time that it took: 0.1 % of a core for each question. */
const reuseFactor = 1000;
const reuseMsMax = 60_000;
const keptMax = 32;

type Records = Pick<Store, "get" | "range">;

interface Examination<T> {
  readonly root: string;
  readonly isWanted: (record: T) => boolean;
  /** Returns how many items the page has now. */
  readonly examine: (record: T) => Promise<number>;
}

export class Inspector {
  readonly traffic: Traffic;
  readonly #store: Records;
  readonly #time: Time;
  readonly #kept = new Map<string, { readonly reading: Reading<Inspection>; readonly untilMs: number }>();
  #running = 0;

  constructor(store: Records, time: Time) {
    this.#store = store;
    this.#time = time;
    this.traffic = new Traffic(time.wallMs());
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
    if (stale) this.#kept.set(key, { reading, untilMs });
    for (const oldest of this.#kept.keys()) if (this.#kept.size > keptMax) this.#kept.delete(oldest);
    return reading;
  }

  async #answer(question: Question): Promise<Inspection | undefined> {
    const { kind, name, visible } = question;
    const reader = new Reader(this.#store, this.traffic, visible);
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
    }
  }

  /** States, then channels. The cursor is the key of the last record. */
  async #findings(reader: Reader, question: Question): Promise<FindingsOut> {
    const nowMs = Math.max(this.#time.wallMs(), reader.get<Meta>(keys.meta)?.nowMs ?? 0);
    const survey = { prefix: question.name, olderMs: question.olderMs, nowMs };
    const Findings: FindingOut[] = [];
    const add = async (steps: Steps<FindingOut | undefined>) => {
      const finding = await this.#run(steps);
      return finding ? Findings.push(finding) : Findings.length;
    };
    let Cursor: string | null = null;
    if (!question.cursor?.startsWith(keys.chan("")))
      Cursor = await this.#page<State>(reader, question, {
        root: keys.state(""),
        isWanted: ({ status, anonymous }) => !anonymous && status !== "done",
        examine: (state) => add(findInState(reader, state, survey)),
      });
    Cursor ??= await this.#page<Chan>(reader, question, {
      root: keys.chan(""),
      isWanted: isFull,
      examine: (chan) => add(findInChan(reader, chan, survey)),
    });
    return { Findings, KnownSince: Math.floor(this.traffic.chans.sinceMs), Complete: reader.isComplete, Cursor };
  }

  async #groups(reader: Reader, question: Question): Promise<GroupsOut> {
    const groups = new Map<string, GroupOut>();
    const Cursor = await this.#page<State>(reader, question, {
      root: keys.state(""),
      isWanted: ({ status, anonymous }) => !anonymous && status === "waiting",
      examine: (state) => this.#run(addToGroups(reader, state, groups)).then(() => groups.size),
    });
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

  /** @returns the key of the last record, or null at the end */
  async #page<T extends State | Chan>(
    reader: Reader,
    { name: prefix, cursor, limit }: Question,
    { root, isWanted, examine }: Examination<T>,
  ): Promise<string | null> {
    const records: T[] = [];
    const range = { prefix, limit, ...(cursor?.startsWith(root) && { cursor: cursor.slice(root.length) }) };
    const last = await scan(this.#store, root, range, (value) => {
      if (isWanted(value as T)) records.push(value as T);
      return { id: (value as T).id, full: records.length >= examinedMax };
    });
    for (const record of records) {
      if ((await examine(record)) >= limit || reader.endsPage()) return root + record.id;
      if (reader.endsStep()) await this.#giveWay();
    }
    return last === undefined ? null : root + last;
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
