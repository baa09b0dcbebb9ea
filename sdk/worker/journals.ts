/**
 * The journals of states, where processes with many steps keep what they have recorded.
 */
import type { Json } from "../../protocol/answers.js";
import type { Client } from "../client.js";
import type { Clock } from "../client/clock.js";
import { SlctError } from "../values/errors.js";
import type { JournalHead } from "../client/states.js";

/** While the service has no journals, it is asked again after this time. */
const askAgainMs = 60_000;
/** A process waits for the answer. */
const answerMsMax = 2000;
/** When the service was asked last, by its client. Infinity: it has journals, and will not lose them. */
const askedMs = new WeakMap<Client, number>();

/** @throws SlctError `lock_error` */
export async function readJournal(state: JournalHead, client: Client, signal: AbortSignal): Promise<readonly Json[]> {
  const entries = await client.getJournal(state, { signal });
  if (entries === undefined) throw new SlctError("lock_error", `state ${state.ID} was changed by somebody else`);
  return entries;
}

/** Whether all nodes know journals. Histories came with them, and every token that may run a process may read its history. */
export async function hasJournals(id: string, client: Client, clock: Clock): Promise<boolean> {
  const lastMs = askedMs.get(client) ?? -Infinity;
  if (lastMs === Infinity) return true;
  if (clock.now() - lastMs < askAgainMs) return false;
  askedMs.set(client, clock.now());
  // Without an answer the process is stored as if there were none.
  const isKnown = await client.getHistory(id, { retry: false, timeoutMs: answerMsMax }).then(
    ({ Changes }) => Changes.length > 0,
    () => false,
  );
  if (isKnown) askedMs.set(client, Infinity);
  return isKnown;
}
