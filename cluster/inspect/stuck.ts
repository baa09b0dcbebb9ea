/**
 * The problem `stuck`: a run has a wait that neither a timer nor a signal ends, and all runs that could end it are blocked.
 *
 * A run is blocked if it is missing, is paused or lacks a handler, or if it has only such waits itself. Runs that wait for each
 * other are all blocked, so the search begins with all runs as blocked, and releases those that can continue.
 */
import { isOperation } from "../../runs/format/format.ts";
import { cancelSelect } from "../../protocol/frozen/names.ts";
import { isUnknownHandler, terminatingReason } from "../../runs/format/pauses.ts";
import { returnedIn } from "../../runs/format/run.ts";
import type { RunProblemOut } from "../../protocol/http/runs.ts";
import { shortened } from "../../runs/format/values/shorten.ts";
import type { Steps } from "../../select/txn.ts";
import type { State } from "../../select/types.ts";
import type { Holders } from "./holders.ts";
import { waitsOfSchedule, waitsWithNeeds, type Need, type Wait } from "./needs.ts";
import type { Reader } from "./reader.ts";

/** Runs that a message names, and characters of the reason of a pause. */
const namedMax = 6;
const reasonLengthMax = 300;
/** The code may reply to a request after another wait, so only a long silence is a problem. */
const noReplyMsMax = 10 * 60_000;

/** A run that may be blocked. With a `cause` it is certainly blocked, and has no waits. */
interface Suspect {
  readonly sinceMs: number;
  readonly waits: readonly Wait[];
  /** Why the run is blocked. In the message, this follows the word "which". */
  readonly cause?: string;
}

export interface Search {
  readonly nowMs: number;
  readonly holders: Holders;
  /** The search reads at most this many runs. The others count as not blocked. */
  readonly runsMax: number;
}

const decoder = new TextDecoder();

/** The problem `stuck` of a run. Undefined if the run is not stuck, or if the state is not a run. */
export function* stuckOf(reader: Reader, state: State, search: Search): Steps<RunProblemOut | undefined> {
  const { nowMs, holders } = search;
  if (state.status !== "waiting" || !state.selects.some(({ id }) => id === cancelSelect)) return undefined;
  const all = waitsWithNeeds(reader, holders, state);
  const waits = [...all, ...waitsOfSchedule(reader, state)].filter(({ needs }) => needs);
  if (waits.length === 0) return undefined;
  const suspects = new Map<string, Suspect>([[state.id, { sinceMs: state.updatedAtMs, waits: all }]]);
  yield* addSuspects(reader, suspects, waits, search);
  const blocked = new Blocked(suspects);
  const wait = waits.find((one) => blocked.hasWait(one));
  if (wait) return problemAt(wait, blocked.trace(state.id, wait));
  for (const one of waits) {
    const { runs: [run = ""] = [], askedMs = nowMs } = one.needs?.[0] ?? {};
    if (nowMs - askedMs < noReplyMsMax || reader.state(run)?.status !== "waiting") continue;
    const text = `the reply of ${run}, which has taken the request and waits for something else`;
    return problemAt(one, { text, sinceMs: askedMs });
  }
  return undefined;
}

function problemAt({ select }: Wait, { text, sinceMs }: Trace): RunProblemOut {
  const Message = `Waits for ${text.replace(/[.\s]*$/, ".")}`;
  return { Code: "stuck", Message, Since: Math.floor(sinceMs), ...(isOperation(select) && { Op: select }) };
}

/** Adds the runs that these waits need, directly or not, the nearest first. */
function* addSuspects(
  reader: Reader,
  suspects: Map<string, Suspect>,
  waits: readonly Wait[],
  { holders, runsMax }: Search,
): Steps<void> {
  const ids = new Set(neededBy(waits));
  let reads = 0;
  for (const id of ids) {
    if (++reads > runsMax || reader.givesUp()) break;
    const suspect = suspects.get(id) ?? suspectOf(reader, holders, id);
    if (suspect) suspects.set(id, suspect);
    for (const next of neededBy(suspect?.waits ?? [])) ids.add(next);
    if (reader.endsStep()) yield;
  }
}

function neededBy(waits: readonly Wait[]): string[] {
  return waits.flatMap(({ needs = [] }) => needs.flatMap(({ runs }) => runs));
}

/** Undefined if the run continues, has ended, or is hidden from the token. */
function suspectOf(reader: Reader, holders: Holders, id: string): Suspect | undefined {
  const state = reader.state(id);
  if (state === undefined) return reader.sees(id) ? { sinceMs: 0, waits: [], cause: "does not exist" } : undefined;
  const { status, updatedAtMs: sinceMs, paused, lastDetails } = state;
  if (status === "waiting") return { sinceMs, waits: waitsWithNeeds(reader, holders, state) };
  if (paused && paused.reason !== terminatingReason)
    return { sinceMs, waits: [], cause: `is paused: ${shortened(paused.reason, reasonLengthMax)}` };
  const returned = status === "pending" && lastDetails && returnedIn(JSON.parse(decoder.decode(lastDetails)));
  if (!returned || !isUnknownHandler(returned.message)) return undefined;
  return { sinceMs: returned.since, waits: [], cause: `needs a newer worker: ${returned.message}` };
}

interface Trace {
  readonly text: string;
  readonly sinceMs: number;
}

/** An operation outside of `p.go`, scopes and maps. It may be in a loop. */
const ofMainBranch = /^(\d+@\d+\.)*\d+$/;

class Blocked {
  readonly #suspects: ReadonlyMap<string, Suspect>;
  /** The runs of which no branch continues, and those of which at most the listeners beside the main branch do. */
  readonly #wholly: Set<string>;
  readonly #mainly: Set<string>;

  constructor(suspects: ReadonlyMap<string, Suspect>) {
    this.#suspects = suspects;
    this.#wholly = new Set(suspects.keys());
    this.#mainly = new Set(suspects.keys());
    const farthestFirst = [...suspects].reverse();
    for (let hasChanged = true; hasChanged;) {
      hasChanged = false;
      for (const [id, { waits, cause }] of farthestFirst) {
        if (cause !== undefined) continue;
        if (!this.#hasAll(waits) && this.#wholly.delete(id)) hasChanged = true;
        if (!this.#hasAll(withoutListeners(waits)) && this.#mainly.delete(id)) hasChanged = true;
      }
    }
  }

  hasWait({ needs }: Wait): boolean {
    const isBlocked = ({ runs, isOfAnyBranch }: Need) =>
      runs.every((id) => (isOfAnyBranch ? this.#wholly : this.#mainly).has(id));
    return needs?.every(isBlocked) ?? false;
  }

  #hasAll(waits: readonly Wait[]): boolean {
    return waits.length > 0 && waits.every((wait) => this.hasWait(wait));
  }

  /** Follows a blocked wait of the run `start` to its cause, or around its deadlock. */
  trace(start: string, first: Wait): Trace {
    const passed = new Set([start]);
    const hops: string[] = [];
    let sinceMs = this.#suspects.get(start)?.sinceMs ?? 0;
    for (let wait: Wait | undefined = first; ;) {
      const { runs: [id = start] = [], text } = wait?.needs?.[0] ?? {};
      const suspect = this.#suspects.get(id);
      hops.push(`${text} ${id}`);
      sinceMs = Math.max(sinceMs, suspect?.sinceMs ?? 0);
      if (suspect?.cause !== undefined) return { text: `${chainOf(hops)}, which ${suspect.cause}`, sinceMs };
      if (passed.has(id)) return { text: `${chainOf(hops)}. No timer ends this deadlock`, sinceMs };
      passed.add(id);
      wait = suspect?.waits.find((one) => this.hasWait(one));
    }
  }
}

/** Many runs take signals in a branch of their own. That does not let their main branch continue. */
function withoutListeners(waits: readonly Wait[]): readonly Wait[] {
  if (!waits.some(({ select }) => ofMainBranch.test(select))) return waits;
  return waits.filter(({ select, isListening }) => !isListening || ofMainBranch.test(select));
}

function chainOf(hops: readonly string[]): string {
  if (hops.length <= namedMax) return hops.join(", which waits for ");
  return `${chainOf(hops.slice(0, namedMax - 1))}, which waits through further runs for ${hops.at(-1)}`;
}
