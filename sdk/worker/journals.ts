/**
 * Reads the journal of a state, where a run with many steps keeps what it has recorded.
 */
import type { Json } from "../../protocol/responses.js";
import type { Client } from "../client.js";
import type { Clock } from "../client/clock.js";
import { SlctError } from "../values/errors.js";
import type { JournalHead } from "../client/states.js";

/** While the service has no journals, it is asked again after this time. */
const askAgainMs = 60_000;
/** A process waits for the answer. */
const responseMsMax = 2000;
/** The last question of each client. Runs that ask at the same time share its answer. */
const asked = new WeakMap<Client, { readonly answer: Promise<boolean>; atMs: number }>();

/** @throws SlctError `lock_error` */
export async function readJournal(state: JournalHead, client: Client, signal: AbortSignal): Promise<readonly Json[]> {
  const entries = await client.getJournal(state, { signal });
  if (entries === undefined) throw new SlctError("lock_error", `state ${state.ID} was changed by somebody else`);
  return entries;
}

/** Whether all nodes know journals. Histories came with them, and every token that may run a process may read its history. */
export function hasJournals(id: string, client: Client, clock: Clock): Promise<boolean> {
  const last = asked.get(client);
  if (last && clock.now() - last.atMs < askAgainMs) return last.answer;
  // Without an answer the process is stored as if there were none.
  const response = client.getHistory(id, { retry: false, timeoutMs: responseMsMax }).then(
    ({ Changes }) => {
      // A service that has journals does not lose them.
      if (Changes.length > 0) question.atMs = Infinity;
      return Changes.length > 0;
    },
    () => false,
  );
  const question = { answer: response, atMs: clock.now() };
  asked.set(client, question);
  return response;
}
