/**
 * Cuts all code that needs internals of the product out of a release's tests, their helpers and their programs.
 *
 * A declaration that mentions an internal name is internal too, and so is each test that mentions one. Any other
 * statement that does so, such as a hook, takes its whole `describe` or module with it.
 */
import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { isProduct, type Product } from "./product.js";
import { foreignAddress, injectsFaults } from "./rules.js";
import { bindingsOf, mentionsOf, namesDeclaredBy, parse, type Binding } from "./syntax.js";

export interface Pruned {
  /** The source without the internal code. All lines keep their numbers. */
  readonly text: string;
  /** The internal name without which the module cannot load. */
  readonly needs: string | undefined;
  /** For each name of the module that was cut, the internal name that it needs. */
  readonly cutNames: ReadonlyMap<string, string>;
  readonly cutTests: readonly CutTest[];
  /** Whether the module, or a module that it imports for its effects, still declares a test. */
  readonly hasTests: boolean;
  /** Whether the remaining code imports the package or starts its program, directly or through other modules. */
  readonly usesPackage: boolean;
  /** A hash of the remaining code, with the modules, programs, pages and transcripts that it names. */
  readonly hash: string;
}

export interface CutTest {
  readonly title: string;
  readonly needs: string;
}

/** What was found in a list of statements. */
interface Cuts {
  readonly needs: string | undefined;
  readonly names: ReadonlyMap<string, string>;
  readonly statements: ReadonlyMap<ts.Statement, string>;
}

/** The names with which the tests of the releases start the program. */
const starters = ["mainFile", "startNode", "clusterScript"];

const unknown: Pruned = {
  text: "",
  needs: undefined,
  cutNames: new Map(),
  cutTests: [],
  hasTests: false,
  usesPackage: false,
  hash: "",
};

export class Pruner {
  /** The pruned modules, by their paths from the root. */
  readonly modules = new Map<string, Pruned>();
  /** The names that these modules take from each module of the product. */
  readonly taken = new Map<string, Set<string>>();
  readonly #root: string;
  readonly #product: Product;

  constructor(root: string, product: Product) {
    this.#root = root;
    this.#product = product;
  }

  prune(path: string): Pruned {
    const known = this.modules.get(path);
    if (known !== undefined) return known;
    // A program may name itself, or a module that imports it.
    this.modules.set(path, unknown);
    const pruned = this.#pruneModule(parse(this.#root, path));
    this.modules.set(path, pruned);
    return pruned;
  }

  #pruneModule(module: ts.SourceFile): Pruned {
    const bindings = bindingsOf(module).filter(({ path }) => existsSync(join(this.#root, path)));
    const imported = new Map<string, string>();
    for (const binding of bindings) {
      const needs = injectsFaults(module.fileName, binding.name) ? binding.name : this.#needsOf(binding);
      if (needs !== undefined) imported.set(binding.local, needs);
    }
    const code = module.statements.filter((one) => !ts.isImportDeclaration(one) && !ts.isExportDeclaration(one));
    const cuts = this.#cut(code, imported);
    const text = without(module, [...cuts.statements.keys()]);
    const suites = bindings.filter(({ local }) => local === "").map(({ path }) => this.prune(path));
    const cutTests = [...cuts.statements].flatMap(([statement, needs]) =>
      testsIn(statement).map((title) => ({ title, needs })),
    );
    const remaining = mentionsOf(module, cuts.statements);
    const used = bindings.filter(({ local, isExported }) => local === "" || isExported || remaining.names.has(local));
    return {
      text,
      needs: imported.get("") ?? cuts.needs,
      cutNames: cuts.names,
      cutTests: [...cutTests, ...suites.flatMap((suite) => suite.cutTests)],
      hasTests: testsIn(module).length > cutTests.length || suites.some((suite) => suite.hasTests),
      usesPackage:
        used.some((binding) => this.#leadsToPackage(binding)) ||
        remaining.strings.some((string) => /(^|")slct\/[a-z]|\bmain\.js$/.test(string)),
      hash: this.#hashOf(text, used, remaining.strings),
    };
  }

  #hashOf(text: string, used: readonly Binding[], strings: readonly string[]): string {
    const paths = [...used.map(({ path }) => path), ...strings.flatMap((string) => this.#modulesIn(string))];
    // The scripts only start nodes.
    const hashes = paths
      .filter((path) => !isProduct(path) && !path.startsWith("scripts/"))
      .map((path) => this.prune(path).hash);
    // The code computes the paths of other files, so these count as different in each release.
    const readsFiles = strings.some((string) => /\.(md|txt)$|(^|\/)(docs|examples)(\/|$)/.test(string));
    return hash("sha256", [text, ...hashes, readsFiles ? this.#root : ""].join());
  }

  #needsOf({ path, name }: Pick<Binding, "path" | "name">): string | undefined {
    if (!isProduct(path)) {
      const { needs, cutNames } = this.prune(path);
      return needs ?? cutNames.get(name);
    }
    if (this.#product.supplierOf(path, name).kind === "internal") return name === "*" ? path : `${name} of ${path}`;
    this.taken.set(path, new Set(this.taken.get(path)).add(name));
    return undefined;
  }

  #leadsToPackage({ path, name }: Binding): boolean {
    if (starters.includes(name)) return true;
    if (!isProduct(path)) return this.prune(path).usesPackage;
    return this.#product.supplierOf(path, name).kind === "exported";
  }

  /** @param outer the internal name that each name of the enclosing scope needs */
  #cut(code: readonly ts.Statement[], outer: ReadonlyMap<string, string>): Cuts {
    const names = new Map(outer);
    for (const name of code.flatMap(namesDeclaredBy)) names.delete(name);
    const statements = new Map<ts.Statement, string>();
    const declarations = code.filter((statement) => namesDeclaredBy(statement).length > 0);
    for (let cutBefore = -1; statements.size > cutBefore;) {
      cutBefore = statements.size;
      for (const declaration of declarations.filter((one) => !statements.has(one))) {
        const needs = this.#needsOfCode(declaration, names);
        if (needs === undefined) continue;
        statements.set(declaration, needs);
        for (const name of namesDeclaredBy(declaration)) names.set(name, needs);
      }
    }
    for (const statement of code.filter((one) => !declarations.includes(one))) {
      const needs = this.#needsOfCode(statement, names);
      if (needs === undefined) continue;
      const inner = this.#cutSuite(statement, names);
      if (inner !== undefined) for (const [one, its] of inner.statements) statements.set(one, its);
      else if (testsIn(statement).length > 0) statements.set(statement, needs);
      else return { needs, names, statements };
    }
    return { needs: undefined, names, statements };
  }

  /** @returns undefined unless the statement is a `describe` that keeps a test */
  #cutSuite(statement: ts.Statement, names: ReadonlyMap<string, string>): Cuts | undefined {
    if (!ts.isExpressionStatement(statement) || !ts.isCallExpression(statement.expression)) return undefined;
    const call = statement.expression;
    const last = call.arguments.at(-1);
    if (firstNameOf(call) !== "describe" || !last || !ts.isArrowFunction(last) || !ts.isBlock(last.body))
      return undefined;
    const head = [call.expression, ...call.arguments.slice(0, -1)];
    if (head.some((part) => this.#needsOfCode(part, names) !== undefined)) return undefined;
    const cuts = this.#cut(last.body.statements, names);
    const keepsTest = testsIn(statement).length > [...cuts.statements.keys()].flatMap(testsIn).length;
    return cuts.needs === undefined && keepsTest ? cuts : undefined;
  }

  #needsOfCode(code: ts.Node, names: ReadonlyMap<string, string>): string | undefined {
    const mentions = mentionsOf(code);
    const direct = [...mentions.names].map((name) => names.get(name));
    const started = mentions.strings.flatMap((text) => this.#modulesIn(text));
    const addresses = mentions.strings.map((text) => foreignAddress.exec(text)?.[0]);
    return [...direct, ...started.map((path) => this.#needsOf({ path, name: "*" })), ...addresses].find(Boolean);
  }

  /** The sources of the built files that a string names, such as `dist/scripts/dev.js`. */
  #modulesIn(text: string): string[] {
    return [...text.matchAll(/([a-z][\w-]*(?:\/[\w-]+)+)\.js\b/g)]
      .map(([, path = ""]) => `${path.replace(/^(.*\/)?dist\//, "")}.ts`)
      .filter((path) => existsSync(join(this.#root, path)));
  }
}

/** The titles of the calls of `test` in the code, as they are written. A table of cases counts once. */
function testsIn(node: ts.Node): string[] {
  if (ts.isCallExpression(node) && ["test", "it"].includes(firstNameOf(node) ?? "")) {
    const [title] = node.arguments;
    return [title !== undefined && ts.isStringLiteralLike(title) ? title.text : (title?.getText() ?? "")];
  }
  const titles: string[] = [];
  ts.forEachChild(node, (child) => {
    titles.push(...testsIn(child));
  });
  return titles;
}

/** The name with which a chain of calls begins: `test` in `test.each(rows)(…)`. */
function firstNameOf(expression: ts.Expression): string | undefined {
  if (ts.isIdentifier(expression)) return expression.text;
  const isLink = ts.isCallExpression(expression) || ts.isPropertyAccessExpression(expression);
  return isLink ? firstNameOf(expression.expression) : undefined;
}

function without(module: ts.SourceFile, statements: readonly ts.Statement[]): string {
  return statements.reduce((text, statement) => {
    const blank = statement.getText().replace(/[^\n]/g, " ");
    return text.slice(0, statement.getStart()) + blank + text.slice(statement.end);
  }, module.text);
}
