/**
 * `slct/ai/chat`: the browser's side of a durable chat. It needs nothing but `fetch`.
 */
export { DurableChatTransport } from "./chat/transport.js";
export type { DecidingChat, DurableChatTransportOptions } from "./chat/transport.js";
