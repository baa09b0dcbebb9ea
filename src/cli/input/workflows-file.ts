/**
 * Loads the module of `slct run check`, with the TypeScript loader and the SDK of the project that it belongs to.
 */
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { check, CheckOptions } from "../../../sdk/sdk.ts";
import { UsageError } from "../errors.ts";

const exported = ["workflows", "activities", "codec", "interceptors"] as const;

interface Loaded {
  readonly check: typeof check;
  readonly code: Pick<CheckOptions, (typeof exported)[number]>;
}

type Exports = Partial<Record<string, unknown>>;

const example = "The file is a module such as: export const workflows = [order, billing];";
const forTypeScript =
  "Node.js runs TypeScript whose imports end in .ts, which imports types with `import type`, and which has no enums or parameter properties. Otherwise give the compiled file.";

/** @throws UsageError */
export async function loadWorkflows(file: string): Promise<Loaded> {
  const path = resolve(file);
  if (!existsSync(path)) throw new UsageError(`${file} does not exist`, example);
  const isTypeScript = /\.[cm]?tsx?$/.test(path);
  // Importing tsx registers it. Without it, Node.js strips the types itself.
  const lacksLoader = isTypeScript && (await packageAt(path, "tsx")) === undefined;
  const module = await exportsOf(path).catch((error: unknown) => {
    const why = error instanceof Error ? error.message : String(error);
    throw new UsageError(`${file} cannot be loaded: ${why}`, lacksLoader ? forTypeScript : undefined);
  });
  if (!Array.isArray(module["workflows"])) throw new UsageError(`${file} does not export a list "workflows"`, example);
  const code = Object.fromEntries(exported.flatMap((name) => (module[name] ? [[name, module[name]]] : [])));
  // The check uses the SDK of the user's project, because the workers will have that one.
  const sdk = (await packageAt(path, "slct-sdk/sdk")) ?? (await packageAt(path, "slct/sdk"));
  return { code, check: sdk?.["check"] ?? (await import("../../../sdk/sdk.ts")).check } as Loaded;
}

/** A package as the module at `path` would get it. Undefined if its project does not have it. */
async function packageAt(path: string, name: string): Promise<Exports | undefined> {
  let found: string;
  try {
    found = createRequire(path).resolve(name);
  } catch {
    return undefined;
  }
  return exportsOf(found);
}

/** The exports of CommonJS may be only in `default`. */
async function exportsOf(path: string): Promise<Exports> {
  const module = (await import(pathToFileURL(path).href)) as Exports;
  return { ...(module["default"] as Exports | undefined), ...module };
}
