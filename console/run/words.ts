/** What records and their cases are called. */
import { inboxPrefix, isInboxOf, isPromiseOf, resultOwner } from "../../protocol/names.js";
import type { RecordCaseOut, RecordOut } from "../../protocol/runs.js";

export const nameOf = ({ Name, Kind }: Pick<RecordOut, "Name" | "Kind">) => Name || Kind;

/** The inboxes that these waits read. */
export const inboxesOf = (id: string, waits: readonly RecordOut[]) =>
  waits
    .flatMap(({ Status, Cases = [] }) => (Status === "waiting" ? Cases : []))
    .flatMap(({ Op, Chan }) =>
      Op === "recv" && Chan && isInboxOf(id, Chan) ? Chan.slice(inboxPrefix(id).length) : [],
    );

/** A case of a wait of the run `id`, as a noun. */
export function caseText(id: string, { Op, Chan }: RecordCaseOut): string {
  if (Op === "time") return "its timer";
  if (Op === "default") return "the default";
  if (Chan == null) return Chan === null ? "the nil channel" : "a hidden channel";
  if (Op === "send") return `a receiver on ${Chan}`;
  if (isInboxOf(id, Chan)) return `the message ${Chan.slice(inboxPrefix(id).length)}`;
  if (isPromiseOf(id, Chan)) return "a promise";
  return resultOwner(Chan) ? `the result of ${resultOwner(Chan)}` : `a value from ${Chan}`;
}
