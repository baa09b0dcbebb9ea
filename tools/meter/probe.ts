/**
 * Reads what a process has allocated and called. A process that is started with {@link probeFlags} loads this file before its
 * program, and writes a {@link Reading} to a file on each SIGUSR2.
 */
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import type { HeapProfiler } from "node:inspector";
import { Session } from "node:inspector/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { getHeapStatistics } from "node:v8";
import { isMainThread } from "node:worker_threads";

/** What the main thread has done since it began. */
export interface Reading {
  /** The bytes that it has allocated on its heap. */
  readonly bytes: number;
  /** The {@link Detail} for each function, by its name and its place. */
  readonly functions: Readonly<Record<string, number>>;
}

/**
 * What a probe counts for each function: its calls, an estimate of its bytes, or nothing. To count calls turns V8's optimizer
 * off, so the bytes of such a process mean nothing.
 */
export type Detail = "calls" | "bytes" | "none";

type Add = (name: string, count: number) => void;

const responseMsMax = 60_000;

/**
 * V8's optimizer removes allocations, so the bytes depend on how far it has got. With these flags it works in the main thread,
 * where a busy machine cannot leave it behind, and it begins so early that it is done when the warm-up ends.
 */
const optimizerFlags = [
  "--no-concurrent-recompilation",
  "--invocation-count-for-maglev=100",
  "--invocation-count-for-turbofan=500",
];

/**
 * A full collection discards optimized code that refers to dead objects, and the workload that happens to come next would pay
 * 8 MB for the compiler. With these flags V8 starts one only to free many buffers, and never by the clock.
 */
const heapFlags = ["--initial-old-space-size=2000", "--no-memory-reducer"];

export const probeFlags = [...optimizerFlags, ...heapFlags, "--import", fileURLToPath(import.meta.url)] as const;

export function probeVariables(file: string, detail: Detail): Record<string, string> {
  return { METER_FILE: file, METER_DETAIL: detail };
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

/** @returns a function that adds the calls since its previous call */
async function countCalls(session: Session, add: Add): Promise<() => Promise<void>> {
  await session.post("Profiler.enable");
  await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false });
  return async () => {
    for (const { url, functions } of (await session.post("Profiler.takePreciseCoverage")).result)
      for (const { functionName, ranges } of url === import.meta.url ? [] : functions)
        if (ranges[0]?.count) add(`${functionName} ${url}@${ranges[0].startOffset}`, ranges[0].count);
  };
}

/** @returns a function that adds the bytes since its previous call */
async function sampleBytes(session: Session, add: Add): Promise<() => Promise<void>> {
  const options = {
    samplingInterval: 16_384,
    includeObjectsCollectedByMajorGC: true,
    includeObjectsCollectedByMinorGC: true,
  };
  // The bytes of a built-in function, such as `map`, count for its caller.
  const visit = ({ callFrame, selfSize, children }: HeapProfiler.SamplingHeapProfileNode, caller: string) => {
    const name = callFrame.url ? `${callFrame.functionName} ${callFrame.url}:${callFrame.lineNumber + 1}` : caller;
    add(name, selfSize);
    for (const child of children) visit(child, name);
  };
  await session.post("HeapProfiler.startSampling", options);
  return async () => {
    visit((await session.post("HeapProfiler.stopSampling")).profile.head, "V8");
    await session.post("HeapProfiler.startSampling", options);
  };
}

async function listen(file: string, detail: Detail): Promise<void> {
  const functions: Record<string, number> = {};
  const add: Add = (name, count) => (functions[name] = (functions[name] ?? 0) + count);
  const session = new Session();
  if (detail !== "none") session.connect();
  const update = await { calls: countCalls, bytes: sampleBytes, none: undefined }[detail]?.(session, add);
  let ownBytes = 0;
  const write = async () => {
    const before = getHeapStatistics().total_allocated_bytes;
    await update?.();
    writeFileSync(`${file}.new`, JSON.stringify({ bytes: before - ownBytes, functions } satisfies Reading));
    renameSync(`${file}.new`, file);
    ownBytes += getHeapStatistics().total_allocated_bytes - before;
  };
  process.on("SIGUSR2", () => void write());
}

const { METER_FILE, METER_DETAIL } = process.env;
if (METER_FILE !== undefined && isMainThread) await listen(METER_FILE, METER_DETAIL as Detail);
