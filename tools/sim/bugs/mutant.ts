/**
 * A mutant: the simulator and the production code with one planted bug, compiled into a temporary directory.
 */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { transformSync } from "esbuild";
import { invariant } from "../../../protocol/frozen/invariant.ts";
import type { Bug } from "./bug.ts";

const sources = ["migrations", "protocol", "runs", "raft", "select", "cluster", "tools/sim", "tools/random.ts"];

export interface Mutant {
  /** The compiled worker. */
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
  for (const file of sources.flatMap((path) => filesIn(root, path))) {
    const source = readFileSync(join(root, file), "utf8");
    const text = bug.file === file ? mutate(bug, source) : source;
    const target = join(directory, file.replace(/\.ts$/, ".js"));
    mkdirSync(dirname(target), { recursive: true });
    writeFileSync(target, compile(text));
  }
  return {
    worker: join(directory, "tools/sim/worker.js"),
    remove: () => rmSync(directory, { recursive: true, force: true }),
  };
}

/** @param path a folder, or a TypeScript file */
function filesIn(root: string, path: string): readonly string[] {
  if (path.endsWith(".ts")) return [path];
  const names = readdirSync(join(root, path), { recursive: true, encoding: "utf8" });
  return names.filter((name) => /(?<!\.d)\.[jt]s$/.test(name)).map((name) => `${path}/${name}`);
}

/** Compiled texts by source text, because most files are the same for every bug. */
const compiled = new Map<string, string>();

function compile(text: string): string {
  const known = compiled.get(text);
  if (known !== undefined) return known;
  const { code } = transformSync(text, { loader: "ts", format: "esm", target: "node26" });
  compiled.set(text, code);
  return code;
}
