/** Compares a start with the one that has created its run. */
import { isHidden, isOpaque, isReference } from "../../../protocol/large-values.ts";
import { isMessage } from "../../../protocol/names.ts";
import type { Json, StateOut } from "../../../protocol/http/responses.ts";
import { haveSameKey } from "../../format/repairs/key-owners.ts";
import { readAs } from "../../format/format.ts";
import {
  digestOfHidden,
  conflictText,
  hashOfInput,
  valueOfInput,
  type WithInput,
} from "../../format/values/input-hash.ts";
import type { RunView } from "../../views/summary.ts";
import type { StateApi } from "../service.ts";
import { decodeRun, hasEnded, ignoring, journalPages, withInput } from "../states.ts";
import type { BriefOut } from "../../../protocol/http/runs.ts";
import { isEnvelope } from "../../format/run.ts";
import type { NewRun, Start } from "../../format/start.ts";

export type Conflict = NonNullable<BriefOut["Conflict"]>;

export interface Comparison {
  /** The state of the run, if the caller has just read it. */
  readonly state?: StateOut | undefined;
  /** A run that has ended has no conflict with any start. */
  readonly ignoresEnded?: true | undefined;
  /** Decodes and downloads the values of a run. Default: they stay as they are stored. */
  readonly open?: <T extends object>(stored: T) => Promise<T>;
}

/** The secret of a seed has this many characters. Idempotency keys can change the rest. */
const secretLength = 32;

interface Look extends Pick<Comparison, "state"> {
  /** Two large inputs count as different if their references are. */
  readonly comparesReferences?: boolean;
}

/** As {@link conflictOf}, but undefined if this node cannot read enough to tell. */
export async function visibleConflict(service: StateApi, run: NewRun, look: Look = {}): Promise<Conflict | undefined> {
  const isUnreadable = look.comparesReferences ? isHidden : isOpaque;
  if (service.codec !== undefined || isUnreadable(valueOfInput(run.data))) return undefined;
  const state = look.state ?? (await service.getState(run.id));
  return isEnvelope(state?.Data) ? undefined : conflictOf(service, run, { state }).catch(ignoring("version_mismatch"));
}

/**
 * Refuses a start that differs from the first one, as far as this node can read them.
 * @param more what else the caller must know
 * @throws `exists`
 */
export async function refuseOtherInput(
  service: StateApi,
  { run, start }: { readonly run: NewRun; readonly start: Start },
  { state, more = "" }: Pick<Comparison, "state"> & { readonly more?: string } = {},
): Promise<void> {
  // Without `Code`, the `request` is only a fingerprint of the input, and no client downloads large inputs to compare them.
  const { request: _, ...data } = run.data;
  const look = { state, comparesReferences: start.Code === undefined };
  const conflict = await visibleConflict(service, start.Code ? run : { id: run.id, data }, look);
  const message = conflictText(run.id, conflict ?? "none");
  if (message !== undefined) throw service.error("exists", message + more);
}

/**
 * What differs from the start of the run with this ID. If both starts have a `request`, only that counts.
 * @throws the errors of requests
 */
export async function conflictOf(service: StateApi, run: NewRun, comparison: Comparison = {}): Promise<Conflict> {
  const { state: found, open = (stored) => Promise.resolve(stored) } = comparison;
  const state = found ?? (await service.getState(run.id));
  const view = state && (await decodeRun(service, state));
  if (comparison.ignoresEnded && view && hasEnded(view)) return "none";
  const { request } = view?.done ?? view?.run ?? {};
  if (request !== undefined && run.data.request !== undefined)
    return (await open({ request })).request === run.data.request ? "none" : "request";
  return view && (await hasOtherInput(service, view, run, open)) ? "input" : "none";
}

/** False if the caller has no codec for one of the two inputs. */
async function hasOtherInput(
  service: StateApi,
  view: RunView,
  { id, data }: NewRun,
  open: NonNullable<Comparison["open"]>,
): Promise<boolean> {
  const head = view.run ?? view.done;
  if (head === undefined) return false;
  // This very start has created the run.
  if (view.run?.seed.startsWith(data.seed.slice(0, secretLength))) return false;
  const inputIn = ({ input = null, task }: WithInput) => open({ input, ...(task && { task }) });
  const given = await inputIn(data);
  const { run } = await withInput(service, view);
  const known = run && (await inputIn(run));
  if (isMessage(id)) {
    const sent = await sentIn(service, view);
    const value = sent === undefined ? valueIn(known) : (await open({ input: sent })).input;
    return value !== undefined && differs({ input: valueIn(given) ?? null }, { input: value });
  }
  const first = known && digestOfHidden(valueOfInput(known));
  const second = digestOfHidden(valueOfInput(given));
  if (first !== undefined && second !== undefined) return first !== second && haveSameKey(first, second);
  // A schema or a migration may have replaced the input, so each of its forms counts.
  const hash = hashOfInput(given);
  if (hash === head.inputHash || hash === head.request) return false;
  if (known !== undefined) return differs(given, known);
  return head.inputHash !== undefined && !isReference(valueOfInput(given)) && isReadable(given);
}

function differs(one: WithInput, other: WithInput): boolean {
  return isReadable(one) && isReadable(other) && hashOfInput(one) !== hashOfInput(other);
}

/** A codec gives another ciphertext each time. */
function isReadable(run: WithInput): boolean {
  return !isHidden(valueOfInput(run));
}

/** The value of a message to an object that has not been sent yet. */
function valueIn(message: WithInput | undefined): Json | undefined {
  return (message?.input as { readonly input?: Json } | null | undefined)?.input;
}

/** A message that was sent keeps its value in its journal. */
async function sentIn(service: StateApi, { state, run }: RunView): Promise<Json | undefined> {
  const entries = [...(run?.journal ?? [])];
  if (state.JournalLength) for await (const page of journalPages(service, state, 0)) entries.push(...page);
  return entries.map((entry) => readAs(entry, "effect")?.sent).find((sent) => sent !== undefined);
}
