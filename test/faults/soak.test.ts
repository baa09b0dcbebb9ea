/** The short form of `npm run soak`: each story, a kill of each kind of process, and the restore. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import type { SoakReport } from "../../tools/soak/soak.ts";
import { needs } from "../needs.ts";

const limitMs = 600_000;

test.runIf(needs("python3.11"))(
  "all features work together while nodes and workers die",
  { timeout: limitMs },
  async () => {
    const python = "python3.11";
    const flags = ["--minutes", "0.25", "--rate", "2", "--kill-seconds", "2", "--seed", "1", "--python", python];
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [join(import.meta.dirname, "../../tools/soak/main.ts"), ...flags],
      {
        timeout: limitMs,
      },
    );
    const { violations, counts, ledger } = JSON.parse(stdout) as SoakReport;
    expect(violations).toEqual([]);
    expect(Object.keys(counts)).toEqual(
      expect.arrayContaining([
        "agent",
        "python",
        "retry",
        "fork",
        "terminate",
        "kills of leader",
        "order, across the restore",
        "ledger",
        "ledger, across the restore",
      ]),
    );
    expect(Object.keys(ledger)).toEqual(expect.arrayContaining(["charges", "signals", "dry runs"]));
  },
);
