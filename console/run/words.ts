/** What records and their cases are called. */
import { inboxName, isInboxOf } from "../../protocol/names.js";
import type { RecordCaseOut, RecordOut } from "../../protocol/runs.js";
import { awaitedText } from "../../protocol/waiting.js";

export const nameOf = ({ Name, Kind }: Pick<RecordOut, "Name" | "Kind">) => Name || Kind;

/** The inboxes that these waits read. */
export const inboxesOf = (id: string, waits: readonly RecordOut[]) =>
  waits
    .flatMap(({ Status, Cases = [] }) => (Status === "waiting" ? Cases : []))
    .flatMap(({ Op, Chan, Inbox }) =>
      Op === "recv" && Chan && isInboxOf(id, Chan) ? (Inbox ?? inboxName(id, Chan, [])) : [],
    );

/** A case of a wait of the run `id`, as a noun. */
export function caseText(id: string, one: RecordCaseOut): string {
  const { Op, Chan, Inbox } = one;
  if (Op === "time") return "its timer";
  if (Op === "default") return "the default";
  if (Chan == null) return Chan === null ? "the nil channel" : "a hidden channel";
  return awaitedText(id, one, Inbox ? [Inbox] : []) ?? `${Op === "send" ? "a receiver on" : "a value from"} ${Chan}`;
}
