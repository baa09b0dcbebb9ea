/**
 * The source files of the project as syntax trees, and what they import: ground for the tidy test.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import ts from "typescript";

export const root = join(import.meta.dirname, "..", "..");

export interface Import {
  /** A path from the root (`raft/types.ts`) or the name of a package (`node:fs`, `pino`). */
  readonly target: string;
  /** Erased at compile time. */
  readonly typeOnly: boolean;
  readonly line: number;
}

export interface Source {
  /** From the root, with `/`. */
  readonly path: string;
  readonly text: string;
  readonly tree: ts.SourceFile;
  readonly imports: readonly Import[];
}

/** What .gitignore names, and git's own folder. */
const ignored = /^(\.git|(tools\/site\/)?node_modules|tools\/site\/pages|python\/build|dist|\.slct|bench-out)$/;

/**
 * The files of the project, from the root. It works without git, as in a source archive.
 * @param patterns a folder, or a path with one `*` for any text, which may include `/`
 */
export function listFiles(...patterns: string[]): string[] {
  const fits = (path: string, pattern: string) => {
    const [start = "", end] = pattern.split("*");
    return end === undefined ? `${path}/`.startsWith(`${start}/`) : path.startsWith(start) && path.endsWith(end);
  };
  return walk(".")
    .filter((path) => patterns.some((pattern) => fits(path, pattern)))
    .sort();
}

function walk(folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = posix.join(folder, entry.name);
    if (ignored.test(path)) return [];
    return entry.isDirectory() ? walk(path) : [path];
  });
}

export function readSource(path: string): Source {
  return parseSource(path, readFileSync(join(root, path), "utf8"));
}

export function parseSource(path: string, text: string): Source {
  const tree = ts.createSourceFile(path, text, ts.ScriptTarget.ES2023, true);
  return { path, text, tree, imports: findImports(path, tree) };
}

/** Depth first, parents before children. */
export function nodesOf(tree: ts.Node): ts.Node[] {
  const nodes: ts.Node[] = [];
  const visit = (node: ts.Node) => {
    nodes.push(node);
    ts.forEachChild(node, visit);
  };
  visit(tree);
  return nodes;
}

export function lineOf(tree: ts.SourceFile, node: ts.Node): number {
  return tree.getLineAndCharacterOfPosition(node.getStart(tree)).line + 1;
}

function findImports(path: string, tree: ts.SourceFile): Import[] {
  const found: Import[] = [];
  for (const node of nodesOf(tree)) {
    const add = (specifier: ts.Node | undefined, typeOnly: boolean) => {
      if (specifier !== undefined && ts.isStringLiteralLike(specifier)) {
        found.push({ target: resolve(path, specifier.text), typeOnly, line: lineOf(tree, node) });
      }
    };
    if (ts.isImportDeclaration(node)) add(node.moduleSpecifier, isTypeOnly(node.importClause));
    if (ts.isExportDeclaration(node)) add(node.moduleSpecifier, node.isTypeOnly);
    if (ts.isImportTypeNode(node) && ts.isLiteralTypeNode(node.argument)) add(node.argument.literal, true);
    if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword)
      add(node.arguments[0], false);
  }
  return found;
}

function isTypeOnly(clause: ts.ImportClause | undefined): boolean {
  if (clause === undefined) return false;
  if (clause.phaseModifier === ts.SyntaxKind.TypeKeyword) return true;
  const { name, namedBindings } = clause;
  if (name !== undefined || namedBindings === undefined || !ts.isNamedImports(namedBindings)) return false;
  return namedBindings.elements.every((element) => element.isTypeOnly);
}

function resolve(from: string, specifier: string): string {
  return specifier.startsWith(".") ? posix.join(posix.dirname(from), specifier) : specifier;
}
