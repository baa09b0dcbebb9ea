/**
 * `slct/ai`: durable agents on the AI SDK. It needs the package `ai`.
 */
export { runAgent } from "./ai/agent/agent.ts";
export { activityTool } from "./ai/tools/kinds.ts";
export type { ActivityToolOptions } from "./ai/tools/kinds.ts";
export { stepOf } from "./ai/tools/tools.ts";
export type { AgentOptions, AgentResult, AgentUsage, ModelSettings, OpenToolCall } from "./ai/agent/options.ts";
export { chatHandler } from "./ai/chat/responses.ts";
export type { ChatHandlerOptions } from "./ai/chat/error-texts.ts";
export type { TurnOptions } from "./ai/chat/turns.ts";
