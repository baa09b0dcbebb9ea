/**
 * The traits `AtEnd` and `ResumeOn`: the channels that close with the end of a state, and the select that ends its pause.
 *
 * Both act after the last possible refusal of an entry, so they hold however the state ends or is paused.
 */

import { isKnown, openChan } from "../channels/chan.ts";
import { applyClose } from "../channels/commands.ts";
import { endsNow, type Draft } from "./draft.ts";
import { resume } from "../leases/lock.ts";
import { ownChan } from "../channels/owner.ts";
import type { Txn } from "../txn.ts";
import type { Closing } from "../types.ts";

export function closeAtEnd(txn: Txn, draft: Draft): void {
  const { atEnd } = draft.now;
  if (atEnd !== undefined && endsNow(draft)) for (const one of atEnd) closeIfOpen(txn, draft, one);
}

/** Closes the channel. One that nobody has made or owns would stay closed for ever, so the state becomes its owner. */
export function closeIfOpen(txn: Txn, draft: Draft, closing: Closing): void {
  const chan = openChan(txn, closing.chan);
  if (chan.closed || (draft.removed && !isKnown(chan))) return;
  const needsOwner = !chan.explicit && chan.owners.length === 0;
  applyClose(txn, closing, draft.id);
  if (needsOwner) ownChan(txn, draft, closing.chan);
}

/**
 * Ends a pause when the `resumeOn` select resolves. The pause also ends together with a lease that has not delivered
 * the result, because the holder has paused the state without knowing of it. A later pause stays.
 */
export function resumeIfDue(txn: Txn, draft: Draft): void {
  const { now, before } = draft;
  if (now.resumeOn === undefined || now.paused === undefined || draft.removed) return;
  const select = now.selects.find(({ id }) => id === now.resumeOn);
  if (select?.result === undefined) return;
  const isNew = before?.selects.find(({ seq }) => seq === select.seq)?.result === undefined;
  const wasMissed = now.lock === undefined && before?.lock?.delivered.includes(select.id) === false;
  if (isNew || wasMissed) resume(txn, draft);
}
