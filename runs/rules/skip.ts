/**
 * Lets a compensation continue past a send or a close that can never succeed, because its channel is closed or its
 * receiver has ended. Only a person knows whether that value may be left out, so a settlement must ask for it.
 */
import { caseOps } from "../../protocol/http/case-ops.ts";
import { resultOwner } from "../../protocol/frozen/names.ts";
import { isInboxOf, requestNameIn } from "../../protocol/names.ts";
import type { ResultOut } from "../../protocol/http/responses.ts";
import { closedChannelOf, readAs } from "../format/format.ts";
import { parseLabel } from "../format/operation.ts";
import type { JournalEntry } from "../format/run.ts";
import { refusedCloseIn } from "./rewind/closes.ts";
import type { Rewind } from "./rewind/rewind.ts";

/** The failed operations of compensations that a settlement can skip. */
export function skippable({ way, removed }: Rewind): JournalEntry[] {
  if (way !== "compensate") return [];
  return removed.filter((entry) => (refusedCloseIn(entry) ?? lostSendIn(entry)) !== undefined);
}

/** The plan in which the code gets no error from this operation, which is one of {@link skippable}. */
export function withSkipped(plan: Rewind, entry: JournalEntry, nowMs: number): Rewind {
  const { data } = plan;
  const send = lostSendIn(entry);
  if (send === undefined) return { ...plan, skipped: refusedCloseIn(entry) };
  const sent: ResultOut = { ...send, Select: entry.op, Op: caseOps.send, Ok: true, At: nowMs, Index: 0 };
  // The run that has ended stays as it is, even if it has failed.
  const awaited = plan.awaited.filter((chan) => chan !== closedChannelOf(entry));
  return { ...plan, awaited, data: { ...data, received: [...(data.received ?? []), sent] } };
}

/**
 * The send of a wait that has found its channel closed, or its receiver ended. A request is left out, because the code
 * would then wait for its reply.
 */
function lostSendIn(entry: JournalEntry): { readonly Case: number; readonly Chan: string } | undefined {
  const wait = readAs(entry, "wait");
  const operation = wait?.isOk === false ? parseLabel(entry.is) : undefined;
  const cases = operation?.kind === "select" ? operation.cases : [];
  const ended = resultOwner(closedChannelOf(entry));
  const Case = cases.findIndex(({ Op, Chan }, at) => {
    const isLost = ended === undefined ? at === wait?.case : isInboxOf(ended, String(Chan));
    return Op === caseOps.send && isLost && requestNameIn(Chan) === undefined;
  });
  return Case < 0 ? undefined : { Case, Chan: String(cases[Case]?.Chan) };
}
