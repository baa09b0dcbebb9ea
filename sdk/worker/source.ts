/**
 * Reads the source of workflows, and warns of the outer variables whose changes a crash would lose.
 *
 * The SDK does not import the parser, because `slct-sdk` has no dependencies, and a bundler would include it. A worker
 * loads it from the installed package. Where that is not possible, the worker says so.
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

const uncheckedText = "the worker cannot look for outer variables whose changes a crash would lose";
const noParserText = `${uncheckedText}. Install acorn and eslint-scope beside the program, or use the rule of slct/eslint`;
const noSourceText = `${uncheckedText}, because it cannot read this function. Do not bind it, or use the rule of slct/eslint`;

/**
 * Checks the workflows of a worker soon after its start. A test cluster, which has its own clock, checks them itself.
 * @returns a function that cancels the check
 */
export function checkSourcesLater(options: RuntimeOptions, warn: (message: string) => void): () => void {
  const { workflows = [], guard, clock = systemClock } = options;
  if (workflows.length === 0 || guard === "off" || clock !== systemClock) return () => undefined;
  return clock.after(checkAfterMs, () => {
    const parser = installedParser();
    const functions = workflows.flatMap(({ name, run }) => unwrapped(run).map((code) => ({ name, code })));
    if (parser === undefined)
      return functions.some(({ code }) => mayLoseChanges(code)) ? warn(noParserText) : undefined;
    for (const { name, code } of functions)
      for (const message of findingsOf(code, parser)) warn(`workflow ${name}: ${message}`);
  });
}

function findingsOf(code: object, parser: Parser): string[] {
  try {
    const scopes = scopesOf(code, parser);
    return scopes ? lostChanges(scopes).map(({ message }) => message) : [noSourceText];
  } catch {
    // The parser may have a version that does not fit. That must not end the worker.
    return [noSourceText];
  }
}

/** A rough test without a parser. It is false for code that has no step or loop, or that only declares variables. */
function mayLoseChanges(code: object): boolean {
  const source = Function.prototype.toString.call(code).replace(/\b(const|let|var)\b[^=;()\n]*=/g, "");
  const change =
    /\+\+|--|[^=!<>]=[^=>]|\bdelete\b|\.(push|pop|shift|unshift|splice|sort|reverse|fill|add|set|clear|assign)\(/;
  return /\.(step|loop)\(/.test(source) && change.test(source);
}

/** A bundle has left its package, so it looks where the program's own packages are. */
function installedParser(): Parser | undefined {
  const { process } = globalThis as { process?: Partial<typeof globalThis.process> };
  const folder = packageFolder();
  const requireAt = (file = "") => process?.getBuiltinModule?.("module").createRequire(file);
  const program = process?.argv?.[1];
  const loaders = [
    () => requireAt(`${folder ?? ""}package.json`),
    () => requireAt(requireAt(program)?.resolve("slct/package.json")),
    () => requireAt(program),
  ];
  for (const loader of loaders) {
    try {
      const load = loader();
      if (load)
        return { ...(load("acorn") as Pick<Parser, "parse">), ...(load("eslint-scope") as Pick<Parser, "analyze">) };
    } catch {
      continue;
    }
  }
  return undefined;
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
