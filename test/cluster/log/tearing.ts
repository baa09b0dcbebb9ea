/**
 * The results that a crash during one step of the log can have: nothing was done, a name is lost, or any sectors of a
 * write are missing.
 */
import type { MemoryFiles, Step } from "./memory-files.ts";
import type { Random } from "../../../tools/random.ts";

const sectorBytes = 512;

/** The files after a crash during `step`, which has not been done yet. */
export function* crashesAt(
  files: MemoryFiles,
  step: Step,
  random: Random,
): Generator<{ how: string; files: MemoryFiles }> {
  yield { how: "not done", files: files.crash({ synced: false }) };
  yield { how: "not done, names lost", files: files.crash({ synced: true }) };
  if (step.kind !== "write") return;
  for (const kept of tornWrites(random, step.data.length / sectorBytes))
    yield { how: `torn ${kept.map((isKept) => (isKept ? "+" : "-")).join("")}`, files: tear(files, step, kept) };
}

/** The combinations of sectors that reach the disk. */
function tornWrites(random: Random, sectors: number): boolean[][] {
  const cuts = Array.from({ length: sectors - 1 }, (_, n) => n + 1);
  // A small write is cut at every sector, a large one near its ends and at some places between.
  const some = cuts.filter((cut) => sectors <= 32 || cut <= 8 || sectors - cut <= 8 || random.below(12) === 0);
  const kept = some.map((cut) => Array.from({ length: sectors }, (_, n) => n < cut));
  const tails = some.filter((_, n) => n % 5 === 0).map((cut) => Array.from({ length: sectors }, (_, n) => n >= cut));
  const scattered = Array.from({ length: 4 }, () => Array.from({ length: sectors }, () => random.below(2) === 0));
  return [...kept, ...tails, ...scattered];
}

function tear(
  files: MemoryFiles,
  { path, data, position }: Extract<Step, { kind: "write" }>,
  kept: readonly boolean[],
): MemoryFiles {
  const torn = files.crash({ synced: false });
  const bytes = torn.bytes(path);
  for (const [n, isKept] of kept.entries()) {
    if (isKept) data.copy(bytes, position + n * sectorBytes, n * sectorBytes, (n + 1) * sectorBytes);
  }
  return torn;
}
