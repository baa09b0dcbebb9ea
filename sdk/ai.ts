/**
 * `slct/ai`: durable agents on the AI SDK. It needs the package `ai`.
 */
export { runAgent } from "./ai/agent/agent.js";
export { activityTool } from "./ai/tools/kinds.js";
export type { ActivityToolOptions } from "./ai/tools/kinds.js";
export { stepOf } from "./ai/tools/tools.js";
export type { AgentOptions, AgentResult, AgentUsage, ModelSettings, OpenToolCall } from "./ai/agent/options.js";
export { chatHandler } from "./ai/chat/responses.js";
export type { ChatHandlerOptions } from "./ai/chat/error-texts.js";
export type { TurnOptions } from "./ai/chat/turns.js";
