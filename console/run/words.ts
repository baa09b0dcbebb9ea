/** What records and their cases are called. */
import { inboxPrefix, isInboxOf, isPromiseOf, ownerOf, resultChannel } from "../../protocol/names.js";
import type { RecordCaseOut, RecordOut } from "../../protocol/runs.js";

export const nameOf = ({ Name, Kind }: Pick<RecordOut, "Name" | "Kind">) => Name || Kind;

/** The inboxes that these waits read. */
export const inboxesOf = (id: string, waits: readonly RecordOut[]) =>
  waits
    .flatMap(({ Status, Cases = [] }) => (Status === "waiting" ? Cases : []))
    .flatMap(({ Op, Chan }) =>
      Op === "recv" && Chan && isInboxOf(id, Chan) ? Chan.slice(inboxPrefix(id).length) : [],
    );

/** The run whose result this channel carries. */
function awaitedRun(chan: string): string | undefined {
  const owner = ownerOf(chan);
  return owner !== undefined && chan === resultChannel(owner) ? owner : undefined;
}

/** A case of a wait of the run `id`, as a noun. */
export function caseText(id: string, { Op, Chan }: RecordCaseOut): string {
  if (Op === "time") return "its timer";
  if (Op === "default") return "the default";
  if (Chan == null) return Chan === null ? "the nil channel" : "a hidden channel";
  if (Op === "send") return `a receiver on ${Chan}`;
  if (isInboxOf(id, Chan)) return `the message ${Chan.slice(inboxPrefix(id).length)}`;
  if (isPromiseOf(id, Chan)) return "a promise";
  return awaitedRun(Chan) ? `the result of ${awaitedRun(Chan)}` : `a value from ${Chan}`;
}
