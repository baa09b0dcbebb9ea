/**
 * Passes the decisions of a page to the run of a turn. They count only for the calls that its answer has asked about.
 */
import { ignoring } from "../../values/errors.ts";
import { inboxOf, publishedSoFar } from "./answer.ts";
import { Refusal } from "./asks.ts";
import { Chunks, type Turn } from "./chunks.ts";
import { fingerprintOfCall, type Decision } from "./posts.ts";
import type { Asking } from "./progress.ts";
import type { Reader } from "./stored-calls.ts";

interface Question extends Asking {
  /** The fingerprint of the call's tool and input. */
  readonly call: string | undefined;
  /** This ID differs if a repair asks about the same call again. */
  readonly requestId: string;
  /** The offset in the answer at which a page continues to read. */
  from: number;
  hasHeldAnswer: boolean;
  isOpen: boolean;
}

/** @returns the offset in the answer at which the page continues to read */
export async function decide(reader: Reader, turn: Turn, decisions: readonly Decision[]): Promise<number> {
  const { client, signal } = reader;
  const questions = await questionsOf(reader, turn);
  const decided = decisions.flatMap((decision) => {
    const question = questions.get(decision.id) ?? questions.get(decision.id + turn.approvalSuffix);
    return question ? { question, decision } : [];
  });
  if (decided.length === 0) throw new Refusal(404, "This answer has not asked for such an approval.");
  if (decided.some(({ question, decision: { call } }) => call !== undefined && call !== question.call))
    throw new Refusal(409, "This page shows another call than the one that waits for a decision. Load it again.");
  for (const { question, decision } of decided.filter(({ question }) => question.isOpen)) {
    const { approved, reason } = decision;
    const said = { approved, ...(reason !== undefined && { reason }) };
    // Of two decisions about one question, only the first is stored.
    const { requestId } = question;
    await client.run(turn.runId).tell(inboxOf(question, turn), said, { requestId, signal }).catch(ignoring("ended"));
  }
  return Math.max(...decided.map(({ question }) => question.from));
}

/**
 * The questions of a turn, by the ID that a page has. A page has read the answer as far as it came without the
 * decision.
 */
async function questionsOf({ client, signal }: Reader, turn: Turn): Promise<Map<string, Question>> {
  const chunks = new Chunks(turn);
  const questions = new Map<string, Question>();
  const calls = new Map<string, string>();
  let from = 1;
  for (const { value, run, offset } of await publishedSoFar(client, turn, signal)) {
    const chunk = chunks.next(value);
    if (chunk === undefined) continue;
    from += 1;
    if (chunk.type === "tool-input-available") calls.set(chunk.toolCallId, fingerprintOfCall(chunk));
    if (chunk.type === "tool-approval-request") {
      const { approvalId, toolCallId } = chunk;
      const asked = { approvalId, toolCallId, call: calls.get(toolCallId), requestId: `decision-${run}-${offset}` };
      for (const [id, earlier] of questions) if (earlier.toolCallId === toolCallId) questions.delete(id);
      questions.set(approvalId, { ...asked, from, hasHeldAnswer: false, isOpen: true });
    }
    const answered = chunk.type === "tool-approval-response" && questions.get(chunk.approvalId);
    if (answered) answered.isOpen = false;
    for (const blocker of chunks.blockers.flatMap(({ approvalId }) => questions.get(approvalId) ?? []))
      if (!blocker.hasHeldAnswer) Object.assign(blocker, { from, hasHeldAnswer: true });
  }
  return questions;
}
