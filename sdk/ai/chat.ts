/**
 * `slct/ai/chat`: the browser's side of a durable chat. It needs nothing but `fetch`.
 */
export { DurableChatTransport } from "./chat/transport.ts";
export type { DecidingChat, DurableChatTransportOptions } from "./chat/transport.ts";
