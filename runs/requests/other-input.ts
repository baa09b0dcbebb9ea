/** Compares the input of a start with that of the run that exists. Its callers decide how to warn. */
import { isHidden, isReference } from "../../protocol/large-values.js";
import { isMessage } from "../../protocol/names.js";
import type { Json, StateOut } from "../../protocol/responses.js";
import { readAs } from "../format/format.js";
import { hashOfInput, valueOfInput, type WithInput } from "../format/input-hash.js";
import type { RunView } from "../views/summary.js";
import type { StateApi } from "./service.js";
import { decodeRun, journalPages, stateOf, withInput } from "./states.js";

export interface Comparison {
  /** The state of the run, if the caller has just read it. */
  readonly state?: StateOut | undefined;
  /** Decodes and downloads an input. Default: it stays as it is stored. */
  readonly open?: (stored: WithInput) => Promise<WithInput>;
}

/** The secret of a seed has this many characters. Idempotency keys can change the rest. */
const secretLength = 32;

/**
 * Whether the run with this ID has another input. It gives false if the caller has no codec for one of the two.
 * @throws the errors of requests
 */
export async function hasOtherInput(
  service: StateApi,
  { id, data }: { readonly id: string; readonly data: WithInput & { readonly seed?: string } },
  { state: found, open = (stored) => Promise.resolve(stored) }: Comparison = {},
): Promise<boolean> {
  const state = found ?? (await stateOf(service, id));
  const view = state && (await decodeRun(service, state));
  const head = view?.run ?? view?.done;
  if (view === undefined || head === undefined) return false;
  // This very start has created the run.
  if (data.seed && view.run?.seed.startsWith(data.seed.slice(0, secretLength))) return false;
  const inputIn = ({ input = null, task }: WithInput) => open({ input, ...(task && { task }) });
  const given = await inputIn(data);
  const { run } = await withInput(service, view);
  const known = run && (await inputIn(run));
  if (isMessage(id)) {
    const sent = await sentIn(service, view);
    const value = sent === undefined ? valueIn(known) : (await open({ input: sent })).input;
    return value !== undefined && differs({ input: valueIn(given) ?? null }, { input: value });
  }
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
