/**
 * Reads an archive of runs as another program would.
 */
import { gunzipSync } from "node:zlib";
import type { ObjectStore } from "../../../cluster/object-store/store.ts";
import type { RunOut } from "../../../protocol/http/runs.ts";
import type { Timeline } from "../../../src/cli/runs/tree.ts";

export type Line = Omit<RunOut, "Now"> & Timeline & { readonly Format: number; readonly Exact?: string };

/** The lines of all files, in their order. */
export async function linesIn(store: ObjectStore): Promise<Line[]> {
  const lines: Line[] = [];
  for await (const { key } of store.list("runs/")) {
    const text = String(gunzipSync((await store.get(key)) ?? ""));
    for (const line of text.trimEnd().split("\n")) lines.push(JSON.parse(line) as Line);
  }
  return lines;
}
