/**
 * Asks a person whether a tool call may run: a select between an inbox and a timer.
 */
import type { Json } from "../../protocol/answers.js";
import type { ProcessContext } from "../process/context.js";
import type { OwnContext } from "../process/instance.js";
import { isRecord } from "../values/options.js";
import { rememberAsked } from "./call-ids.js";
import { agentSteps, approvalInbox } from "./names.js";
import type { Asked } from "./execution.js";
import type { Slots } from "./slots.js";
import type { Plan } from "./types.js";
import { announce, shown } from "./ui.js";

export interface Verdict {
  readonly approved: boolean;
  readonly reason?: string;
}

const reasonLengthMax = 2000;
/** Each extension adds an entry to the journal, so they grow with the time that has passed. */
const extensionPart = 1 / 8;
const extendedMsMin = 1000;

/** What the calls of one answer share. */
export interface Siblings {
  readonly plan: Plan;
  readonly slots: Slots;
}

export async function askPerson(p: ProcessContext, asked: Asked, siblings: Siblings): Promise<Verdict> {
  const { call, round } = asked;
  const { shownId, toolName, input, approval } = call;
  rememberAsked(p, call);
  const why = approval?.reason !== undefined && { reason: shown(approval.reason) };
  const request = { type: "tool-approval-request", approvalId: shownId, toolCallId: shownId, ...why } as const;
  await announce(p, round.options, [request], { name: agentSteps.ask + toolName, result: input });
  const verdict = await awaitVerdict(p, asked, siblings);
  await announce(p, round.options, [{ type: "tool-approval-response", approvalId: shownId, ...verdict }]);
  return verdict;
}

/**
 * `addToolApprovalResponse` holds a decision back while another call executes. So the person then gets the time again. The
 * agent could not continue meanwhile in any case.
 */
async function awaitVerdict(p: ProcessContext, { answer, call }: Asked, { plan, slots }: Siblings): Promise<Verdict> {
  const { timeoutMs } = plan;
  for (let waitedMs = 0; ;) {
    const ms = timeoutMs === undefined ? undefined : Math.max(timeoutMs, Math.ceil(waitedMs * extensionPart));
    const cases = {
      said: p.inbox(approvalInbox + call.shownId),
      ...(ms !== undefined && { late: p.after(`${ms}ms`) }),
    };
    const got = await p.select(cases, { choice: "order" });
    if (got?.tag === "said") return verdictOf(got.value);
    if (!slots.isInUse || answer.plan === undefined) return { approved: false, reason: "Nobody answered in time." };
    (p as OwnContext).instance.excludeOlderWorkers();
    waitedMs += Math.max(ms ?? 0, extendedMsMin);
  }
}

/** Only a clear yes approves. */
function verdictOf(answer: Json): Verdict {
  const { approved, reason } = isRecord(answer) ? answer : { approved: answer, reason: undefined };
  if (typeof approved !== "boolean")
    return { approved: false, reason: "The answer was not true, false or { approved, reason }." };
  return { approved, ...(typeof reason === "string" && { reason: reason.slice(0, reasonLengthMax) }) };
}
