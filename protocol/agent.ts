/**
 * The names that an agent (sdk/ai/) leaves in a journal, and what a timeline reads from them.
 */
import type { PastEntry } from "./run.js";

/** Names of steps. Those with `~` only serve the agent itself. */
export const agentSteps = {
  model: "model",
  /** The name of the tool follows. */
  tool: "tool ",
  /** The name of the tool follows. The result has the ID and the input of the call that waits for its approval. */
  ask: "ask to run ",
  convert: "~toModelOutput",
  ui: "~ui",
  // These follow an error. With their own names, a retry of the run does not take them for the steps that come instead.
  reset: "~ui reset",
  error: "~ui error",
  abort: "~ui abort",
} as const;

/** Whether a step has only served an agent. A timeline leaves it out, unless it has failed. */
export function isAgentsOwn(entry: PastEntry): boolean {
  return "value" in entry && ownLabels.has(entry.is);
}

const ownLabels: ReadonlySet<string> = new Set(
  Object.values(agentSteps).flatMap((name) => (name.startsWith("~") ? `step ${name}` : [])),
);

/** The ID of the tool call follows. */
export const approvalInbox = "approve-";
