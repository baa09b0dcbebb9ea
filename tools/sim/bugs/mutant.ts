/**
 * A mutant: the simulator and the production code with one planted bug, copied into a temporary directory.
 */
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { invariant } from "../../../protocol/frozen/invariant.ts";
import type { Bug } from "./bug.ts";

const sources = ["migrations", "protocol", "runs", "raft", "select", "cluster", "tools/sim", "tools/random.ts"];

export interface Mutant {
  /** The program of its worker. */
  readonly worker: string;
  remove(): void;
}

/**
 * @returns the text with the bug
 * @throws InvariantError when the text to replace does not occur exactly once
 */
export function mutate(bug: Bug, text: string): string {
  const parts = text.split(bug.find);
  invariant(parts.length === 2, `${bug.name}: its place is ${parts.length - 1} times in ${bug.file}`);
  return parts.join(bug.replace);
}

/** @param root root of the repository */
export function buildMutant(root: string, bug: Bug): Mutant {
  const directory = mkdtempSync(join(tmpdir(), "slct-mutant-"));
  symlinkSync(resolve(root, "node_modules"), join(directory, "node_modules"));
  writeFileSync(join(directory, "package.json"), `{"type":"module"}`);
  for (const path of sources) cpSync(join(root, path), join(directory, path), { recursive: true });
  writeFileSync(join(directory, bug.file), mutate(bug, readFileSync(join(root, bug.file), "utf8")));
  return {
    worker: join(directory, "tools/sim/worker.ts"),
    remove: () => rmSync(directory, { recursive: true, force: true }),
  };
}
