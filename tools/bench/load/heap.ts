/**
 * Measures the live heap of a node. A node that is started with {@link heapFlags} loads this file before its program. On
 * SIGUSR2, which the program ignores, it collects garbage and writes the size to a file.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { poll } from "../../../src/cli/local/cluster-status.ts";

const variable = "BENCH_HEAP";
const responseMs = 60_000;

export const heapFlags = ["--expose-gc", "--import", fileURLToPath(import.meta.url)] as const;
export const heapVariables = (file: string) => ({ [variable]: file });

export async function liveHeapMiB(pid: number, file: string): Promise<number> {
  writeFileSync(file, "");
  process.kill(pid, "SIGUSR2");
  const bytes = await poll(() => Promise.resolve(Number(readFileSync(file, "utf8")) || undefined), responseMs);
  if (bytes === undefined) throw new Error(`process ${pid} does not report its heap`);
  return bytes / 2 ** 20;
}

const file = process.env[variable];
if (file !== undefined) {
  process.on("SIGUSR2", () => {
    globalThis.gc?.();
    writeFileSync(file, String(process.memoryUsage().heapUsed));
  });
}
