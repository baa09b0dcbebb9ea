/**
 * The support agent. Each turn of a chat is one run of this workflow.
 */
import type { LanguageModel, ToolSet, UIMessage } from "ai";
import { runAgent } from "slct/ai";
import { workflow } from "slct/sdk";

export const supportAgent = (model: Exclude<LanguageModel, string>, tools: ToolSet) =>
  workflow("support", { version: 1 }, async (p, messages: UIMessage[]) => {
    const { text } = await runAgent(p, {
      model,
      instructions: "You help the customers of a shop. Look an order up before you refund it. Be brief.",
      messages,
      tools,
      toolApproval: { refund: "user-approval" },
      approvalTimeout: "1 day",
    });
    return text;
  });
