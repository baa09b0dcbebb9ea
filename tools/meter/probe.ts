/**
 * Reads what a process has allocated and called. A process that is started with {@link probeFlags} loads this file before its
 * program, and writes a {@link Reading} to a file on each SIGUSR2.
 */
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { getHeapStatistics } from "node:v8";
import { isMainThread } from "node:worker_threads";

export interface Reading {
  /** The bytes that the main thread has allocated on its heap since it began. */
  readonly bytes: number;
  /** Its calls since it began, by the name and the place of the function. Empty unless calls are counted. */
  readonly calls: Readonly<Record<string, number>>;
}

const responseMsMax = 60_000;

export const probeFlags = ["--import", fileURLToPath(import.meta.url)] as const;

/** @param countsCalls this turns V8's optimizer off, so the bytes of such a process mean nothing */
export function probeVariables(file: string, countsCalls: boolean): Record<string, string> {
  return { METER_FILE: file, METER_CALLS: String(countsCalls) };
}

/** @throws Error if the process does not respond within a minute */
export async function readProbe(pid: number, file: string): Promise<Reading> {
  writeFileSync(file, "");
  process.kill(pid, "SIGUSR2");
  for (const endMs = performance.now() + responseMsMax; performance.now() < endMs; await sleep(10)) {
    const text = readFileSync(file, "utf8");
    if (text !== "") return JSON.parse(text) as Reading;
  }
  throw new Error(`process ${pid} has not responded to the meter within ${responseMsMax / 1000} s`);
}

async function countCalls(): Promise<() => Promise<Reading["calls"]>> {
  const session = new Session();
  session.connect();
  await session.post("Profiler.enable");
  await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false });
  const calls: Record<string, number> = {};
  return async () => {
    for (const { url, functions } of (await session.post("Profiler.takePreciseCoverage")).result) {
      if (url === import.meta.url) continue;
      for (const { functionName, ranges } of functions) {
        const name = `${functionName} ${url}@${ranges[0]?.startOffset}`;
        if (ranges[0]?.count) calls[name] = (calls[name] ?? 0) + ranges[0].count;
      }
    }
    return calls;
  };
}

const file = process.env["METER_FILE"];
if (file !== undefined && isMainThread) {
  const takeCalls = process.env["METER_CALLS"] === "true" ? await countCalls() : undefined;
  const write = async () => {
    const bytes = getHeapStatistics().total_allocated_bytes;
    writeFileSync(`${file}.new`, JSON.stringify({ bytes, calls: (await takeCalls?.()) ?? {} } satisfies Reading));
    renameSync(`${file}.new`, file);
  };
  process.on("SIGUSR2", () => void write());
}
