/**
 * A plugin for oxlint, with the rules that keep one thought on a line of the product. None of them needs types.
 */

const conditionalSpread = 'SpreadElement[argument.type="LogicalExpression"][argument.operator="&&"]';
const op = ':matches([left.name="Op"], [left.property.name="Op"])';
const number = "Literal[raw=/^\\d/]";

const densePatterns = [
  {
    selector:
      'UnaryExpression[operator="void"] > :matches(AssignmentExpression, UpdateExpression, LogicalExpression, ConditionalExpression)',
    message: "Write an assignment or a condition as a statement, without `void`.",
  },
  { selector: "SequenceExpression", message: "Write two statements instead of the comma operator." },
  {
    selector: 'VariableDeclarator[id.type="ArrayPattern"] > ArrayExpression.init:not(:has(> SpreadElement))',
    message: "Declare each variable in its own statement.",
  },
  {
    selector: 'AssignmentExpression[left.type="ArrayPattern"] > ArrayExpression.right',
    message: "Assign each variable in its own statement.",
  },
  {
    selector: "ObjectExpression > SpreadElement > ObjectExpression",
    message: "Write these members directly into the outer object.",
  },
  {
    selector: `ObjectExpression > ${conditionalSpread} ~ ${conditionalSpread} ~ ${conditionalSpread}`,
    message: "Use `present({ … })` of protocol/frozen/present.ts for three or more optional members.",
  },
  {
    selector: `Property[key.name="Op"] > ${number}, BinaryExpression${op} > ${number}`,
    message: "Use `caseOps` of protocol/http/case-ops.ts instead of a number.",
  },
];

/** The built-in `no-nested-ternary` would also refuse a chain with one branch on each line, which is easy to read. */
const noNestedTernaryOnOneLine = {
  meta: {
    type: "suggestion",
    schema: [],
    messages: { nested: "Use `if` statements or a table instead of a nested `?:` on one line." },
  },
  create: (context) => ({
    "ConditionalExpression > ConditionalExpression"(node) {
      if (node.parent.loc.start.line === node.parent.loc.end.line) context.report({ node, messageId: "nested" });
    },
  }),
};

const noDenseSyntax = {
  meta: { type: "suggestion", schema: [] },
  create: (context) =>
    Object.fromEntries(
      densePatterns.map(({ selector, message }) => [selector, (node) => context.report({ node, message })]),
    ),
};

export default {
  meta: { name: "clarity" },
  rules: { "no-dense-syntax": noDenseSyntax, "no-nested-ternary-on-one-line": noNestedTernaryOnOneLine },
};
