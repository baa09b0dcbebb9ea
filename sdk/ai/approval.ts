/**
 * Asks a person whether a tool call may run: a select between an inbox and a timer.
 */
import type { Json } from "../../protocol/answers.js";
import type { ProcessContext } from "../process/context.js";
import { isLimit } from "../values/duration.js";
import { isRecord } from "../values/options.js";
import { rememberAsked } from "./call-ids.js";
import { agentSteps, approvalInbox } from "./names.js";
import type { Call, Options } from "./types.js";
import { announce, shown } from "./ui.js";

export interface Verdict {
  readonly approved: boolean;
  readonly reason?: string;
}

const reasonLengthMax = 2000;

export async function askPerson(p: ProcessContext, call: Call, options: Options): Promise<Verdict> {
  const { approvalTimeout: timeout = "1 day" } = options;
  const { shownId, toolName, input, approval } = call;
  rememberAsked(p, call);
  const why = approval?.reason !== undefined && { reason: shown(approval.reason) };
  const request = { type: "tool-approval-request", approvalId: shownId, toolCallId: shownId, ...why } as const;
  await announce(p, options, [request], { name: agentSteps.ask + toolName, result: input });
  const said = p.inbox(approvalInbox + shownId);
  const got = await p.select({ said, ...(isLimit(timeout) && { late: p.after(timeout) }) }, { choice: "order" });
  const verdict = got?.tag === "said" ? verdictOf(got.value) : { approved: false, reason: "Nobody answered in time." };
  await announce(p, options, [{ type: "tool-approval-response", approvalId: shownId, ...verdict }]);
  return verdict;
}

/** Only a clear yes approves. */
function verdictOf(answer: Json): Verdict {
  const { approved, reason } = isRecord(answer) ? answer : { approved: answer, reason: undefined };
  if (typeof approved !== "boolean")
    return { approved: false, reason: "The answer was not true, false or { approved, reason }." };
  return { approved, ...(typeof reason === "string" && { reason: reason.slice(0, reasonLengthMax) }) };
}
