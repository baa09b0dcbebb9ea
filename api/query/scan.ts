/**
 * Reads one page of the runs that match a query. The indexes find the candidates, and the query decides for each.
 *
 * It reads through the node of the exchange, which checks the rights of the token.
 */
import type { Candidate, StatePage, StateQuery } from "../../cluster/node.ts";
import { SlctError } from "../../protocol/errors.ts";
import { present } from "../../protocol/frozen/present.ts";
import { failureWarning } from "../../protocol/http/queries.ts";
import type { Json, StateOut } from "../../protocol/http/responses.ts";
import type { WorkerOut } from "../../protocol/http/runs.ts";
import { isHiddenFrom } from "../../runs/format/internal.ts";
import { awaitedBy, withBlocker } from "../../runs/requests/reads/blocker.ts";
import { listedRun, passesFilter } from "../../runs/requests/reads/list.ts";
import type { StateApi } from "../../runs/requests/service.ts";
import { workersOf } from "../../runs/requests/states.ts";
import { viewOf } from "../../runs/views/summary.ts";
import type { State } from "../../select/types.ts";
import { local, signalOf, type Exchange } from "../exchange.ts";
import { lightened } from "../memory/lightened.ts";
import { joinChunks } from "../wire/json/writer.ts";
import { stateChunks } from "../wire/responses.ts";
import { plainSummary, refusalOf, type Expression } from "./compile.ts";
import { writeProgress, type Progress } from "./cursor.ts";
import { Facts, unknown, type Lack, type Scope } from "./facts.ts";
import { briefViewOf, isOpenRun, mayBeRun, outlineOf, symptomOf } from "./outline.ts";
import { evaluationMsMax, Pace } from "./pace.ts";
import { scanProgress, type Plan } from "./plan.ts";
import { Mistake, type Field } from "./survey.ts";
import { jsonOf } from "./values.ts";

/** A page ends after this many states, or after this time. */
const scannedMax = 50_000;
const pageMsMax = 1000;
/** States that are read at once: at first, and at most. */
const batchSizes = { first: 16, max: 500 } as const;
/** A batch ends with the run that brings its values to this size. */
const batchBytesMax = 4 * 1024 * 1024;
/** An expression without loops is fast enough for variables up to this size. */
const smallVarsBytesMax = 2048;

/** @returns whether the page is full */
export type Visitor = (facts: Facts, cells: readonly Json[]) => boolean;

export interface Scanned {
  readonly Cursor: string | null;
  readonly Warnings?: readonly string[];
}

/** After one batch, the page has room for `more`, or is `full`, or the scan is at its `end`. */
type Outcome = "more" | "full" | "end";

interface Batch {
  readonly runs: { readonly facts: Facts; readonly position: string }[];
  bytes: number;
  /** Undefined at the end of the scan. */
  readonly cursor: string | undefined;
}

interface Judged {
  readonly facts: Facts;
  readonly verdict: Verdict;
}

export class Scan {
  readonly #exchange: Exchange;
  readonly #service: StateApi;
  readonly #plan: Plan;
  readonly #scope: Scope;
  readonly #pace = new Pace();
  readonly #untilMs = performance.now() + pageMsMax;
  readonly #warnings: string[] = [];
  #progress: Progress;
  /** The summary of the first pending or running run asks for the workers. */
  #asked: { readonly workers: readonly WorkerOut[] | undefined } | undefined;
  #scanned = 0;
  #batchSize: number = batchSizes.first;

  constructor(exchange: Exchange, service: StateApi, plan: Plan) {
    this.#exchange = exchange;
    this.#service = service;
    this.#plan = plan;
    this.#progress = plan.progress;
    const { space, variables, texts } = plan;
    this.#scope = { space, variables, texts, nowMs: service.nowMs() };
  }

  /** @throws SlctError `bad_request`, `encoded` */
  async page(visit: Visitor): Promise<Scanned> {
    let outcome: Outcome;
    do outcome = await this.#step(visit);
    while (outcome === "more" && !this.#isOver);
    if (outcome === "end") this.#warnings.push(...this.#unseenFields().map((field) => `${absenceText(field)}.`));
    return present({
      Cursor: outcome === "end" ? null : writeProgress(this.#progress),
      Warnings: this.#warnings.length > 0 ? this.#warnings : undefined,
    });
  }

  /** The queries of all clients take turns, so that together they delay the log no more than one. */
  async #step(visit: Visitor): Promise<Outcome> {
    const { outcome } = await this.#exchange.api.memory.queries.run(async () => {
      const outcome = await (this.#progress.isProving ? this.#prove() : this.#find(visit));
      await this.#pace.giveWay();
      return { outcome, body: "" };
    });
    return outcome;
  }

  get #isOver(): boolean {
    return this.#scanned >= scannedMax || performance.now() >= this.#untilMs || signalOf(this.#exchange).aborted;
  }

  /** `!has(vars.ctiy)` is true for every run. So some run must have the field, whatever its status. */
  async #prove(): Promise<"more"> {
    const { prefix, condition, fields } = this.#plan;
    const { cursor } = await this.#read({ prefix });
    this.#progress.position = cursor;
    const [missing] = this.#unseenFields();
    if (missing && cursor === undefined) {
      const message = `${absenceText(missing)}, so the name may be misspelt. A test for its absence needs a run that has it.`;
      throw refusalOf("where", condition?.text ?? "", new Mistake(missing, message));
    }
    if (cursor === undefined || this.#progress.unseen.length === 0) this.#progress = scanProgress(fields);
    return "more";
  }

  async #find(visit: Visitor): Promise<Outcome> {
    const { runs: batch, cursor } = await this.#read(this.#plan.states);
    const judged = await this.#judge(batch.map(({ facts }) => facts));
    for (const [at, one] of judged.entries()) {
      const isFull = one !== undefined && this.#accept(one, visit);
      const isLast = at === batch.length - 1;
      this.#progress.position = batch[at]?.position;
      if (isFull) return isLast && cursor === undefined ? "end" : "full";
    }
    if (judged.length < batch.length) return "full";
    this.#progress.position = cursor;
    return cursor === undefined ? "end" : "more";
  }

  #accept({ facts, verdict: { cells, lack, failure } }: Judged, visit: Visitor): boolean {
    if (lack === "codec") {
      const advice = "Query it by its status, labels and variables, which no codec hides.";
      throw new SlctError("encoded", `A codec hides the version or the error of ${facts.id}. ${advice}`);
    }
    if (failure !== undefined && this.#warnings.length === 0)
      this.#warnings.push(`${failureWarning}${facts.id}, and perhaps for more runs: ${failure}.`);
    return cells !== undefined && visit(facts, cells);
  }

  /** Reads the next states that may be runs, and notes which fields they have. */
  async #read(states: Omit<StateQuery, "limit">): Promise<Batch> {
    const { fields } = this.#plan;
    const progress = this.#progress;
    const { candidates = [], cursor } = await this.#candidates(states);
    const batch: Batch = { runs: [], bytes: 0, cursor };
    this.#pace.begin();
    for (const [at, candidate] of candidates.entries()) {
      const { position } = candidate;
      const facts = this.#factsOf(candidate);
      this.#scanned += 1;
      if (facts) {
        batch.runs.push({ facts, position });
        batch.bytes += bytesOf(facts.state);
        progress.hasRead = true;
        progress.unseen = progress.unseen.filter((n) => !facts.has(fields[n]?.path ?? []));
      }
      if (batch.bytes >= batchBytesMax && at < candidates.length - 1) return { ...batch, cursor: position };
      if (this.#pace.isSliceOver) await this.#pace.giveWay();
    }
    return batch;
  }

  /** Undefined if the state is no run, or does not pass the filter. */
  #factsOf({ read, dataOf }: Candidate): Facts | undefined {
    const { filter, needsData, readsProblem } = this.#plan;
    const state = read();
    if (!state || !mayBeRun(state.id) || isHiddenFrom(filter, state.id)) return undefined;
    if (!needsData && isOpenRun(state)) return new Facts(state, this.#scope, {});
    const view = briefViewOf(state, dataOf(state));
    const passes = view && (this.#progress.isProving || passesFilter(this.#service, view, filter));
    if (!passes) return undefined;
    const demand = this.#asked && { workers: this.#asked.workers, hold: this.#service.hold?.(state.id) };
    const symptom = readsProblem ? symptomOf(view, state, demand) : undefined;
    return new Facts(state, this.#scope, { outline: outlineOf(view), symptom });
  }

  async #candidates(states: Omit<StateQuery, "limit">): Promise<Pick<StatePage, "candidates" | "cursor">> {
    const { node } = this.#exchange.api;
    const { id } = this.#plan;
    const limit = this.#batchSize;
    const scan = limit === batchSizes.first ? ("begins" as const) : ("continues" as const);
    this.#batchSize = Math.min(batchSizes.max, 4 * limit);
    if (id === undefined) return node.states(present({ ...states, cursor: this.#progress.position, limit, scan }));
    const { record } = await node.state(id, local);
    return { candidates: [{ position: id, read: () => record?.state, dataOf: () => record?.data }] };
  }

  /**
   * Evaluates each run, and once more with its summary if the query or the list needs that.
   * @returns undefined for a state that the filter leaves out. If the page's time is over, the last runs are missing
   */
  async #judge(batch: readonly Facts[]): Promise<(Judged | undefined)[]> {
    const judged: (Judged | undefined)[] = await this.#evaluate(batch);
    const loaded = new Map<number, Facts>();
    for (const [at, one] of judged.entries()) {
      const { cells, lack } = one?.verdict ?? {};
      if (one === undefined || !(lack === "summary" || (cells && this.#plan.listsRuns))) continue;
      if (at > 0 && performance.now() >= this.#untilMs) judged.length = at;
      if (judged.length === at) break;
      const facts = await this.#withSummary(one.facts.state.id);
      if (facts) loaded.set(at, facts);
      judged[at] = undefined;
      await this.#pace.giveWay();
    }
    const again = await this.#evaluate([...loaded.values()]);
    for (const [n, at] of [...loaded.keys()].entries()) {
      if (n === again.length) return judged.slice(0, at);
      judged[at] = again[n];
    }
    return judged;
  }

  #evaluate(batch: readonly Facts[]): Promise<Judged[]> {
    const { condition, columns, hasLoops } = this.#plan;
    const advice = "Simplify its regular expressions and macros, or leave that run out with a condition before them.";
    return this.#pace.evaluate(batch, (facts) => ({ facts, verdict: verdictOf(facts, condition, columns) }), {
      untilMs: this.#untilMs,
      mayBeSlow: hasLoops || batch.some(({ state }) => (state.vars?.length ?? 0) > smallVarsBytesMax),
      tooSlow: ({ id }) =>
        new SlctError("bad_request", `The query takes more than ${evaluationMsMax} ms for ${id}. ${advice}`),
    });
  }

  /** Undefined if the state is no run, or does not pass the filter. */
  async #withSummary(id: string): Promise<Facts | undefined> {
    const service = this.#service;
    const { filter, states, listsRuns } = this.#plan;
    const { record } = await this.#exchange.api.node.state(id, local);
    if (record === undefined) return undefined;
    const text = joinChunks(stateChunks(lightened(record.state), record.data)).toString();
    const view = viewOf(JSON.parse(text) as StateOut);
    if (view === undefined || !passesFilter(service, view, filter)) return undefined;
    const isDue = view.status === "pending" || view.status === "running";
    if (isDue) this.#asked ??= { workers: await workersOf(service, states.prefix) };
    const listed = await listedRun(service, view, this.#asked?.workers);
    const summary = listsRuns ? await withBlocker(service, listed, awaitedBy(view)) : listed;
    return new Facts(record.state, this.#scope, { summary, outline: outlineOf(view) });
  }

  #unseenFields(): Field[] {
    const { hasRead, unseen } = this.#progress;
    return hasRead ? unseen.flatMap((n) => this.#plan.fields[n] ?? []) : [];
  }
}

/** The size of the values of users that the record of a state holds. */
function bytesOf({ vars, lastDetails, packed, selects }: State): number {
  let bytes = (vars?.length ?? 0) + (lastDetails?.length ?? 0) + (packed?.data?.length ?? 0);
  for (const { cases, result } of selects) {
    bytes += result?.data?.length ?? 0;
    for (const one of cases) if (one.op === "send") bytes += one.data?.length ?? 0;
  }
  return bytes;
}

function absenceText({ path: [root, ...keys] }: Field): string {
  if (root === "workflow") return `No run that the query has read has the workflow ${keys.join()}`;
  if (root === "id") return `No run that the query has read has the ID ${keys.join()}`;
  if (root === "waits") return `No run that the query has read has ${JSON.stringify(keys[1])} in waits.${keys[0]}`;
  return `No run that the query has read has the ${root === "vars" ? "variable" : "label"} ${keys.join(".")}`;
}

interface Verdict {
  /** The values of the columns, if the run matches. */
  readonly cells?: readonly Json[] | undefined;
  /** The result depends on something that the facts lack. */
  readonly lack?: Lack | undefined;
  /** Why an expression has no value, unless the run only lacks a field. */
  readonly failure?: string | undefined;
}

const noMatch: Verdict = {};
const failureLengthMax = 200;

/**
 * Evaluates a condition and its columns for one run.
 *
 * A run matches only if the condition is true. A missing variable is an error of CEL, which `!` and `!=` pass on. So it
 * never makes a run match.
 */
function verdictOf(facts: Facts, condition: Expression | undefined, columns: readonly Expression[]): Verdict {
  if (condition) {
    const { value, ...outcome } = attempt(facts, condition);
    if (value === false) return noMatch;
    if (value === undefined) return outcome;
    if (value !== true) return { failure: "its value is neither true nor false" };
  }
  const outcomes = columns.map((column) => attempt(facts, column));
  return {
    cells: outcomes.map(({ value = null }) => jsonOf(value)),
    lack: outcomes.find(({ lack }) => lack)?.lack,
    failure: outcomes.find(({ failure }) => failure)?.failure,
  };
}

function attempt(facts: Facts, { evaluate }: Expression): Verdict & { readonly value?: unknown } {
  facts.lack = undefined;
  try {
    return { value: evaluate(facts) };
  } catch (error) {
    const { code, message, summary = message } = error as Error & { readonly code?: string; readonly summary?: string };
    const isMissing = error === unknown || code === "no_such_key" || code === "index_out_of_bounds";
    return { lack: facts.lack, failure: isMissing ? undefined : plainSummary(summary.slice(0, failureLengthMax)) };
  }
}
