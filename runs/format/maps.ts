/**
 * `p.map` in a timeline: one row with counts stands for all items that have not failed.
 *
 * Item 7 of the map `5` is the branch `5.7`. The data of a run has the counts, so a reader gets them without reading
 * the entries of the items.
 */
import { errorOf } from "./format.ts";
import type { MapNote, PastEntry, RunNotes } from "./run.ts";
import type { ItemsOut } from "../../protocol/http/runs.ts";

/** Whether the operation is inside one of these maps. */
export function isInMap(maps: RunNotes["maps"], op: string): boolean {
  if (maps === undefined) return false;
  for (let dot = op.indexOf("."); dot >= 0; dot = op.indexOf(".", dot + 1)) if (op.slice(0, dot) in maps) return true;
  return false;
}

/** Whether the row of its map stands for this entry. A failure keeps its own row. */
export function isFolded(maps: RunNotes["maps"], entry: PastEntry): boolean {
  if (!isInMap(maps, entry.op)) return false;
  const error = errorOf(entry);
  return !error || error.code === "cancelled";
}

export function itemsOut({ total, completed, failed, running }: MapNote): ItemsOut {
  return { Total: total, Completed: completed, Failed: failed, Running: running };
}

/** `1,200 of 5,000 done, 10 running` */
export function itemsText({ Total, Completed, Failed, Running }: ItemsOut): string {
  const done = `${Completed.toLocaleString("en")} of ${Total.toLocaleString("en")} done`;
  return [done, Running > 0 && `${Running} running`, Failed > 0 && `${Failed} failed`].filter(Boolean).join(", ");
}

export function hasFailedItem({ maps = {} }: Pick<RunNotes, "maps">): boolean {
  return Object.values(maps).some(({ failed }) => failed > 0);
}
