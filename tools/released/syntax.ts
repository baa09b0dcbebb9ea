/**
 * Reads what a TypeScript module imports, exports, declares and mentions. Types do not count, because they are erased.
 */
import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import ts from "typescript";

/** A value that a module takes from another module of the repository. */
export interface Binding {
  /** The name in the module that takes it. */
  readonly local: string;
  /** The path of the other module, from the root. */
  readonly path: string;
  /** The name in the other module, or `*` for all of it. */
  readonly name: string;
  /** The statement is `export … from`. */
  readonly isExported: boolean;
}

export interface Mentions {
  readonly names: ReadonlySet<string>;
  readonly strings: readonly string[];
}

export function parse(root: string, path: string): ts.SourceFile {
  return ts.createSourceFile(path, readFileSync(join(root, path), "utf8"), ts.ScriptTarget.Latest, true);
}

/** The values that the module imports, or exports from another one. An import without names has the local name "". */
export function bindingsOf(module: ts.SourceFile): Binding[] {
  return module.statements.flatMap((statement) => {
    if (!ts.isImportDeclaration(statement) && !ts.isExportDeclaration(statement)) return [];
    const { moduleSpecifier } = statement;
    if (moduleSpecifier === undefined || !ts.isStringLiteral(moduleSpecifier)) return [];
    if (!moduleSpecifier.text.startsWith(".")) return [];
    const path = posix.join(posix.dirname(module.fileName), moduleSpecifier.text).replace(/\.js$/, ".ts");
    return namesTakenBy(statement).map((names) => ({ ...names, path, isExported: ts.isExportDeclaration(statement) }));
  });
}

function namesTakenBy(statement: ts.ImportDeclaration | ts.ExportDeclaration): Pick<Binding, "local" | "name">[] {
  const list = ts.isImportDeclaration(statement) ? statement.importClause?.namedBindings : statement.exportClause;
  if (list === undefined) return [{ local: "", name: "*" }];
  const named = "elements" in list ? [...list.elements] : [list];
  return named
    .filter((one) => !ts.isTypeOnlyImportOrExportDeclaration(one))
    .map((one) => {
      const isSingle = ts.isImportSpecifier(one) || ts.isExportSpecifier(one);
      return { local: one.name.text, name: isSingle ? (one.propertyName ?? one.name).text : "*" };
    });
}

/** The names of the values that the module declares and exports. */
export function declaredExportsOf(module: ts.SourceFile): string[] {
  const isExported = (statement: ts.Statement) =>
    ts.canHaveModifiers(statement) &&
    (ts.getModifiers(statement) ?? []).some(({ kind }) => kind === ts.SyntaxKind.ExportKeyword);
  return module.statements.filter(isExported).flatMap(namesDeclaredBy);
}

export function namesDeclaredBy(node: ts.Node): string[] {
  if (ts.isVariableStatement(node)) return node.declarationList.declarations.flatMap(namesDeclaredBy);
  if (ts.isFunctionDeclaration(node) || ts.isClassDeclaration(node)) return node.name ? [node.name.text] : [];
  if (!ts.isVariableDeclaration(node) && !ts.isBindingElement(node)) return [];
  return ts.isIdentifier(node.name) ? [node.name.text] : node.name.elements.flatMap(namesDeclaredBy);
}

/** The names that the code uses but does not declare itself, and its strings. An import uses no name. */
export function mentionsOf(code: ts.Node, skipped: ReadonlyMap<ts.Node, unknown> = new Map()): Mentions {
  const names = new Set<string>();
  const strings: string[] = [];
  const visit = (node: ts.Node, outer: readonly string[]): void => {
    if (skipped.has(node)) return;
    if (ts.isTypeNode(node) && !ts.isExpressionWithTypeArguments(node)) return;
    if (ts.isStringLiteralLike(node) || ts.isTemplateLiteralToken(node)) strings.push(node.text);
    if (ts.isIdentifier(node) && isUse(node) && !outer.includes(node.text)) names.add(node.text);
    const own = namesInScopeOf(node);
    const declared = own.length === 0 ? outer : [...outer, ...own];
    ts.forEachChild(node, (child) => visit(child, declared));
  };
  visit(code, []);
  return { names, strings };
}

function namesInScopeOf(node: ts.Node): string[] {
  if (ts.isBlock(node)) return node.statements.flatMap(namesDeclaredBy);
  if (!ts.isFunctionLike(node)) return [];
  return node.parameters.flatMap(({ name }) =>
    ts.isIdentifier(name) ? [name.text] : name.elements.flatMap(namesDeclaredBy),
  );
}

/** The name of a member or of a declaration refers to no variable, except in `{ name }`. */
function isUse(identifier: ts.Identifier): boolean {
  const parent: ts.Node & { readonly name?: ts.Node; readonly propertyName?: ts.Node } = identifier.parent;
  if (ts.isShorthandPropertyAssignment(parent)) return true;
  return parent.name !== identifier && parent.propertyName !== identifier;
}
