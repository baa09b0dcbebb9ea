/**
 * One page of `GET /findings`: it walks through several lists of suspects, and gives each a share of the page.
 * cluster/inspect/ decides what each record is.
 */
import type { FindingOut, FindingsOut } from "../../protocol/http/inspection.ts";
import { keeperLabel, markLabel } from "../../protocol/labels.ts";
import type { WorkerOut } from "../../protocol/http/runs.ts";
import { findInChan, findInState, isInDeadlock, type Survey } from "../inspect/findings.ts";
import { awaitsRetry, findingOf, lacksOf, owingOf, retryingOf, stalledOf } from "../inspect/problems.ts";
import { undeliveredOf } from "../inspect/signals.ts";
import { returnedOf, unreadOf } from "../inspect/values.ts";
import { typeFor } from "../inspect/workers.ts";
import { inboxPrefix } from "../../protocol/names.ts";
import { keys } from "../../select/keys.ts";
import { isEnded } from "../../select/states/draft.ts";
import { unreadLabel } from "../../select/rows.ts";
import type { Chan, State } from "../../select/types.ts";
import type { StateQuery } from "../node.ts";
import { limitsWithQueues, stoppedOf } from "./limit-use.ts";
import { examinedMax, type Pacer } from "./pacer.ts";
import { countTypes, search, searchChans, type Readable } from "../reading/search.ts";
import { findStuck } from "./stuck.ts";

/**
 * The lists in the order of the cursor. A new list goes at the end, because other nodes may know only the first ones.
 */
const lists = [
  "failed",
  "paused",
  "full",
  "waiting",
  "retrying",
  "types",
  "owed",
  "undelivered",
  "unread",
  "returned",
  "stalled",
  "stopped",
] as const;
/** The lists, the most urgent first. `types` lists the types with runs that wait for a worker. */
const byUrgency = [
  "types",
  "stopped",
  "owed",
  "unread",
  "paused",
  "retrying",
  "stalled",
  "returned",
  "undelivered",
  "failed",
  "full",
  "waiting",
] as const satisfies readonly List[];
type List = (typeof lists)[number];
/** The lists that have their own part of a page. Stopped limits are few, and share the part of `types`. */
const withPart: readonly List[] = lists.filter((list) => list !== "stopped");

/** The position at the start of a list. It cannot be a name, because no name has a control character. */
const atStart = "\u0001";
/** For each type, this many runs are examined at each end of its queue, however long that is. */
const sampledMax = 20;
const retrying = `${markLabel}=retrying`;
const owed = `${markLabel}=owed`;

export interface FindingsQuery extends Survey {
  readonly cursor: string | undefined;
  readonly limit: number;
  /** The workers. Undefined if they are not all known. */
  readonly workers: readonly WorkerOut[] | undefined;
}

export class Findings {
  readonly #store: Readable;
  readonly #pacer: Pacer;
  readonly #query: FindingsQuery;
  readonly #found: FindingOut[] = [];
  /** The size of the page at which the current list ends. */
  #most = 0;

  constructor(store: Readable, pacer: Pacer, query: FindingsQuery) {
    this.#store = store;
    this.#pacer = pacer;
    this.#query = query;
  }

  /** The cursor has a position for each list, which is empty at the end of the list. */
  async page(): Promise<Pick<FindingsOut, "Findings" | "Cursor">> {
    const { cursor, limit } = this.#query;
    const written = cursor?.split("\0");
    const positions = new Map(lists.map((list, at) => [list, written ? (written[at] ?? "") : atStart]));
    for (const [at, list] of byUrgency.entries()) {
      const later = byUrgency.slice(at + 1).filter((one) => positions.get(one) && withPart.includes(one)).length;
      const position = positions.get(list);
      // Each later list keeps its part of the page, so that many failures do not hide a deadlock.
      this.#most = limit - Math.floor(limit / withPart.length) * later;
      if (!position || this.#found.length >= this.#most) continue;
      positions.set(list, (await this.#walk(list, position === atStart ? undefined : position)) ?? "");
    }
    const next = [...positions.values()];
    return { Findings: this.#found, Cursor: next.some(Boolean) ? next.join("\0") : null };
  }

  async #inboxesOf({ id, status, signals }: State): Promise<readonly Chan[]> {
    if (signals === undefined || !isEnded(status)) return [];
    const prefix = keys.chan(inboxPrefix(id));
    const records = await this.#store.range({ gte: prefix, lt: `${prefix.slice(0, -1)}0`, limit: examinedMax });
    return records.map(([, chan]) => chan as Chan);
  }

  /** @returns the position of the last suspect, or null at the end of the list */
  #walk(list: List, cursor: string | undefined): Promise<string | null> {
    const pacer = this.#pacer;
    const survey = this.#query;
    const { reader } = pacer;
    const range = { prefix: survey.prefix, limit: examinedMax, ...(cursor !== undefined && { cursor }) };
    const states = (query: Partial<StateQuery>, find: (state: State) => Promise<FindingOut | undefined>) =>
      pacer.page<State>(
        (visit) => search(this.#store, { ...range, ...query }, visit),
        async (state) => this.#add(await find(state)),
      );
    const inState = (state: State) => pacer.run(findInState(reader, state, survey));
    switch (list) {
      case "owed":
        return states({ labels: [owed] }, (state) => Promise.resolve(owingOf(reader, state)));
      case "undelivered":
        return states({ labels: [keeperLabel] }, (state) => Promise.resolve(undeliveredOf(reader, state, survey)));
      case "unread":
        return states({ labels: [unreadLabel] }, async (state) =>
          unreadOf(state, await this.#inboxesOf(state), survey),
        );
      case "returned":
        return pacer.page<Chan>(
          (visit) => searchChans(this.#store, list, range, visit),
          (chan) => Promise.resolve(this.#add(returnedOf(reader, chan, survey))),
        );
      case "failed":
        return states({ status: list, order: "newest" }, (state) =>
          state.labels?.includes(owed) ? Promise.resolve(undefined) : inState(state),
        );
      case "paused":
        return states({ status: list, order: "newest" }, inState);
      case "retrying":
        // This list goes by ID, because each attempt moves a run in the order of time.
        return states({ labels: [retrying] }, (state) => Promise.resolve(retryingOf(reader, state, survey)));
      case "stalled":
        return states({ status: "running" }, (state) => Promise.resolve(stalledOf(state)));
      case "waiting":
        return states({ status: list, order: "oldest" }, async (state) => {
          // Not every worker sets the label, and a run may have no room for it.
          const lacksLabel = awaitsRetry(state) && !state.labels?.includes(retrying);
          const found = (await inState(state)) ?? (lacksLabel ? retryingOf(reader, state, survey) : undefined);
          return found ?? this.#stuck(state);
        });
      case "full":
        return pacer.page<Chan>(
          (visit) => searchChans(this.#store, list, range, visit),
          async (chan) => this.#add(await pacer.run(findInChan(reader, chan, survey))),
        );
      case "stopped":
        return pacer.page<string>(
          async (visit) => {
            const ids = await limitsWithQueues(this.#store, range);
            return ids.find((id) => visit(id, id)) ?? ids[range.limit - 1];
          },
          async (id) => this.#add(await stoppedOf(this.#store, reader, id)),
        );
      case "types":
        return this.#types(cursor);
    }
  }

  /**
   * Reports a run whose wait only blocked runs could end. A run in a deadlock is left out, because the deadlock has a
   * finding of its own.
   */
  async #stuck(state: State): Promise<FindingOut | undefined> {
    const { nowMs, olderMs } = this.#query;
    const isReported = this.#found.some(({ Kind, Members }) => Kind === "circle" && Members.includes(state.id));
    const problem = isReported ? undefined : await findStuck(this.#store, this.#pacer, { state, nowMs });
    if (problem === undefined || nowMs - problem.Since < olderMs) return undefined;
    return (await this.#pacer.run(isInDeadlock(this.#pacer.reader, state))) ? undefined : findingOf(problem, state.id);
  }

  async #types(cursor: string | undefined): Promise<string | null> {
    const { prefix, limit, workers } = this.#query;
    const { reader } = this.#pacer;
    if (workers === undefined) {
      reader.isComplete = false;
      return null;
    }
    const { types, cursor: last } = await countTypes(this.#store, { prefix, ...(cursor !== undefined && { cursor }) });
    const offers = byType(workers);
    return this.#pacer.page<string>(
      (visit) => Promise.resolve(types.find(({ scope }) => visit(scope, scope))?.scope ?? last),
      async (scope) => {
        const own = offers.get(typeFor(scope)) ?? [];
        // A token for a part of a type is not shown its workers.
        const states = reader.sees(scope) ? await this.#sample(scope, own.length > 0) : [];
        this.#found.push(...(await this.#pacer.run(lacksOf(reader, states, own))));
        if (this.#found.splice(limit).length > 0) reader.isComplete = false;
        return this.#found.length >= this.#most;
      },
    );
  }

  /**
   * Samples the runs of a type. A worker that lacks the version of a run takes it for a moment, and releases it to the
   * end of the queue. So the sample also has the newest runs.
   */
  async #sample(scope: string, hasWorkers: boolean): Promise<Iterable<State>> {
    const prefix = this.#query.prefix.startsWith(scope) ? this.#query.prefix : scope;
    const states = new Map<string, State>();
    const take = (status: "pending" | "active", order: "oldest" | "newest") => {
      const full = states.size + sampledMax;
      const query = { prefix, status, order, limit: sampledMax };
      return search(this.#store, query, (state) => states.set(state.id, state).size >= full);
    };
    await take("pending", "oldest");
    if (states.size >= sampledMax) await take("pending", "newest");
    // Separate searches for the two statuses would both miss a run that changes its status meanwhile.
    if (hasWorkers) await take("active", "newest");
    return states.values();
  }

  /** @returns whether the current list has its share */
  #add(finding: FindingOut | undefined): boolean {
    if (finding) this.#found.push(finding);
    return this.#found.length >= this.#most;
  }
}

/** The active workers of each type. */
export function byType(workers: readonly WorkerOut[]): Map<string, WorkerOut[]> {
  const found = new Map<string, WorkerOut[]>();
  for (const worker of workers.filter(({ Active }) => Active))
    for (const { Type } of worker.Types) if (found.get(Type)?.push(worker) === undefined) found.set(Type, [worker]);
  return found;
}
