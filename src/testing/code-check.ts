/**
 * Reads the source of a workflow, and warns of what a test without a crash would not show.
 */
import { parse } from "acorn";
import { analyze } from "eslint-scope";
import type { Program } from "estree";
import { lostChanges } from "../../sdk/workflow/lost-changes.js";
import { unwrapped } from "../../sdk/workflow/wrapping.js";
import type { Runnable } from "../../sdk/worker/registry.js";
import { randomIds } from "./random-ids.js";

/** The findings are cached for each function, because `explore` starts hundreds of workers with the same code. */
const found = new WeakMap<object, readonly string[]>();

export function codeWarnings({ name, run }: Runnable): string[] {
  return unwrapped(run).flatMap((code) => {
    const messages = found.get(code) ?? messagesOf(Function.prototype.toString.call(code));
    found.set(code, messages);
    return messages.map((message) => `workflow ${name}: ${message}`);
  });
}

function messagesOf(source: string): string[] {
  // A function or a method. A bound function has no source.
  const tree = treeOf(`(${source})`) ?? treeOf(`({${source}})`);
  if (tree === undefined) return [];
  const scopes = analyze(tree, { ecmaVersion: 2022, sourceType: "module" });
  link(tree);
  return [...lostChanges(scopes).map(({ message }) => message), ...randomIds(scopes)];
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
