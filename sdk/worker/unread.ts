/**
 * Describes the signals that a run has not read when it ends, for the worker's warning.
 */
import { caseOps } from "../../protocol/case-ops.js";
import { inboxName, inboxPrefix, isInboxOf } from "../../protocol/names.js";
import type { PutAnswerOut } from "../../protocol/responses.js";
import type { Run } from "../interpreter/for-worker.js";

/**
 * Counts the signals that are still in the inboxes, and those that had left them but did not reach the code.
 * @returns undefined if there are none
 */
export function unreadText({ origin: { id }, durable, notes }: Run, left: PutAnswerOut["Unread"]): string | undefined {
  const counts = new Map<string, number>();
  const add = (chan: string, count: number) => counts.set(chan, (counts.get(chan) ?? 0) + count);
  for (const { Op, Chan } of durable.takeover.received)
    if (Op === caseOps.recv && isInboxOf(id, String(Chan))) add(String(Chan), 1);
  for (const [name, count] of Object.entries(left ?? {})) add(inboxPrefix(id) + name, count);
  if (counts.size === 0) return undefined;
  return [...counts].map(([chan, count]) => `${count} in inbox ${inboxName(id, chan, notes.inboxNames)}`).join(", ");
}
