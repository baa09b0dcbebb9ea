/**
 * Tells the callers of the requests that a retry or a reset removes from the journal. The run never takes those again.
 */
import { rejection, replyKeyIn } from "../protocol/ask.js";
import { isOperation, readAs } from "../protocol/format.js";
import { answerChannel, ownChannels } from "../protocol/names.js";
import type { CloseItem, PatchBody } from "../protocol/requests.js";
import { signalIn } from "../protocol/reset.js";
import type { RetryPlan } from "../protocol/retry.js";
import type { Seen } from "../protocol/summary.js";
import { originals } from "./outline.js";
import type { Service } from "./service.js";

/** The service closes 1,024 channels in one request. One has the record of the repair. */
export const closedMax = 1023;

/**
 * The channels that the change closes and owns. Only the last requests can still have a caller, and an answer that was given stays.
 * @param others what the change closes too
 */
export async function closings(
  service: Service,
  seen: Seen,
  plan: RetryPlan,
  others: readonly CloseItem[],
): Promise<PatchBody> {
  const own = ownChannels(seen.state.ID);
  const answers = await droppedAnswers(service, seen, plan);
  const room = closedMax - Math.max(others.length, own.length);
  // A channel that loses its last owner goes after the retention time.
  const Disown = answers.slice(Math.max(0, answers.length - room));
  const change = plan.step === undefined ? "retried" : "reset";
  const Value = rejection("unanswered", `The run was ${change} before it answered the request.`);
  const Close = [...others, ...Disown.map((Chan) => ({ Chan, Value, IfOpen: true }))];
  return { Own: [...own, ...Disown], ...(Close.length > 0 && { Close }), ...(Disown.length > 0 && { Disown }) };
}

async function droppedAnswers(service: Service, { state, ownId }: Seen, { rollback }: RetryPlan): Promise<string[]> {
  // An outline has each label at least once, so most long journals need no second read.
  const mayHaveRequests = [...rollback.journal, ...rollback.removed].some(
    (entry) => isOperation(entry.op) && readAs(entry, "wait"),
  );
  if (!mayHaveRequests || !(await service.has("atomicChanges"))) return [];
  const answers = new Set<string>();
  for await (const entry of originals(service, state, rollback.removed)) {
    const key = replyKeyIn(signalIn(entry, ownId)?.Data);
    if (key !== undefined) answers.add(answerChannel(state.ID, key));
  }
  return [...answers];
}
