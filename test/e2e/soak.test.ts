/** The short form of `npm run soak`: each story, and a kill of each kind of process. */
import { execFile, execSync } from "node:child_process";
import { realpathSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { builtFile } from "../../src/cli/local/project.js";
import type { SoakReport } from "../../tools/soak/soak.js";
import { needs } from "../needs.js";

const limitMs = 600_000;

test.runIf(needs("pytest"))(
  "all features work together while nodes and workers die",
  { timeout: limitMs },
  async () => {
    // The Python of pytest has httpx.
    const python = join(realpathSync(execSync("command -v pytest", { encoding: "utf8" }).trim()), "../python3");
    const flags = ["--minutes", "0.25", "--rate", "2", "--kill-seconds", "2", "--seed", "1", "--python", python];
    const { stdout } = await promisify(execFile)(process.execPath, [builtFile("scripts/soak.js"), ...flags], {
      timeout: limitMs,
    });
    const { violations, counts } = JSON.parse(stdout) as SoakReport;
    expect(violations).toEqual([]);
    expect(Object.keys(counts)).toEqual(
      expect.arrayContaining(["agent", "retry", "fork", "terminate", "kills of leader"]),
    );
  },
);
