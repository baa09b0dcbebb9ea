/**
 * Reads the source of workflows, and warns of the outer variables whose changes a crash would lose.
 *
 * The SDK does not import the parser, because `slct-sdk` has no dependencies, and a bundler would include it. A worker
 * loads it from the installed package. Where that is not possible, the worker checks nothing.
 */
import type { parse } from "acorn";
import type { analyze, ScopeManager } from "eslint-scope";
import type { Program } from "estree";
import { systemClock } from "../client/clock.js";
import { packageFolder } from "../values/frames.js";
import { lostChanges } from "../workflow/lost-changes.js";
import { unwrapped } from "../workflow/wrapping.js";
import type { RuntimeOptions } from "./runtime.js";

/** The functions of `acorn` and `eslint-scope`. */
export interface Parser {
  readonly parse: typeof parse;
  readonly analyze: typeof analyze;
}

/** Loading the parser blocks the event loop, so it waits until the worker has started. */
const checkAfterMs = 1000;

/**
 * Checks the workflows of a worker soon after its start. A test cluster, which has its own clock, checks them itself.
 * @returns a function that cancels the check
 */
export function checkSourcesLater(options: RuntimeOptions, warn: (message: string) => void): () => void {
  const { workflows = [], processes: definitions = [], guard, clock = systemClock } = options;
  const all = [...workflows, ...definitions];
  if (all.length === 0 || guard === "off" || clock !== systemClock) return () => undefined;
  return clock.after(checkAfterMs, () => {
    try {
      const parser = installedParser();
      if (parser === undefined) return;
      for (const { name, run } of all) {
        const scopes = unwrapped(run).flatMap((code) => scopesOf(code, parser) ?? []);
        for (const { message } of scopes.flatMap(lostChanges)) warn(`workflow ${name}: ${message}`);
      }
    } catch {
      // The parser is not installed, or has a version that does not fit. That must not end the worker.
    }
  });
}

/** @throws Error if the parser is not installed */
function installedParser(): Parser | undefined {
  const { process } = globalThis as { process?: Partial<typeof globalThis.process> };
  const folder = packageFolder();
  if (folder === null || process?.getBuiltinModule === undefined) return undefined;
  const load = process.getBuiltinModule("module").createRequire(`${folder}package.json`);
  return { ...(load("acorn") as Pick<Parser, "parse">), ...(load("eslint-scope") as Pick<Parser, "analyze">) };
}

/** The scopes of a function or a method. Undefined for a bound function, which has no source. */
export function scopesOf(code: object, parser: Parser): ScopeManager | undefined {
  const source = Function.prototype.toString.call(code);
  const tree = treeOf(`(${source})`, parser) ?? treeOf(`({${source}})`, parser);
  if (tree === undefined) return undefined;
  const scopes = parser.analyze(tree, { ecmaVersion: 2022, sourceType: "module" });
  link(tree);
  return scopes;
}

function treeOf(source: string, parser: Parser): Program | undefined {
  const inAnyPlace = { allowImportExportEverywhere: true, allowSuperOutsideMethod: true, checkPrivateFields: false };
  try {
    return parser.parse(source, { ecmaVersion: "latest", ranges: true, ...inAnyPlace }) as Program;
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
