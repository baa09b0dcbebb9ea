/**
 * Finds the error codes that a source file writes as literals.
 */
import ts from "typescript";

/** The first argument of `new SlctError`, and the value of anything that is named `code` or `…Code`. */
export function codesIn(text: string): string[] {
  const codes: string[] = [];
  const visit = (node: ts.Node): void => {
    codes.push(...literalsOf(codeOf(node)));
    ts.forEachChild(node, visit);
  };
  visit(ts.createSourceFile("source.ts", text, ts.ScriptTarget.Latest, true));
  return codes;
}

function codeOf(node: ts.Node): ts.Expression | undefined {
  if (ts.isNewExpression(node)) return node.expression.getText() === "SlctError" ? node.arguments?.[0] : undefined;
  const isNamed = ts.isPropertyAssignment(node) || ts.isVariableDeclaration(node);
  return isNamed && /^code$|[a-z]Code$/.test(node.name.getText()) ? node.initializer : undefined;
}

function literalsOf(value: ts.Expression | undefined): string[] {
  if (value === undefined) return [];
  if (ts.isConditionalExpression(value)) return [value.whenTrue, value.whenFalse].flatMap(literalsOf);
  if (ts.isAsExpression(value)) return literalsOf(value.expression);
  return ts.isStringLiteral(value) ? [value.text] : [];
}
