/** Another built checkout of slct as an engine: its nodes, and today's workflows on its SDK. */
import { cpSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { builtFile } from "../../../src/cli/local/project.ts";
import type { SlctCluster } from "../slct.ts";
import type { openSlct, SlctEngine } from "./slct-engine.ts";

/** @param dir gets a copy of the built benchmark, in which the imports of the SDK lead to the other checkout */
export async function openCheckout(
  cluster: SlctCluster,
  { checkout, dir }: { readonly checkout: string; readonly dir: string },
): Promise<SlctEngine> {
  cpSync(builtFile("tools/bench"), join(dir, "tools/bench"), { recursive: true });
  symlinkSync(resolve(checkout, "dist/sdk"), join(dir, "sdk"));
  symlinkSync(builtFile("src"), join(dir, "src"));
  writeFileSync(join(dir, "package.json"), JSON.stringify({ type: "module" }));
  const file = pathToFileURL(join(dir, "tools/bench/workflows/slct-engine.js"));
  const copy = (await import(file.href)) as { readonly openSlct: typeof openSlct };
  return copy.openSlct(cluster);
}
