/**
 * Finds in source code the variables of a workflow that a loop or a step changes. A replay executes neither finished
 * iterations nor finished steps, so such a variable has another value after a crash.
 */
import type { Reference, Scope, ScopeManager, Variable } from "eslint-scope";
import type { Expression, Node } from "estree";

/** A node of a syntax tree, as ESLint has it. */
export type Linked = Node & { readonly parent?: Linked };

export interface LostChange {
  readonly node: Node;
  readonly message: string;
  /** A step changes `p.vars`. A worker notices that when it happens. */
  readonly isOfVars?: true;
}

/** A function that is given to a method of `p`. */
interface Part {
  readonly scope: Scope;
  readonly method: string;
  /** The function that has this `p` as a parameter. */
  readonly owner: Scope;
}

const partMethods = /^(loop|step|go|scope|defer)$/;
const listMethods = /^(push|pop|shift|unshift|splice|sort|reverse|fill)$/;
const collectionMethods = /^(add|set|delete|clear)$/;

const advice = {
  vars: '"vars" is changed in a step, which pauses the run: return the value from the step, and assign it in the workflow',
  loop: "is changed in a loop and declared outside of it. A crash loses the change: keep the value in the carry",
  step: "is changed in a step and read later. A crash loses the change: return the value from the step",
};

export function lostChanges({ scopes }: ScopeManager): LostChange[] {
  return scopes.flatMap(({ variables }) =>
    variables.flatMap((variable) =>
      variable.references.flatMap((reference): LostChange[] => {
        if (isChangeInStep(reference, variable))
          return [{ node: reference.identifier as Node, message: advice.vars, isOfVars: true }];
        const part = isChange(reference, variable) && losingPartOf(reference, variable);
        return part ? [{ node: reference.identifier as Node, message: `"${variable.name}" ${advice[part]}` }] : [];
      }),
    ),
  );
}

/** Whether a step changes `p.vars` through this reference to a `p`, or to its `vars`. */
function isChangeInStep({ identifier, from }: Reference, variable: Variable): boolean {
  let member = identifier as Linked;
  while (member.parent?.type === "MemberExpression" && member.parent.object === member) member = member.parent;
  const use = member.parent;
  if (kindOf(variable) !== "parameter" || !isOfVars(member) || use === undefined) return false;
  const isCalled = use.type === "CallExpression" && use.callee === member;
  const method = isCalled && member.type === "MemberExpression" ? nameOf(member.property) : "";
  const changes =
    (use.type === "AssignmentExpression" && use.left === member) ||
    (use.type === "UnaryExpression" && use.operator === "delete") ||
    use.type === "UpdateExpression" ||
    listMethods.test(method) ||
    isAssignedTo(member);
  return changes && partsAround(from, variable).some(({ method }) => method === "step");
}

function losingPartOf(change: Reference, variable: Variable): keyof typeof advice | undefined {
  const parts = partsAround(change.from, variable);
  const inWorkflow = parts.filter((part) => outwards(variable.scope).includes(workflowOf(part)));
  const reads = variable.references.filter((one) => one.isRead() && !isChange(one, variable));
  const isIn = (read: Reference, { scope }: Part) =>
    partsAround(read.from, variable).some((one) => one.scope === scope);
  const isReadLater = (part: Part) => reads.some((read) => !isIn(read, part) && mayFollow(read, part, variable));
  // The next iteration of a loop reads what this one has changed.
  const isReadAgain = (part: Part) => reads.some((read) => isIn(read, part)) || isReadLater(part);
  if (inWorkflow.some((part) => part.method === "loop" && isReadAgain(part))) return "loop";
  return inWorkflow.some((part) => part.method === "step" && isReadLater(part)) ? "step" : undefined;
}

/** Whether a read may execute after the part: it stands behind it, or in a function or a loop that may execute later. */
function mayFollow({ identifier, from }: Reference, { scope }: Part, variable: Variable): boolean {
  const [start = 0] = identifier.range ?? [];
  const [partStart = 0] = scope.block.range ?? [];
  if (start > partStart || from.variableScope !== variable.scope.variableScope) return true;
  for (let node = identifier as Linked | undefined; node && node !== variable.scope.block; node = node.parent)
    if (/^(For|While|DoWhile)/.test(node.type) && (node.range?.[1] ?? 0) > partStart) return true;
  return false;
}

/** The parts that execute the code of `from`, also through local functions, and that do not declare the variable. */
function partsAround(from: Scope, variable: Variable, seen = new Set<Scope>()): Part[] {
  const around = outwards(from);
  return around.slice(0, around.indexOf(variable.scope)).flatMap((scope) => {
    if (seen.has(scope)) return [];
    seen.add(scope);
    const users = usesOf(scope).flatMap(
      (use) => partIn((use.identifier as Linked).parent, use.from, scope) ?? partsAround(use.from, variable, seen),
    );
    return [partOf(scope) ?? [], users].flat();
  });
}

/** The places where a function with a name is called, or is given to a call. */
function usesOf({ type, block, upper }: Scope): Reference[] {
  if (type !== "function" || upper === null) return [];
  const declaration = block.type === "FunctionDeclaration" ? block : (block as Linked).parent;
  const variables = outwards(upper).flatMap((scope) => scope.variables);
  const named = variables.find(({ defs: [first] }) => first?.type !== "Parameter" && first?.node === declaration);
  return named?.references.filter(({ identifier }) => (identifier as Linked).parent?.type === "CallExpression") ?? [];
}

function outwards(scope: Scope): Scope[] {
  return scope.upper ? [scope, ...outwards(scope.upper)] : [scope];
}

function partOf(scope: Scope): Part | undefined {
  return scope.type === "function" ? partIn((scope.block as Linked).parent, scope, scope) : undefined;
}

/** The function `scope` as a part, if `call` is a call of a method of `p`. @param from the scope that sees this `p` */
function partIn(call: Linked | undefined, from: Scope, scope: Scope): Part | undefined {
  if (call?.type !== "CallExpression" || call.callee.type !== "MemberExpression") return;
  const method = nameOf(call.callee.property);
  const { object } = call.callee;
  const p = outwards(from)
    .flatMap(({ references }) => references)
    .find(({ identifier }) => identifier === object)?.resolved;
  return partMethods.test(method) && p?.defs[0]?.type === "Parameter" ? { scope, method, owner: p.scope } : undefined;
}

/** The outermost function that gets a `p`. Variables outside of it do not belong to a workflow. */
function workflowOf({ owner }: Part): Scope {
  const outer = partOf(owner);
  return outer ? workflowOf(outer) : owner;
}

function isChange(reference: Reference, variable: Variable): boolean {
  if (reference.isWrite()) return !reference.init && !isLazy((reference.identifier as Linked).parent);
  const kind = kindOf(variable);
  let member = reference.identifier as Linked;
  while (member.parent?.type === "MemberExpression" && member.parent.object === member) member = member.parent;
  const use = member.parent;
  if (kind !== undefined && isAssignedTo(member)) return !isOfVars(member);
  if (kind === undefined || member.type !== "MemberExpression" || use === undefined) return false;
  if (kind === "parameter" && isOfVars(member)) return false;
  if (use.type === "AssignmentExpression") return use.left === member && !isLazy(use);
  if (use.type === "UnaryExpression") return use.operator === "delete";
  if (use.type !== "CallExpression" || use.callee !== member) return use.type === "UpdateExpression";
  // A parameter may be a client, whose `push` changes nothing here.
  if (kind === "parameter") return false;
  return (kind === "collection" ? collectionMethods : listMethods).test(nameOf(member.property));
}

/** Whether the node is the first argument of `Object.assign`. */
function isAssignedTo(node: Linked): boolean {
  const call = node.parent;
  if (call?.type !== "CallExpression" || call.arguments[0] !== node || call.callee.type !== "MemberExpression")
    return false;
  return nameOf(call.callee.object) === "Object" && nameOf(call.callee.property) === "assign";
}

/** The run stores each change that a loop makes to `p.vars`. */
function isOfVars(node: Node): boolean {
  if (node.type !== "MemberExpression") return nameOf(node) === "vars";
  return nameOf(node.property) === "vars" || isOfVars(node.object);
}

/** An assignment such as `connection ??= connect()` loses nothing, because it is repeated when it is needed. */
function isLazy(node: Node | undefined): boolean {
  return node?.type === "AssignmentExpression" && node.operator === "??=";
}

/** Only data that the workflow has made or received counts, because `redis.set(…)` loses nothing. */
function kindOf({ defs: [definition] }: Variable): "data" | "collection" | "parameter" | undefined {
  if (definition?.type === "Parameter") return "parameter";
  const node = definition?.node as Node | undefined;
  const made = node?.type === "VariableDeclarator" && node.id.type === "Identifier" ? bare(node.init) : undefined;
  if (made?.type === "ArrayExpression" || made?.type === "ObjectExpression") return "data";
  // A compiler for an older target turns `await` into `yield`.
  const isAwaited = made?.type === "AwaitExpression" || made?.type === "YieldExpression";
  if (isAwaited && made.argument && isStep(made.argument)) return "data";
  return made?.type === "NewExpression" && /^(Map|Set)$/.test(nameOf(made.callee)) ? "collection" : undefined;
}

function isStep(node: Node): boolean {
  if (node.type !== "CallExpression" || node.callee.type !== "MemberExpression") return false;
  return nameOf(node.callee.property) === "step";
}

/**
 * The expression without TypeScript's `as` and `satisfies`, and without the counter of a coverage tool: `(count++,
 * [])`.
 */
function bare(node: Expression | null | undefined): Expression | undefined {
  if (node?.type === "SequenceExpression") return bare(node.expressions.at(-1));
  return node?.type.startsWith("TS") && "expression" in node
    ? bare(node.expression as Expression)
    : (node ?? undefined);
}

function nameOf(node: Node): string {
  return node.type === "Identifier" ? node.name : "";
}
