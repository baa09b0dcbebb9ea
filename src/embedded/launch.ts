/**
 * Starts the process of an embedded node. It may lose the race for the folder's lock, and then ends at once.
 */
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { closeSync, fstatSync, openSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Wanted } from "./claim.ts";
import { fingerprintOf, saltVariable } from "./fingerprint.ts";
import { fileNames } from "./folder.ts";
import { lastLine, rotateLog } from "./log-file.ts";
import { exitLocked } from "./messages.ts";
import { environmentOf } from "./settings.ts";

/** `locked`: another node has the folder. */
export type Launched =
  { readonly kind: "serving" | "locked" | "late" } | { readonly kind: "failed"; readonly reason: string };

/** Resolves when the node serves or has ended, or after `waitMs`. From then on it does not keep the program alive. */
export async function launch({ dir, settings, installation }: Wanted, waitMs: number): Promise<Launched> {
  const salt = randomBytes(16).toString("hex");
  const fingerprint = fingerprintOf({ installation, settings, env: process.env }, salt);
  const logFile = join(dir, fileNames.log);
  rotateLog(logFile);
  const log = openSync(logFile, "a", 0o600);
  const offset = fstatSync(log).size;
  const child = spawn(process.execPath, [installation.main, dir, fingerprint], {
    // In its own process group the node does not get the Ctrl-C of the program, whose workers can then finish.
    detached: true,
    windowsHide: true,
    stdio: ["ignore", "pipe", log],
    cwd: dirname(dir),
    env: { ...environmentOf(settings, process.env), [saltVariable]: salt },
  });
  closeSync(log);
  let timer: NodeJS.Timeout | undefined;
  try {
    return await new Promise<Launched>((resolve) => {
      timer = setTimeout(resolve, waitMs, { kind: "late" });
      let printed = "";
      child.once("error", (error) => resolve({ kind: "failed", reason: error.message }));
      // The node prints an empty line when it serves. A failure before it has a log is printed here too.
      child.stdout?.setEncoding("utf8").on("data", (chunk: string) => {
        printed += chunk;
        if (printed === "\n") resolve({ kind: "serving" });
      });
      child.once("close", (code, signal) => {
        if (code === exitLocked) return resolve({ kind: "locked" });
        const line = printed.trim() || lastLine(logFile, offset);
        const end = signal === null ? `exit code ${code}` : signal;
        resolve({ kind: "failed", reason: line === undefined ? end : `${line} (${end})` });
      });
    });
  } finally {
    clearTimeout(timer);
    child.stdout?.destroy();
    child.unref();
  }
}
