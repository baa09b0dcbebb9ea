/**
 * `slct/ai`: durable agents on the AI SDK. It needs the package `ai`.
 */
export { runAgent } from "./ai/agent.js";
export { activityTool } from "./ai/tool-kinds.js";
export type { ActivityToolOptions } from "./ai/tool-kinds.js";
export { stepOf } from "./ai/tools.js";
export type { AgentOptions, AgentResult, AgentUsage, ModelSettings, OpenToolCall } from "./ai/options.js";
export { chatHandler } from "./ai/responses.js";
export type { ChatHandlerOptions } from "./ai/error-texts.js";
export type { TurnOptions } from "./ai/turns.js";
