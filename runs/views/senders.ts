/** Names the sender in a record of a timeline, so that a name which no node has verified never looks verified. */
import type { RecordOut } from "../../protocol/http/runs.ts";

/** Only the ID of a run has a slash. Any other `From` without `By` is what its sender has claimed. */
export function senderText({ By, From }: Pick<RecordOut, "By" | "From">): string | undefined {
  if (From === undefined) return undefined;
  if (By !== undefined) return `by ${By}`;
  return /^\S+\/\S+$/.test(From) ? `from ${From}` : `from ${JSON.stringify(From)}, not verified`;
}
