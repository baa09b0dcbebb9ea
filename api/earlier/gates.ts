/**
 * Shows workers of 0.2.0 and 0.3.0 the gates that they have asked for, although the engine has made takes of their
 * sends (select/earlier/gates/translation.ts).
 */
import type { Select } from "../../select/types.js";

/** Stands for the data of a send that must show no `Data` at all. */
export const noTicket = new Uint8Array();

/**
 * Shows a take that stands for a send to a gate as that send, once it has its result. A worker of 0.3.0 reads the reply
 * of the gate from the result's `Data`, if the send shows no ticket.
 */
export function asAsked(select: Select): Select {
  const { cases, result } = select;
  const earlier = result?.op === "take" && cases[0]?.op === "take" ? cases[0].earlier : undefined;
  if (!result || !earlier) return select;
  const { chan, ticket } = earlier;
  return {
    ...select,
    cases: [{ op: "send", chan, data: ticket ?? noTicket }],
    result: { ...result, op: "send", chan },
  };
}
