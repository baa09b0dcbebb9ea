/**
 * What clients and workers up to 0.3.0 have left in the state of a run, outside of its data.
 */
import type { StateOut } from "../../protocol/http/responses.ts";

/**
 * Below cluster version 3, a retry or a restart took several requests. Its first one set a timer, which gives the ended
 * run to a worker if the client dies. The result channel may then be open.
 */
export function hasUnfinishedRepair({ Selects }: StateOut): boolean {
  return Selects.some(({ ID }) => ID.startsWith("repair"));
}

/** Up to 0.2.0, the reason for a pause had no code. These patterns match the beginnings of those reasons. */
export const reasonsWithoutCode = {
  code_changed: String.raw`process .+, operation \S+: the journal has `,
  too_large: "process .+ cannot be put back: ",
} as const;
