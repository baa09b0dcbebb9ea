/**
 * The log of a process whose stderr is a pipe that nobody reads for a while.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { expect, test } from "vitest";

const module = join(import.meta.dirname, "..", "dist", "src", "node", "process.js");
/** More than fits into the pipe and the memory for waiting lines. */
const lines = 20_000;
const program = `
  import { openLog, stopOn } from ${JSON.stringify(module)};
  const logger = openLog("info", {});
  const onFatal = stopOn(logger, "the test ends");
  process.on("message", () => onFatal(new Error("asked to")));
  for (let n = 0; n < ${lines}; n++) logger.info({ n }, "x".repeat(200));
  process.send("still alive");
`;

test("a node goes on when nobody reads its log, says how many lines it dropped, and its last line gets out", async () => {
  const child = spawn(process.execPath, ["--input-type=module", "-e", program], {
    stdio: ["ignore", "ignore", "pipe", "ipc"],
  });
  await once(child, "message");
  let text = "";
  child.stderr?.setEncoding("utf8").on("data", (chunk: string) => {
    const was = text.includes("log_dropped");
    text += chunk;
    if (!was && text.includes("log_dropped")) child.send("end");
  });
  expect(await once(child, "close")).toEqual([70, null]);
  const found = text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as { n?: number; count?: number; msg: string });
  const written = found.filter(({ n }) => n !== undefined);
  const dropped = found.find(({ count }) => count !== undefined);
  expect(written.length).toBeGreaterThan(1000);
  expect(written.length + (dropped?.count ?? 0)).toBe(lines);
  expect(found.at(-1)?.msg).toBe("fatal: the test ends");
}, 20_000);

test("the last line gets out although others wait before it", async () => {
  const child = spawn(process.execPath, ["--input-type=module", "-e", program], {
    stdio: ["ignore", "ignore", "pipe", "ipc"],
  });
  await once(child, "message");
  child.send("end");
  let text = "";
  child.stderr?.setEncoding("utf8").on("data", (chunk: string) => (text += chunk));
  expect(await once(child, "close")).toEqual([70, null]);
  expect(text.trim().split("\n").at(-1)).toContain("fatal: the test ends");
}, 20_000);
