/**
 * Reads the journal of a state, where a run with many steps keeps what it has recorded.
 */
import type { Json } from "../../protocol/responses.js";
import type { Client } from "../client.js";
import { SlctError } from "../values/errors.js";
import type { JournalHead } from "../client/states.js";

/** @throws SlctError `lock_error` if somebody else has changed the state since it was delivered */
export async function readJournal(state: JournalHead, client: Client, signal: AbortSignal): Promise<readonly Json[]> {
  const entries = await client.getJournal(state, { signal });
  if (entries === undefined) throw new SlctError("lock_error", `state ${state.ID} was changed by somebody else`);
  return entries;
}
