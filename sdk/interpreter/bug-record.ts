/**
 * The record of the operations that code has asked for while its bug was passing through a `catch` or a `finally`.
 *
 * Corrected code cannot tell where the bug was. A new step in a `try` looks exactly like the step that the bug has
 * prevented. So the worker that meets the bug makes this record, and a resume drops only a way out that begins in it.
 * workflow/tracing.ts makes it for TypeScript, and a worker in another language reports it with its bug.
 */
import { labelOf } from "../../runs/format/operation.js";
import { withEnded, withGiven } from "./refusals.js";
import { moveOf } from "./since.js";
import type { Origin, Run } from "./run.js";

/** The most operations in the record. A run with more stays paused if its resume needs the others. */
const opsMax = 5000;

/**
 * @param ops the operations that have certainly followed the bug, in their order. Undefined if the worker cannot tell
 * @param uncertain further operations that may have followed it
 * @param defers whether the code has called `p.defer` after one of `ops`
 */
export function noteWayOut(
  run: Run,
  ops: readonly string[] | undefined,
  { uncertain = [], defers = false }: { readonly uncertain?: readonly string[]; readonly defers?: boolean } = {},
): void {
  const starts = new Map<string, string>();
  for (const op of ops?.slice(0, opsMax) ?? []) if (!starts.has(prefixOf(op))) starts.set(prefixOf(op), op);
  run.code.bugRecord = {
    wayOut: ops && [...ops, ...uncertain].slice(0, opsMax),
    wayOutStarts: starts.size > 0 ? [...starts.values()] : undefined,
    wayOutDefers: defers || undefined,
  };
}

/** What the names of all operations in the scope of this one begin with. */
export function prefixOf(op: string): string {
  return op.slice(0, op.lastIndexOf(".") + 1);
}

/** Whether `op` is the operation `outer`, or one inside it. */
export function isWithin(op: string, outer: string): boolean {
  return op === outer || op.startsWith(`${outer}.`) || op.startsWith(`${outer}@`);
}

/** The first work of each recorded way out, as far as the run still has it, in the order of the journal. */
export function firstWorkAfterBug({
  data,
  registered,
}: Pick<Origin, "data" | "registered">): { readonly op: string; readonly is: string }[] {
  if (!data.threw || data.wayOutStarts === undefined) return [];
  const loops = Object.keys(data.loops ?? {}).map((op) => ({ op, is: labelOf({ kind: "loop" }) }));
  const work = [...data.journal, ...(data.ended ?? []), ...[...registered].map(([op, is]) => ({ op, is })), ...loops];
  // A loop comes before its entries, because its finished iterations have none.
  const firstOf = (start: string) => {
    const first = work.find(({ op }) => isWithin(op, start));
    return loops.find(({ op }) => isWithin(op, start) && first && isWithin(first.op, op)) ?? first;
  };
  const firsts = new Set(data.wayOutStarts.map(firstOf));
  return work.filter((one) => firsts.has(one));
}

/** The origin for a replay in which the code gets exactly the entries that have led to its bug. */
export function originOfBug(
  run: Run,
): Pick<Origin, "data" | "vars" | "registered"> & Partial<Omit<Origin, "workflow">> {
  const { data, added } = withGiven(run, withEnded(run));
  return {
    ...run.stored,
    data: { ...data, journal: [...data.journal, ...added], partial: { selects: [] } },
    migrating: undefined,
    move: moveOf(run),
    mayHaveBegun: undefined,
  };
}

/**
 * What helps if corrected code does not fit the journal at `op`. Undefined if the run has met no bug, or if it owes a
 * compensation, because a reset is then refused.
 */
export function adviceAfterBug(origin: Origin, op: string): string | undefined {
  if (!origin.data.threw || origin.data.retried?.isOwed || origin.migrating) return undefined;
  const from = firstWorkAfterBug(origin)[0]?.op ?? op;
  const reset = `reset the run to "${from}", which repeats the work from that operation on`;
  return `If you have only corrected its bug, ${reset}. Other changes need a new version`;
}
