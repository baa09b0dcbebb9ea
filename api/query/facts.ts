/**
 * A run as a query sees it. Each name of language.ts is a getter.
 *
 * Some problems need a search that costs much more than the other names. For such a run the getter throws, and the scan
 * searches only if CEL cannot decide by the other operands.
 */
import { readRuleId } from "../../protocol/frozen/limits.ts";
import { cancelSelect, resultOwner, splitId } from "../../protocol/frozen/names.ts";
import { markLabel } from "../../protocol/labels.ts";
import { inboxName, isInboxOf, isPromiseOf, localName, ownerOf } from "../../protocol/names.ts";
import { requestNameIn, typeOf, writtenPart } from "../../protocol/names.ts";
import type { Json } from "../../protocol/http/responses.ts";
import type { RunSummaryOut } from "../../protocol/http/runs.ts";
import { isEnd } from "../../runs/views/summary.ts";
import type { Case, State } from "../../select/types.ts";
import { splitLabel } from "../wire/traits.ts";
import type { Outline, Symptom } from "./outline.ts";
import { celValueOf, durationOf } from "./values.ts";

/** What all runs of one request share. */
export interface Scope {
  readonly nowMs: number;
  /** The namespace that names are written without, with its colon. */
  readonly space: string;
  /** The variables that the expressions name. */
  readonly variables: readonly string[];
  /** The string literals of the expressions. */
  readonly texts: readonly string[];
}

/** What is known of a run besides its record. */
export interface Details {
  /** Absent only for an open run, if no expression needs its version. */
  readonly outline?: Outline | undefined;
  /** Absent if the problem needs the summary. */
  readonly symptom?: Symptom | undefined;
  readonly summary?: RunSummaryOut;
}

/** Why a getter has thrown: the summary is not loaded, or a codec hides the value. */
export type Lack = "summary" | "codec";

/** A getter throws this for a value that the run lacks. */
export const unknown = new Error("the value is not known");
const decoder = new TextDecoder();

export class Facts {
  readonly state: State;
  readonly details: Details;
  readonly vars = new Map<string, unknown>();
  lack: Lack | undefined;
  readonly #scope: Scope;

  constructor(state: State, scope: Scope, details: Details) {
    this.state = state;
    this.details = details;
    this.#scope = scope;
    if (state.vars === undefined || scope.variables.length === 0) return;
    const all = JSON.parse(decoder.decode(state.vars)) as Readonly<Record<string, Json>>;
    for (const name of scope.variables)
      if (Object.hasOwn(all, name)) this.vars.set(name, celValueOf(all[name] ?? null));
  }

  has(path: readonly string[]): boolean {
    const [root, first = "", name = ""] = path;
    if (root === "workflow") return this.workflow === first;
    if (root === "id") return this.id === first;
    if (root === "waits") return [this.waits[first as keyof Waits]].flat().includes(name);
    let value: unknown = root === "vars" ? this.vars : this.labels;
    for (const key of path.slice(1)) value = value instanceof Map ? value.get(key) : undefined;
    return value !== undefined;
  }

  get id(): string {
    return localName(this.state.id, this.#scope.space);
  }

  get workflow(): string {
    return typeOf(this.id);
  }

  get status(): string {
    return this.details.outline?.status ?? this.state.status;
  }

  get version(): string {
    return this.details.outline?.version ?? this.#lacks("codec");
  }

  get problem(): string {
    const { Problem, Codec, EndedAt } = this.details.summary ?? this.details.symptom ?? this.#lacks("summary");
    const isRetrying = Codec !== undefined && !EndedAt && this.state.labels?.includes(`${markLabel}=retrying`);
    return Problem?.Code ?? (isRetrying ? "retrying" : "");
  }

  get error(): string {
    const { outline } = this.details;
    return outline ? (outline.error ?? this.#lacks("codec")) : "";
  }

  get labels(): Map<string, string> {
    return new Map(this.state.labels?.map(splitLabel).filter(([name]) => name !== markLabel));
  }

  get created(): Date {
    return new Date(this.state.createdAtMs);
  }

  get updated(): Date {
    return new Date(this.state.updatedAtMs);
  }

  get ended(): Date {
    const { outline } = this.details;
    if (!outline || !isEnd(outline.status)) throw unknown;
    return this.updated;
  }

  get now(): Date {
    return new Date(this.#scope.nowMs);
  }

  get age() {
    return this.#since(this.state.createdAtMs);
  }

  get waiting() {
    const { status, selects, updatedAtMs } = this.state;
    if (status === "waiting") return this.#since(updatedAtMs);
    if (status !== "pending") return durationOf(0);
    return this.#since(selects.reduce((first, { result }) => Math.min(first, result?.atMs ?? first), updatedAtMs));
  }

  get waits(): Waits {
    const waits: Waits = { signals: [], requests: [], runs: [], channels: [], limits: [], promise: false };
    for (const { id, result, cases } of this.state.selects)
      if (id !== cancelSelect && result === undefined) for (const one of cases) this.#addWait(waits, one);
    return waits;
  }

  #addWait(waits: Waits, one: Case): void {
    const { id } = this.state;
    const { space, texts } = this.#scope;
    if (one.op === "time") waits.until = new Date(Math.min(one.deadlineMs, waits.until?.getTime() ?? Infinity));
    if (one.op === "take")
      for (const { limit } of one.needs)
        waits.limits.push(writtenPart(readRuleId(splitId(limit).id)?.name ?? localName(limit, space), texts));
    if ((one.op !== "send" && one.op !== "recv") || one.chan === null) return;
    const { chan } = one;
    const owner = resultOwner(chan) ?? ownerOf(chan);
    const request = requestNameIn(chan);
    if (owner === undefined) waits.channels.push(localName(chan, space));
    else if (owner !== id) waits.runs.push(localName(owner, space));
    else if (request !== undefined) waits.requests.push(writtenPart(request, texts));
    else if (isInboxOf(id, chan)) waits.signals.push(inboxName(id, chan, texts));
    else if (isPromiseOf(id, chan)) waits.promise = true;
  }

  #since(ms: number) {
    return durationOf(Math.max(0, Math.floor(this.#scope.nowMs - ms)));
  }

  #lacks(lack: Lack): never {
    this.lack = lack;
    throw unknown;
  }
}

type Waits = Record<"signals" | "requests" | "runs" | "channels" | "limits", string[]> & {
  promise: boolean;
  until?: Date;
};
