/**
 * Shows what a saved run has done and what it waits for, and a step with notes: docs/sdk/debugging.md.
 */
import { readFile } from "node:fs/promises";
import type { StateOut } from "slct/client";
import { replay, workflow } from "slct/sdk";
import { order } from "./order.ts";

export async function trace(file: string): Promise<string[]> {
  const { trace, mismatch, error } = await replay(order, JSON.parse(await readFile(file, "utf8")) as StateOut);
  const lines = trace.map(({ op, is, place, entry }) => `${op} ${is} (${place}): ${JSON.stringify(entry ?? "open")}`);
  if (mismatch)
    lines.push(`${mismatch.op}: "${mismatch.recorded}" by then, "${mismatch.asked}" now (${mismatch.place})`);
  return error === undefined ? lines : [...lines, error.message];
}

export const review = workflow("review", { version: 1 }, (p) =>
  p.step("rate", () => ({ score: 0.93, trace: "…", usage: { inputTokens: 812, outputTokens: 40 } }), {
    notes: ({ usage }) => ({ summary: { path: ["score"] }, counts: usage }),
  }),
);
