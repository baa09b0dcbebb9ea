/**
 * Runs report.ts on a real node, with a worker that is killed halfway.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { start } from "../embedded/folders.ts";
import { waitFor } from "../harness.ts";
import { codec, mebibyte, report } from "./report.ts";

interface KillSetup {
  readonly api: string;
  /** Of a cluster of one node. */
  readonly dir: string;
}

export async function expectReportSurvives({ api, dir }: KillSetup, isEncoded = false): Promise<void> {
  const client = createClient({ endpoints: api, ...(isEncoded && { codec }) });
  const program = [process.execPath, join(import.meta.dirname, "report-worker.ts"), api, isEncoded ? "codec" : ""];
  const [draft, review] = ["d".repeat(6 * mebibyte), "r".repeat(5 * mebibyte)];
  const first = start(".", program);
  const run = await client.start(report, draft);
  await waitFor("the wait for the review", async () => {
    const { Records } = await client.getTimeline(run.id);
    return Records.some(({ Kind, Status }) => Kind === "call" && Status === "completed");
  });
  first.child.kill("SIGKILL");
  await first.ended;
  await client.run(run.id).tell("review", review);
  const second = start(".", program);
  const { text, ...rest } = await run.result();
  expect({ ...rest, isWhole: text === draft + review }).toEqual({ end: "done", length: 8 * mebibyte, isWhole: true });
  expect([first.output(), second.output()]).toEqual(["written\n", ""]);
  const log = join(dir, "n1", "log");
  const files = readdirSync(log, { withFileTypes: true }).filter((entry) => entry.isFile());
  // The file of a segment has its size from the start.
  const written = Buffer.concat(files.map(({ name }) => readFileSync(join(log, name)))).filter((byte) => byte !== 0);
  expect(written.length).toBeGreaterThan(1000);
  expect(written.length).toBeLessThan(100_000);
}
