/**
 * Reads the source of a workflow, and refuses it if a crash would lose the change of one of its variables.
 */
import { parse } from "acorn";
import { analyze } from "eslint-scope";
import type { Program } from "estree";
import { refuseAny } from "../values/options.ts";
import { lostChanges } from "../workflow/guard/lost-changes.ts";
import { unwrapped } from "../workflow/guard/wrapping.ts";
import type { Runnable } from "./registry.ts";

/** The findings are kept for each function, because a program may make a worker or a handler for each request. */
const found = new WeakMap<object, readonly string[]>();

/** @throws SlctError `bad_request` */
export function checkSource({ name, run }: Pick<Runnable, "name" | "run">): void {
  for (const code of unwrapped(run)) {
    const messages = found.get(code) ?? findingsOf(Function.prototype.toString.call(code));
    found.set(code, messages);
    refuseAny(`workflow ${name}`, messages);
  }
}

/** A bound function has no source, and so no findings. */
function findingsOf(source: string): string[] {
  const tree = treeOf(`(${source})`) ?? treeOf(`({${source}})`);
  if (tree === undefined) return [];
  const scopes = analyze(tree, { ecmaVersion: 2022, sourceType: "module" });
  link(tree);
  return [...new Set(lostChanges(scopes).flatMap(({ message, isOfVars }) => (isOfVars ? [] : message)))];
}

function treeOf(source: string): Program | undefined {
  const inAnyPlace = { allowImportExportEverywhere: true, allowSuperOutsideMethod: true, checkPrivateFields: false };
  try {
    return parse(source, { ecmaVersion: "latest", ranges: true, ...inAnyPlace }) as Program;
  } catch {
    return undefined;
  }
}

function link(parent: object): void {
  for (const child of Object.values(parent).flat() as unknown[]) {
    if (typeof child !== "object" || child === null || !("type" in child)) continue;
    link(Object.defineProperty(child, "parent", { value: parent, configurable: true }));
  }
}
