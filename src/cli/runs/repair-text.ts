/**
 * What a repair does or would do: what runs again, and with which idempotency keys.
 */
import { countText } from "../../../protocol/phrase.js";
import type { AgainOut, RetryOut } from "../../../protocol/runs.js";
import { aligned, visible } from "../text.js";

type Line = string | false;

const mayRunAgain = "These ended after the failure. They run again only if the failure caused them:";
const isCut = "The list is cut: more runs again.";

export function retryText({ ID, Again, MaybeAgain, Owed = [], Warnings = [], Complete }: RetryOut): string {
  const rows = rowsOf([...Again, ...MaybeAgain]);
  const lines = [
    ...Owed.map(
      (id) => `A compensation of ${id} has failed. The retry only finishes it, and the run ends with its first error.`,
    ),
    Again.length > 0
      ? `A retry of ${ID} runs these again:`
      : Owed.length + Warnings.length === 0 &&
        `A retry of ${ID} repeats no step. Its code gets the same results; --from STEP repeats steps.`,
    ...rows.slice(0, Again.length),
    MaybeAgain.length > 0 && mayRunAgain,
    ...rows.slice(Again.length),
    !Complete && isCut,
    ...Warnings,
  ];
  return textOf(lines);
}

export function settleText(done: RetryOut): string {
  const { ID, DryRun, Settled } = done;
  // The response to a repetition does not name the step.
  const step = Settled ? `The ${Settled.Status} ${Settled.Kind} ${Settled.Name ?? Settled.Op}` : "The step";
  return textOf([`${step} of ${ID} ${DryRun ? "would be" : "is"} settled.`, ...effectLines(done)]);
}

export function resetText(done: RetryOut, to: { from: string | undefined; version: string | undefined }): string {
  const target = `${to.from ?? "start"}${to.version === undefined ? "" : `, in version ${to.version}`}`;
  return textOf([`${done.ID} ${done.DryRun ? "would be" : "is"} reset to ${target}.`, ...effectLines(done)]);
}

function effectLines({
  DryRun,
  Again,
  MaybeAgain,
  Complete,
  Cancelled = [],
  Signals = 0,
  Warnings = [],
}: RetryOut): Line[] {
  const will = DryRun ? "would" : "will";
  return [
    Again.length > 0 && `These ${will} run again:`,
    ...rowsOf(Again),
    MaybeAgain.length > 0 && mayRunAgain,
    ...rowsOf(MaybeAgain),
    !Complete && isCut,
    Cancelled.length > 0 && `These children ${will} be cancelled: ${Cancelled.join(", ")}`,
    Signals > 0 && `The run ${will} get ${countText(Signals, "signal")} again.`,
    ...Warnings,
  ];
}

function rowsOf(repeated: readonly AgainOut[]): string[] {
  const rowOf = (one: AgainOut): string[] => [
    ...["", one.ID, one.Op, one.Child === undefined ? one.Kind : "child", one.Name ?? "", one.Status],
    `${one.Keys} idempotency ${one.Kind === "step" ? "key" : "keys"}`,
  ];
  return aligned(repeated.map(rowOf));
}

function textOf(lines: readonly Line[]): string {
  return lines.map((line) => (line ? `${visible(line)}\n` : "")).join("");
}
