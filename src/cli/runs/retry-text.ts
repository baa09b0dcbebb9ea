/**
 * The answer of `slct run retry --dry-run`: what would run again, and with which idempotency keys.
 */
import type { AgainOut, RetryOut } from "../../../protocol/runs.js";
import { aligned, visible } from "../text.js";

export function retryText({ ID, Again, MaybeAgain, Owed = [], Complete }: RetryOut): string {
  const rowOf = (one: AgainOut) => [
    ...["", one.ID, one.Op, one.Child === undefined ? one.Kind : "child", one.Name ?? "", one.Status],
    `${one.Keys} idempotency ${one.Kind === "step" ? "key" : "keys"}`,
  ];
  const rows = aligned([...Again, ...MaybeAgain].map(rowOf));
  const lines = [
    ...Owed.map(
      (id) => `A compensation of ${id} has failed. The retry only finishes it, and the run ends with its first error.`,
    ),
    Again.length > 0
      ? `A retry of ${ID} runs these again:`
      : Owed.length === 0 &&
        `A retry of ${ID} repeats no step. Its code gets the same results; --from STEP repeats steps.`,
    ...rows.slice(0, Again.length),
    MaybeAgain.length > 0 && "These ended after the failure. They run again only if the failure caused them:",
    ...rows.slice(Again.length),
    !Complete && "The list is cut: more runs again.",
  ];
  return lines.map((line) => (line ? `${visible(line)}\n` : "")).join("");
}
