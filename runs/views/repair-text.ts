/**
 * What a repair does to children and to received values, in the sentences that the command and the console show.
 */
import { countText } from "./phrase.ts";
import { unreadOp, type DroppedOut, type RetryOut, type TotalOut } from "../../protocol/http/runs.ts";

export function owedSentences({ Owed = [] }: RetryOut): string[] {
  return Owed.map(
    (id) =>
      `${id} has not finished its compensations. The retry only finishes them, and the run ends with its first error.`,
  );
}

export const setAsideSentence =
  "The code no longer asks for these. Their effects stay, and their keys are never used again:";
export const unlistedSentence = "Only the first 1,000 are listed. This is all the work:";
export const incompleteSentence = "The lists may lack something.";

export function keysText({ Kind, Keys }: Pick<TotalOut, "Kind" | "Keys">): string {
  return Keys === "spent" ? "set aside" : `${Keys} idempotency ${Kind === "step" ? "key" : "keys"}`;
}

export function effectSentences({
  DryRun,
  Cancelled = [],
  Deleted = [],
  Signals = 0,
  Dropped = [],
}: RetryOut): string[] {
  const will = DryRun ? "would" : "will";
  const sentences: string[] = [];
  if (Cancelled.length > 0) sentences.push(`These children ${will} be cancelled: ${Cancelled.join(", ")}.`);
  if (Deleted.length > 0)
    sentences.push(`These children ${will} be deleted, so that the code can start them again: ${Deleted.join(", ")}.`);
  if (Signals > 0) sentences.push(`The run ${will} get ${countText(Signals, "signal")} again.`);
  return [...sentences, ...Dropped.map((dropped) => droppedSentence(dropped, will))];
}

function droppedSentence({ ID, Op, Kind, Name }: DroppedOut, will: string): string {
  const named = Name === undefined ? "" : ` ${Name}`;
  const where = Op === unreadOp ? `that ${ID} has not read` : `that ${ID} has received at ${Op}`;
  switch (Kind) {
    case "signal":
      return `The signal${named} ${where} ${will} be dropped.`;
    case "request":
      return `The request${named} ${where} ${will} be dropped. A caller that still waits gets the error unanswered.`;
    case "promise":
      return `The value of the promise${named} ${where} ${will} be dropped. The code waits for a new value.`;
    case "value":
      return `The value from the channel${named} ${where} ${will} be dropped.`;
  }
}
