/**
 * Lays out a timeline as a table of a given width, with the children of a run below their records.
 */
import stringWidth from "string-width";
import { childOf, queuedMs } from "../../../runs/views/time-spent.ts";
import { aligned, cut, visible, wrapped } from "../output/text.ts";
import { recordText, type RecordText } from "./record-text.ts";
import { endOf, type Timeline, type Tree } from "./tree.ts";

export interface Layout {
  readonly nowMs: number;
  readonly columns: number;
  /** How many records of each run are shown. */
  readonly last: number;
  /** No value or error is cut, and each value has a line of its own. */
  readonly full?: boolean | undefined;
  /** The records of children are shown. */
  readonly children?: boolean | undefined;
}

const titles = ["OP", "KIND", "NAME", "STATUS", "TIME"] as const;
/** A value gets the rest of its line, if that has so many columns. */
const valueColumnsMin = 12;
/** An error takes at most so many lines. */
const errorLinesMax = 3;

interface Row extends RecordText {
  /** Marks the depth of a child. */
  readonly rail: string;
}

export function timelineLines(tree: Tree, layout: Layout): string[] {
  const rows = rowsOf(tree.root, { tree, layout, shown: new Set([tree.root.ID]) }, "");
  if (rows.length === 0) return [];
  const cells = rows.map(({ rail, cells: [op, ...others] }) => [rail + op, ...others]);
  // The last cell is not padded, so a stand-in tells where the notes begin.
  const [head = "", ...starts] = aligned([titles, ...cells].map((row) => [...row, "."])).map((line) =>
    line.slice(0, -1),
  );
  const indent = head.indexOf("KIND");
  const lines = rows.flatMap((row, at) =>
    linesOf(row, { start: starts[at] ?? "", below: `${row.rail.padEnd(indent)}  ` }, layout),
  );
  return [head, ...lines].map((line) => line.trimEnd());
}

function rowsOf(timeline: Timeline, walk: { tree: Tree; layout: Layout; shown: Set<string> }, rail: string): Row[] {
  const { tree, layout, shown } = walk;
  const gap: Row = { rail, cells: ["…", "", "", "", ""], notes: [], value: undefined, lines: [] };
  const { Records, Complete } = endOf(timeline, layout.last);
  const rows = Records.flatMap((record): Row[] => {
    // The end is in the lines below the table, or in the record of the parent.
    if (record.Kind === "end") return [];
    const child = tree.children.get(childOf(record) ?? "");
    const about = child && {
      queuedMs: queuedMs(child, layout.nowMs),
      problem: (child.run?.Problem ?? child.run?.Limit)?.Message,
    };
    const text = recordText(record, { id: timeline.ID, nowMs: layout.nowMs, child: about });
    const row = { ...text, rail, ...(record.Kind === "start" && rail === "" && { value: undefined }) };
    if (!layout.children || child === undefined || shown.has(child.ID)) return [row];
    shown.add(child.ID);
    return [row, ...rowsOf(child, walk, `${rail}│ `)];
  });
  return Complete ? rows : [gap, ...rows];
}

/** Notes follow the cells as long as they fit, and continue on the lines below. */
function linesOf(row: Row, { start, below }: { start: string; below: string }, { columns, full }: Layout): string[] {
  const lines: string[] = [];
  let line = start;
  let separator = "";
  for (const note of row.notes.map(visible)) {
    if (stringWidth(line + separator + note) > columns) {
      lines.push(line);
      line = below;
      separator = "";
    }
    line += separator + note;
    separator = "; ";
  }
  const left = columns - stringWidth(line) - 2;
  const value = row.value === undefined ? undefined : `→ ${row.value}`;
  const isInLine = value !== undefined && !full && left >= Math.min(valueColumnsMin, stringWidth(value));
  if (isInLine) line += (separator && "  ") + cut(value, left);
  const width = columns - below.length;
  const more = row.lines.flatMap((text) => wrapped(text, width, full ? Infinity : errorLinesMax));
  const rest = [...(value === undefined || isInLine ? [] : [cut(value, full ? Infinity : width)]), ...more].map(
    (text) => below + text,
  );
  return [...lines, line].map((text) => (full ? text : cut(text, columns))).concat(rest);
}
