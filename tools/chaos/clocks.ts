/**
 * Shifts the wall clocks of single nodes while they run. With a C compiler it builds clock.c, otherwise it uses
 * libfaketime if that is installed. Monotonic clocks do not change, as when an administrator sets the time.
 */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { projectDir } from "../../src/cli/local/project.ts";

export interface Clocks {
  /** Environment variables that load the library into a node. */
  env(id: string): Readonly<Record<string, string>>;
  /** From now on the node's clock differs from the true one by `byMs`. */
  shift(id: string, byMs: number): void;
}

const source = join(projectDir, "tools/chaos/clock.c");
const libraries = "/usr/lib";

/**
 * @param dir for the library and for one file per node with its shift
 * @returns `why`: the method that is used, or why there is none
 */
export function openClocks(dir: string): { readonly clocks?: Clocks; readonly why: string } {
  mkdirSync(dir, { recursive: true });
  const library = join(dir, "clock.so");
  const built = spawnSync("cc", ["-O2", "-shared", "-fPIC", "-o", library, source]);
  if (built.status === 0) return { clocks: shimmed(dir, library), why: "own shim" };
  const faketime = findFaketime();
  if (faketime !== undefined) return { clocks: faked(dir, faketime), why: "libfaketime" };
  return { why: "there is neither a C compiler nor libfaketime" };
}

function shimmed(dir: string, library: string): Clocks {
  const fileOf = (id: string) => join(dir, `${id}.clock`);
  const shift = (id: string, byMs: number) => {
    const bytes = Buffer.alloc(8);
    bytes.writeBigInt64LE(BigInt(Math.round(byMs)) * 1_000_000n);
    // Overwrite the file instead of replacing it: the node has it mapped into memory.
    writeFileSync(fileOf(id), bytes, { flag: existsSync(fileOf(id)) ? "r+" : "w" });
  };
  return {
    env(id) {
      if (!existsSync(fileOf(id))) shift(id, 0);
      return { LD_PRELOAD: library, CHAOS_CLOCK_FILE: fileOf(id) };
    },
    shift,
  };
}

function faked(dir: string, library: string): Clocks {
  const fileOf = (id: string) => join(dir, `${id}.faketime`);
  const shift = (id: string, byMs: number) => {
    const seconds = (byMs / 1000).toFixed(3);
    writeFileSync(`${fileOf(id)}.new`, `${byMs < 0 ? "" : "+"}${seconds}\n`);
    renameSync(`${fileOf(id)}.new`, fileOf(id));
  };
  return {
    env(id) {
      if (!existsSync(fileOf(id))) shift(id, 0);
      return {
        ...{ LD_PRELOAD: library, FAKETIME_TIMESTAMP_FILE: fileOf(id), FAKETIME_NO_CACHE: "1" },
        FAKETIME_DONT_FAKE_MONOTONIC: "1",
      };
    },
    shift,
  };
}

function findFaketime(): string | undefined {
  if (!existsSync(libraries)) return undefined;
  return readdirSync(libraries)
    .map((name) => join(libraries, name, "faketime", "libfaketime.so.1"))
    .find((file) => existsSync(file));
}
