/**
 * Sets aside what the code no longer asks for, such as the steps of a `catch`. A worker has found these operations by a
 * replay, and has stored them as `followed`.
 *
 * Only a person knows whether such work has reversed earlier work. So a rewind that sets work aside is a risk.
 */
import { cancelChannel } from "../../../protocol/frozen/names.ts";
import { isPrivateTo } from "../../../protocol/names.ts";
import type { SetAsideOut } from "../../../protocol/http/runs.ts";
import { closedChannelOf } from "../../format/format.ts";
import { labelOf, parseLabel } from "../../format/operation.ts";
import type { Rollback } from "../../format/repairs/rollback.ts";
import type { JournalEntry } from "../../format/run.ts";
import { withFailedIterations } from "./values.ts";

/** Moves the entries and the loops of these operations to the part that the rewind removes. */
export function settingAside(
  rollback: Rollback,
  ops: readonly string[] = [],
): Rollback & { readonly aside: ReadonlySet<string> } {
  const aside = new Set(ops);
  const stays = ({ op }: Pick<JournalEntry, "op">) => !aside.has(op);
  const { journal, loops, at, awaited, calls, unkept } = rollback;
  const removed = [...rollback.removed, ...journal.filter((entry) => !stays(entry))];
  const dropped = withFailedIterations(removed.filter((entry) => !stays(entry)));
  const children = new Set(dropped.map(({ child }) => child));
  const stillRead = new Set(removed.filter(stays).map(closedChannelOf));
  const unread = new Set(dropped.map(closedChannelOf).filter((chan) => !stillRead.has(chan)));
  return {
    journal: journal.filter(stays),
    loops: Object.fromEntries(Object.entries(loops).filter(([op]) => !aside.has(op))),
    at: journal.slice(0, at).filter(stays).length,
    removed,
    awaited: awaited.filter((chan) => !unread.has(chan)),
    calls: calls.filter((id) => !children.has(id)),
    unkept: unkept.filter(stays),
    aside,
  };
}

/**
 * The closes among these entries that others can have seen, such as the cancellation of a booking. A reply does not
 * count, and nor does the cancellation with which a call ends when it takes too long.
 * @param journal has the starts of the calls
 */
export function publicCloses(
  id: string,
  entries: readonly JournalEntry[],
  journal: readonly JournalEntry[],
): JournalEntry[] {
  const closes = entries.filter(({ is, answer }) => {
    const operation = parseLabel(is);
    return operation?.kind === "close" && answer === undefined && !isPrivateTo(id, operation.chan);
  });
  const children = new Map(journal.map(({ op, child }) => [op, child]));
  const endsCall = ({ op, is }: JournalEntry) => {
    const child = children.get(op.replace(/\.\d+$/, ""));
    return child !== undefined && is === labelOf({ kind: "close", chan: cancelChannel(child) });
  };
  return closes.filter((entry) => !endsCall(entry));
}

/** A message names at most this many pieces of work, and counts the rest. */
const namedMax = 10;

/** `"refund" (3), "mail" (4)`. Each name comes once, with its first operation. */
export function workText(work: readonly SetAsideOut[]): string {
  const named = [...Map.groupBy(work, ({ Name, Kind }) => Name ?? Kind)];
  const texts = named.slice(0, namedMax).map(([name, [first, ...others]]) => {
    return `${JSON.stringify(name)} (${first?.Op}${others.length > 0 ? ` and ${others.length} more` : ""})`;
  });
  return [...texts, ...(named.length > namedMax ? [`${named.length - namedMax} other names`] : [])].join(", ");
}
