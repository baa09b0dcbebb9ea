/**
 * The names of the steps and inboxes of an agent. Runs that are under way replay them, so they must not change.
 *
 * `slct run why` uses this file too, so it must not import the optional package `ai`.
 */
import { questionStep } from "../../../protocol/names.ts";
import type { RecordOut } from "../../../protocol/http/runs.ts";

/** The names of the steps. Those with `~` only serve the agent itself. */
export const agentSteps = {
  model: "model",
  /** The name of the tool follows. */
  tool: "tool ",
  /** The name of the tool follows. The result is the input of the call that waits for its approval. */
  ask: questionStep,
  /**
   * This step follows a repair that has kept a request for approval and not its decision. The result has the new ID.
   */
  askAgain: "~ask again",
  convert: "~toModelOutput",
  ui: "~ui",
  // These steps follow an error. They have their own names, so that a retry of the run does not mistake them for the
  // steps that come instead.
  reset: "~ui reset",
  error: "~ui error",
  abort: "~ui abort",
} as const;

/**
 * The type of the chunks into which a chunk is split that is too long for a value of a stream. Each is transient, and has
 * `data: { text, isLast }`. Their texts together are the JSON of that chunk.
 */
export const pieceType = "data-slct-piece";

/** The type of the part that says what the model has not got of the chat. It has `data: { messageIds, toolCallIds }`. */
export const leftOutType = "data-slct-left-out";

/**
 * The type of the transient chunk that names a call of a tool without `execute`, in an answer that asks for an approval.
 * Its `data` is a {@link WithoutCode}.
 */
export const withoutCodeType = "data-slct-without-code";

export interface WithoutCode {
  readonly toolCallId: string;
  /** This call needs an approval too. */
  readonly isAsked: boolean;
}

/** The code of the error of a tool's step that was cancelled before it called the tool. */
export const notBegunCode = "not_begun";

/** The beginning of the name of an inbox for a decision. The ID of the tool call follows. */
export const approvalInbox = "approve-";

/** The tool call for which the wait `op` expects an approval. The first step of its branch has asked for it. */
export function askedCall(records: readonly RecordOut[], op: string): { tool: string; input: string } | undefined {
  const before = op.replace(/\d+$/, "1");
  const { Name, Output, Cut } = records.find(({ Op }) => Op === before) ?? {};
  if (!Name?.startsWith(agentSteps.ask)) return undefined;
  const input = Cut !== undefined && typeof Output === "string" ? Output : JSON.stringify(Output ?? null);
  return { tool: Name.slice(agentSteps.ask.length), input };
}
