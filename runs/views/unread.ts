/**
 * The signals that a run has not read: those in its inboxes, and those that had left them when the run ended. Also the
 * values of shared channels that its code has not dealt with.
 */
import { caseOps } from "../../protocol/http/case-ops.ts";
import type { ResultOut, StateOut } from "../../protocol/http/responses.ts";
import { replyKeyIn } from "../format/ask.ts";
import { inboxName, isInboxOf } from "../../protocol/names.ts";
import { shortened } from "../format/values/shorten.ts";
import type { DoneData, StoredData } from "../format/run.ts";

/** A commit reports at most this many values, each by a name of at most this length. */
const droppedMax = 100;
const nameLengthMax = 60;

/**
 * The signals among these results.
 *
 * @param id the ID of the run without its namespace, as in the results
 */
export function signalsIn(id: string, results: readonly ResultOut[] = []): ResultOut[] {
  return results.filter(
    ({ Op, Chan, Data }) => Op === caseOps.recv && isInboxOf(id, String(Chan)) && !replyKeyIn(Data),
  );
}

/** The signals that have left the inboxes of a run, and that its code has not got or has not finished with. */
export function heldSignals(id: string, run: StoredData | undefined, done: DoneData | undefined): ResultOut[] {
  const received = signalsIn(id, [...(run?.unfinished ?? []), ...(run?.received ?? [])]);
  // A termination keeps all results of the state. The worker that held the run may have stored some of them too.
  const stored = new Set([...(run?.journal ?? []).map(({ op }) => op), ...received.map(({ Select }) => Select)]);
  return [...received, ...signalsIn(id, done?.unread).filter(({ Select }) => !stored.has(Select))];
}

/** The field `Dropped` of a commit that reports these values. */
export function droppedOf(id: string, values: readonly ResultOut[]): string[] | undefined {
  const nameOf = (chan: string) => (isInboxOf(id, chan) ? inboxName(id, chan, undefined) : chan);
  const names = values.slice(0, droppedMax).map(({ Chan }) => shortened(nameOf(String(Chan)), nameLengthMax));
  return names.length > 0 ? names : undefined;
}

/** Whether this result has a value of a shared channel, and no commit has seen it. */
export function isUnseenValue({ From, Seen }: ResultOut): boolean {
  return From !== undefined && !Seen;
}

/** The values of shared channels that a run has listed, and those that it holds while it is paused. */
export function unreadValues({ Status, Results, Unread = [] }: StateOut): readonly ResultOut[] {
  return Status === "paused" ? [...Unread, ...Results.filter(isUnseenValue)] : Unread;
}
