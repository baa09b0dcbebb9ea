/**
 * Reads the journals of states.
 */
import type { JournalOut, Json, StateOut } from "../../protocol/answers.js";
import type { CallOptions, Requester } from "./request.js";

/** The most entries that a page can have. */
const limit = 1000;

/** A state as one call reads it. */
export interface WholeState extends StateOut {
  /** The entries of its journal, if it has one. */
  readonly Journal?: readonly Json[];
}

/** What a state says of its journal. */
export type JournalHead = Pick<StateOut, "ID" | "JournalLength" | "JournalID">;

export async function readJournal(
  requester: Requester,
  { ID, JournalLength = 0, JournalID }: JournalHead,
  options: CallOptions,
): Promise<readonly Json[] | undefined> {
  const entries: Json[] = [];
  while (entries.length < JournalLength) {
    const query = { from: entries.length, limit };
    const path = `/state/${encodeURIComponent(ID)}/journal`;
    const page = await requester.call<JournalOut>("GET", path, options, { query });
    if (page.JournalID !== JournalID) return undefined;
    entries.push(...page.Entries);
  }
  return entries.slice(0, JournalLength);
}
