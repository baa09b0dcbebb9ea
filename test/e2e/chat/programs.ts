/** The workers and web servers of a test, as processes that end with it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { onTestFinished } from "vitest";
import { projectDir } from "../../../src/cli/local/project.ts";
import { waitFor } from "../harness.ts";
import type { Event } from "./shop-worker.ts";

export function start(program: string, args: readonly string[], env = {}) {
  const child = spawn(process.execPath, [join(projectDir, program), ...args], {
    env: { ...process.env, MODEL: "", ...env },
    stdio: ["pipe", "pipe", "inherit"],
  });
  const closed = once(child, "close");
  const lines: string[] = [];
  createInterface({ input: child.stdout }).on("line", (line) => lines.push(line));
  /** @returns all that it has printed */
  const kill = async () => {
    child.kill("SIGKILL");
    await closed;
    return lines;
  };
  onTestFinished(async () => void (await kill()));
  return { lines, kill, stdin: child.stdin };
}

export function startWorker(endpoint: string, { version = 1 } = {}) {
  const { lines, kill, stdin } = start("test/e2e/chat/shop-worker.ts", [endpoint, String(version)]);
  // The other lines are the log of the worker.
  const events = () => lines.filter((line) => /^["[]/.test(line)).map((line) => JSON.parse(line) as Event);
  return {
    kill,
    requests: () => events().filter((event) => typeof event !== "string"),
    /** The tools that have run, and the aborts of model calls. */
    actions: () => events().filter((event) => typeof event === "string"),
    /** Lets the model end an answer to "Think". */
    proceed: () => void stdin.write("\n"),
  };
}

export async function startWeb(endpoint: string, { port = "0", script = "" } = {}) {
  const { lines, kill } = start("test/e2e/chat/shop-web.ts", [endpoint, port, script]);
  return { kill, port: await waitFor("the port of the web server", () => lines[0]) };
}
