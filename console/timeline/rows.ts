/** Orders the records of a run as the rows of a waterfall: branches, iterations and unfolded children are indented. Pure. */
import type { RecordOut } from "../../protocol/http/runs.ts";
import { childOf, extentOf, openQueueOf, piecesOf, type Piece, type RunRecords } from "../../runs/views/time-spent.ts";

/** The part of a timeline that the page has read. */
export interface Part extends RunRecords {
  /** Explains what is missing. */
  readonly note?: string;
}

export type Row = { readonly key: string; readonly run: string; readonly depth: number; readonly pieces: Piece[] } & (
  | { readonly is: "record"; readonly record: RecordOut; readonly fold?: "open" | "closed" }
  | { readonly is: "group" | "note"; readonly text: string }
);

/** `3.2` is within the branch `3`, `4@17.1` within the iteration `4@17`, and that within the loop `4`. */
const parentOf = (op: string) => /^(\d.*)[.@]\d+$/.exec(op)?.[1] ?? "";

/** @param parts the run `id`, and its unfolded descendants */
export function rowsOf(id: string, parts: ReadonlyMap<string, Part>, nowMs: number): Row[] {
  // A child is unfolded once, so runs that wait for each other do not repeat without end.
  const shown = new Set([id]);

  function ofRun(run: string, depth: number): Row[] {
    const { Records: records = [], note, run: summary } = parts.get(run) ?? {};
    const byOp = new Map(records.map((record) => [record.Op, record]));
    const members = new Map<string, Set<string>>();
    for (const { Op } of records)
      for (let op = Op; op !== ""; op = parentOf(op))
        members.set(parentOf(op), (members.get(parentOf(op)) ?? new Set<string>()).add(op));
    const within = (op: string, depth: number) => [...(members.get(op) ?? [])].flatMap((one) => ofOp(one, depth));

    function ofOp(op: string, depth: number): Row[] {
      const record = byOp.get(op);
      const key = `${run} ${op}`;
      if (record) return [...ofRecord(record, { key, run, depth }), ...within(op, depth + 1)];
      const iteration = /@(\d+)$/.exec(op)?.[1];
      if (iteration === undefined && members.get(op)?.size === 1) return within(op, depth);
      const rows = within(op, depth + 1);
      const extent = extentOf(rows.flatMap(({ pieces }) => pieces));
      const isLoop = [...(members.get(op) ?? [])].some((one) => one.startsWith(`${op}@`));
      const text = iteration === undefined ? `${isLoop ? "loop" : "branch"} ${op}` : `iteration ${iteration}`;
      return [{ is: "group", key, run, depth, text, pieces: extent ? [{ kind: "span", ...extent }] : [] }, ...rows];
    }
    const notes: Row[] = note ? [{ is: "note", key: run, run, depth, text: note, pieces: [] }] : [];
    const queue = openQueueOf(summary, nowMs).map((piece): Row => {
      return { is: "group", key: `${run} queue`, run, depth, text: "waits for a worker", pieces: [piece] };
    });
    return [...notes, ...within("", depth), ...queue];
  }

  function ofRecord(record: RecordOut, place: Pick<Row, "key" | "run" | "depth">): Row[] {
    const row = { is: "record", ...place, record, pieces: piecesOf(record, nowMs) } as const;
    const Child = childOf(record);
    if (Child === undefined || shown.has(Child)) return [row];
    if (!parts.has(Child)) return [{ ...row, fold: "closed" }];
    shown.add(Child);
    return [{ ...row, fold: "open" }, ...ofRun(Child, place.depth + 1)];
  }

  return ofRun(id, 0);
}
