/**
 * `slct/ai/chat`: the browser's side of an agent.
 */
export {};
