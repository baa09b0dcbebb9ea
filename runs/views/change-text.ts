/**
 * The outcomes of changes, in the sentences that the command and the console show.
 */
import type { RecordOut, RetryOut } from "../../protocol/http/runs.ts";

export function settledSentence({ ID, DryRun, Settled }: RetryOut): string {
  // The response to a repetition does not name the step.
  const step = Settled ? `The ${Settled.Status} ${Settled.Kind} ${Settled.Name ?? Settled.Op}` : "The step";
  return `${step} of ${ID} ${DryRun ? "would be" : "is"} settled.`;
}

export function resetSentence(
  { ID, DryRun }: RetryOut,
  to: { from?: string | undefined; version?: string | undefined },
) {
  const target = `${to.from ?? "start"}${to.version === undefined ? "" : `, in version ${to.version}`}`;
  return `${ID} ${DryRun ? "would be" : "is"} reset to ${target}.`;
}

export function skippedText(schedule: string, overlap = "skip"): string {
  return `${schedule} has skipped this run, because an earlier one has not ended (overlap: ${overlap})`;
}

/** What a termination of an open run would cut short. @param records the end of its timeline */
export function interruptionSentence(id: string, records: readonly RecordOut[]): string | undefined {
  if (!records.some(({ Kind }) => Kind === "undo")) return undefined;
  return `${id} has begun to compensate its work. A termination stops that, and leaves the rest as it is.`;
}
