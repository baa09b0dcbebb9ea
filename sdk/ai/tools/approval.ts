/**
 * Asks a person whether a tool call may run: a select between an inbox and a timer.
 */
import type { UIMessageChunk } from "ai";
import type { Json } from "../../../protocol/http/responses.ts";
import type { RunContext, StepContext } from "../../workflow/context.ts";
import type { OwnContext } from "../../workflow/replay/instance.ts";
import { isRecord } from "../../values/options.ts";
import { withSuffix } from "./call-ids.ts";
import { agentSteps, approvalInbox } from "../agent/names.ts";
import type { Asked } from "./execution.ts";
import { plain } from "../agent/plain.ts";
import type { Slots } from "./slots.ts";
import type { Call, Plan } from "../agent/types.ts";
import { announce, hidden, shown } from "../agent/ui.ts";

export interface Verdict {
  readonly approved: boolean;
  readonly reason?: string;
  /** Who has decided, if a node has verified that. */
  readonly by?: string;
}

const reasonLengthMax = 2000;
/**
 * Each extension of the wait adds an entry to the journal. So the extensions grow, by this part of the time that has
 * passed.
 */
const extensionPart = 1 / 8;
const extendedMsMin = 1000;

/** What the calls of one answer share. */
export interface Siblings {
  readonly plan: Plan;
  readonly slots: Slots;
}

/** A request for approval, as it was last made. */
interface Question extends Pick<Plan, "repair"> {
  readonly id: string;
}

export function repairOf(p: RunContext): Pick<Plan, "repair"> {
  const { retried } = (p as OwnContext).instance.run.data;
  return retried ? { repair: retried.round } : {};
}

export async function askPerson(p: RunContext, asked: Asked, siblings: Siblings): Promise<Verdict> {
  const { call, round } = asked;
  const { approvalId: id = call.shownId } = call;
  await announce(p, round.options, [requestOf(call, id)], {
    name: agentSteps.ask + call.toolName,
    result: call.input,
  });
  let question: Question = { ...siblings.plan, id };
  while (mustAskAgain(p as OwnContext, question)) question = await askAgain(p as OwnContext, asked);
  const verdict = await awaitVerdict(p, question.id, asked, siblings);
  await announce(p, round.options, [{ type: "tool-approval-response", approvalId: question.id, ...verdict }]);
  return verdict;
}

function requestOf({ shownId, approval }: Call, approvalId: string): UIMessageChunk {
  const why = approval?.reason !== undefined && { reason: shown(approval.reason) };
  return { type: "tool-approval-request", approvalId, toolCallId: shownId, ...why };
}

/**
 * A repair can remove a decision and keep its question. The old decision may still be in its inbox, or come once more,
 * so the agent must ask again under a new ID.
 */
function mustAskAgain(p: OwnContext, { repair }: Question): boolean {
  const recorded = p.recorded();
  return recorded.hasNext() ? recorded.nextStep() === agentSteps.askAgain : repair !== repairOf(p).repair;
}

function askAgain(p: OwnContext, { call, round }: Asked): PromiseLike<Question> {
  const ask = ({ publish }: StepContext): Question => {
    const id = withSuffix(call.shownId);
    if (!round.options.silent) void publish("ui", plain(requestOf(call, id)), { withResult: true });
    return { id, ...repairOf(p) };
  };
  return p.step(agentSteps.askAgain, ask, { notes: hidden });
}

/**
 * `addToolApprovalResponse` holds a decision back while another call executes. So the wait is extended while a call
 * executes. The agent could not continue meanwhile in any case.
 */
async function awaitVerdict(p: RunContext, id: string, { answer }: Asked, { plan, slots }: Siblings): Promise<Verdict> {
  const { timeoutMs } = plan;
  for (let waitedMs = 0; ;) {
    const ms = timeoutMs === undefined ? undefined : Math.max(timeoutMs, Math.ceil(waitedMs * extensionPart));
    const cases = {
      said: p.inbox(approvalInbox + id),
      ...(ms !== undefined && { late: p.after(`${ms}ms`) }),
    };
    const got = await p.select(cases, { choice: "order" });
    if (got?.tag === "said") return { ...verdictOf(got.value), ...(got.by !== null && { by: got.by }) };
    if (!slots.isInUse || answer.plan === undefined) return { approved: false, reason: "Nobody answered in time." };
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
