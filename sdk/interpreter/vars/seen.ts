/**
 * Lets the code next to a loop see in a replay what it saw of that loop's variables, although the iterations of that time
 * have left the journal.
 *
 * While a loop runs, each entry of other code notes the variables with which its turn began. It has only the difference
 * from the last such entry of its iteration, or of the code outside of loops. A replay takes from it only the parts that
 * those loops change, so changed code keeps its own values in all others.
 */
import { present } from "../../../protocol/frozen/present.ts";
import type { JournalEntry, SeenVars } from "../../../runs/format/run.ts";
import type { Run } from "../run.ts";
import { ensureLoops } from "../loops/records.ts";
import { changesOf, memberOf, namesIn, withChanges, type Members } from "./changes.ts";
import { lastCopyOf } from "./watch.ts";

/** An entry leaves out a variable whose difference would bring its note above this many characters of JSON. */
const noteLengthMax = 2048;

/**
 * The field `seenVars` for a new entry. Call it when the copy of the variables is that with which the code continues.
 */
export function seenVarsOf(run: Run, op: string): { seenVars?: SeenVars } {
  const watch = ensureLoops(run).vars;
  const loopsAround = op.split("@").length - 1;
  // Hosted code cannot read its variables.
  if (run.isReplay || run.origin.workflow.isHosted || watch.before.size <= loopsAround) return {};
  const seenVars = differenceOf(lastSeen(run, op), lastCopyOf(run));
  passSeenVars(run, { op, seenVars });
  return { seenVars };
}

function differenceOf(before: Members, after: Members): SeenVars {
  const all = namesIn(before, after).map((name) => {
    const changes = changesOf(memberOf(before, name), memberOf(after, name), [name]);
    return { name, changes, length: changes.length > 0 ? JSON.stringify(changes).length : 0 };
  });
  let length = 0;
  const fitting = new Set(
    all.toSorted((a, b) => a.length - b.length).filter((one) => (length += one.length) <= noteLengthMax),
  );
  const changes = all.flatMap((one) => (fitting.has(one) ? one.changes : []));
  const omitted = all.flatMap((one) => (fitting.has(one) ? [] : one.name));
  return present({
    changes: changes.length > 0 ? changes : undefined,
    omitted: omitted.length > 0 ? omitted : undefined,
  });
}

/**
 * The variables with which the turn of this entry began. Call it once for each entry with `seenVars`, in the order of
 * the journal.
 */
export function passSeenVars(run: Run, { op, seenVars }: Pick<JournalEntry, "op" | "seenVars">): Members {
  const watch = ensureLoops(run).vars;
  const seen = withChanges(lastSeen(run, op), seenVars?.changes ?? []);
  watch.seen.set(iterationOf(op), seen);
  watch.isRead = true;
  return seen;
}

function lastSeen({ loops }: Run, op: string): Members {
  const atStart = loops?.frames.get(op.slice(0, Math.max(0, op.lastIndexOf("@"))))?.vars;
  return loops?.vars.seen.get(iterationOf(op)) ?? atStart ?? {};
}

/** The start of the names of all operations in the innermost iteration around `op`. It is empty outside of loops. */
function iterationOf(op: string): string {
  return /^.*@\d+\./.exec(op)?.[0] ?? "";
}
