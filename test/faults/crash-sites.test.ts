/**
 * Three members are killed together at each failpoint, one after the other, with the same data directories. Afterwards
 * each member has everything that was acknowledged, exactly once.
 */
import { spawn } from "node:child_process";
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { sites } from "../../cluster/failpoint.ts";

const program = join(import.meta.dirname, "../e2e/crash-program.ts");
const runMsMax = 90_000;

let dir = "";
const acknowledged: string[] = [];

beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), "slct-crash-sites-"));
  mkdirSync(join(dir, "members"));
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

/**
 * Runs the program. It writes its output at once, because it may be killed at any moment. Such writes fail when a pipe
 * is full, so the output goes to files.
 * @returns the printed lines, and the exit code or signal
 */
function run(...more: readonly string[]): Promise<{ lines: string[]; end: string }> {
  const [known, out, err] = ["acknowledged.json", "out", "err"].map((name) => join(dir, name)) as [
    string,
    string,
    string,
  ];
  writeFileSync(known, JSON.stringify(acknowledged));
  const [outFd, errFd] = [openSync(out, "w"), openSync(err, "w")];
  const args = [program, join(dir, "members"), known, ...more];
  const child = spawn(process.execPath, args, { stdio: ["ignore", outFd, errFd], timeout: runMsMax });
  closeSync(outFd);
  closeSync(errFd);
  return new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("exit", (code, signal) => {
      const stderr = readFileSync(err, "utf8");
      const end = signal ?? String(code);
      resolve({
        lines: readFileSync(out, "utf8").trimEnd().split("\n"),
        end: stderr === "" ? end : `${end} ${stderr}`,
      });
    });
  });
}

const after = (word: string, lines: readonly string[]) =>
  lines.filter((line) => line.startsWith(`${word} `)).map((line) => line.slice(word.length + 1));

describe("L4 a crash of all nodes at each named place", () => {
  test.each(sites.map((site, at) => [site, `r${at}`] as const))("L4 %s", async (site, round) => {
    const { lines, end } = await run(round, site);
    expect(end).toBe("SIGKILL");
    // These sites are passed before the program prints anything.
    if (!site.startsWith("file.")) expect(after("verified", lines)).toEqual([String(acknowledged.length)]);
    acknowledged.push(...after("done", lines));
  });

  test("L4 after all crashes, everything acknowledged exists exactly once", async () => {
    const { lines, end } = await run("end");
    expect(end).toBe("0");
    expect(after("verified", lines)).toEqual([String(acknowledged.length)]);
    const held = after("held", lines);
    expect(new Set(held).size).toBe(held.length);
    const sent = acknowledged.filter((text) => text.startsWith("q"));
    // Some sites are passed before the first acknowledgement; on a busy machine, many are.
    expect(sent.length).toBeGreaterThan(0);
    expect(sent.filter((text) => !held.includes(text))).toEqual([]);
  });
});
