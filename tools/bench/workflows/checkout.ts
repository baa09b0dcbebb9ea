/** Another built checkout of slct as an engine: its nodes, and today's workflows on its SDK. */
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { projectDir } from "../../../src/cli/local/project.ts";
import type { SlctCluster } from "../slct.ts";
import type { openSlct, SlctEngine } from "./slct-engine.ts";

/** @param dir gets a copy of the benchmark, in which the package `slct` is the other checkout */
export async function openCheckout(
  cluster: SlctCluster,
  { checkout, dir }: { readonly checkout: string; readonly dir: string },
): Promise<SlctEngine> {
  cpSync(join(projectDir, "tools/bench"), join(dir, "tools/bench"), { recursive: true });
  mkdirSync(join(dir, "node_modules"));
  symlinkSync(resolve(checkout), join(dir, "node_modules/slct"));
  symlinkSync(join(projectDir, "src"), join(dir, "src"));
  writeFileSync(join(dir, "package.json"), JSON.stringify({ type: "module" }));
  const file = pathToFileURL(join(dir, "tools/bench/workflows/slct-engine.ts"));
  const copy = (await import(file.href)) as { readonly openSlct: typeof openSlct };
  return copy.openSlct(cluster);
}
