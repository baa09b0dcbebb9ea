/**
 * Finds in source code the variables of a workflow that a loop or a step changes. A replay executes neither finished
 * iterations nor finished steps, so such a variable has another value after a crash. Also finds those that the workflow
 * changes before a step has read them, because a step begins only when the workflow waits.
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

/** A use of a variable, or of another variable that holds a part of its value. */
interface Use {
  readonly reference: Reference;
  /** The variable that the reference names. */
  readonly named: Variable;
  /** The fields from the value of the variable down to the part that is used. `*` is a computed one, or any item. */
  readonly path: readonly string[];
  readonly isChange: boolean;
}

const itemMethods = /^(forEach|map|flatMap)$/;
const partMethods = /^(loop|step|go|scope|defer)$/;
const listMethods = /^(push|pop|shift|unshift|splice|sort|reverse|fill)$/;
const collectionMethods = /^(add|set|delete|clear)$/;

const advice = {
  vars: '"vars" is changed in a step, which pauses the run: return the value from the step, and assign it in the workflow',
  loop: "is changed in a loop and declared outside of it. A crash loses the change: keep the value in the carry",
  step: "is changed in a step and read later. A crash loses the change: return the value from the step",
  late: "is changed before a step has read it. The step begins later, and sees the new value: give it a copy in a const",
};

export function lostChanges(manager: ScopeManager): LostChange[] {
  const variables = manager.scopes.flatMap((scope) => scope.variables);
  const found = variables.flatMap((variable) => {
    const ofVars = variable.references
      .filter((reference) => isChangeInStep(reference, variable))
      .map(({ identifier }): LostChange => ({ node: identifier as Node, message: advice.vars, isOfVars: true }));
    const uses = usesOfValue(manager, variable, { kind: kindOf(variable), path: [] });
    const lost = uses.flatMap((change): LostChange[] => {
      const reads = change.isChange ? uses.filter((use) => reaches(use, change)) : [];
      const why = change.isChange && (losingPartOf(change, reads, variable) ?? lateReadOf(change, reads, variable));
      return why ? [{ node: change.reference.identifier as Node, message: `"${variable.name}" ${advice[why]}` }] : [];
    });
    return [...ofVars, ...lost];
  });
  return found.filter(({ node }, at) => found.findIndex((other) => other.node === node) === at);
}

/** The uses of a variable, and of those that get a part of its value by a declaration, a `for … of` or a `forEach`. */
function usesOfValue(
  manager: ScopeManager,
  named: Variable,
  { kind, path: above }: { readonly kind: Kind | undefined; readonly path: readonly string[] },
  seen: readonly Variable[] = [],
): Use[] {
  return named.references.flatMap((reference): Use[] => {
    // A new value of a variable does not change the value that it has come from.
    if (reference.isWrite() && seen.length > 0) return [];
    const { member, fields } = chainOf(reference);
    const isCalled = member.parent?.type === "CallExpression" && member.parent.callee === member;
    const path = [...above, ...(isCalled ? fields.slice(0, -1) : fields)];
    const parts = kind === "data" && !seen.includes(named) ? partsOfValue(manager, member) : [];
    if (parts.length === 0) return [{ reference, named, path, isChange: isChange(reference, kind) }];
    return parts.flatMap(([part, below]) =>
      usesOfValue(manager, part, { kind, path: [...path, ...below] }, [...seen, named]),
    );
  });
}

/** The longest expression `a.b[c]` that begins with the reference. */
function chainOf({ identifier }: Reference): { readonly member: Linked; readonly fields: string[] } {
  let member = identifier as Linked;
  const fields: string[] = [];
  for (
    let above = member.parent;
    above?.type === "MemberExpression" && above.object === member;
    above = member.parent
  ) {
    fields.push(above.computed ? "*" : nameOf(above.property));
    member = above;
  }
  return { member, fields };
}

/** The variables that get the value of this expression or a part of it, each with the path of that part. */
function partsOfValue(manager: ScopeManager, member: Linked): (readonly [Variable, string[]])[] {
  const use = member.parent;
  const bound = (declaration: Node, pattern: Node | undefined, path: string[]): (readonly [Variable, string[]])[] => {
    if (pattern?.type === "ObjectPattern")
      return pattern.properties.flatMap((one) =>
        one.type === "Property" ? bound(declaration, one.value, [...path, nameOf(one.key) || "*"]) : [],
      );
    const variable = manager.getDeclaredVariables(declaration).find((one) => one.identifiers[0] === pattern);
    return variable ? [[variable, path]] : [];
  };
  if (use?.type === "VariableDeclarator" && use.init === member) return bound(use, use.id, []);
  if (use?.type === "ForOfStatement" && use.right === member && use.left.type === "VariableDeclaration")
    return bound(use.left, use.left.declarations[0]?.id, ["*"]);
  if (use?.type !== "CallExpression" || member.type !== "MemberExpression") return [];
  const [each] = use.callee === member && itemMethods.test(nameOf(member.property)) ? use.arguments : [];
  return each && "params" in each ? bound(each, each.params[0], ["*"]) : [];
}

/** Whether `use` reads what `change` changes. `queue.shift()` does both if its value is used. */
function reaches({ reference, path, isChange }: Use, change: Use): boolean {
  const isSame = (one: string, other = one) => one === other || [one, other].includes("*");
  const isOfItem = change.path.length > path.length && path.at(-1) === "length";
  const isRead = isChange ? isTaking(reference) : reference.isRead();
  return isRead && !isOfItem && path.every((field, at) => isSame(field, change.path[at]));
}

function isTaking(reference: Reference): boolean {
  const { member, fields } = chainOf(reference);
  return /^(shift|pop|splice)$/.test(fields.at(-1) ?? "") && member.parent?.parent?.type !== "ExpressionStatement";
}

/** Whether a step changes `p.vars` through this reference to a `p`, or to its `vars`. */
function isChangeInStep(reference: Reference, variable: Variable): boolean {
  const { member } = chainOf(reference);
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
  return changes && partsAround(reference.from, variable).some(({ method }) => method === "step");
}

function losingPartOf(change: Use, reads: readonly Use[], variable: Variable): "loop" | "step" | undefined {
  const parts = partsAround(change.reference.from, variable);
  const inWorkflow = parts.filter((part) => outwards(variable.scope).includes(workflowOf(part)));
  const isIn = ({ reference }: Use, { scope }: Part) =>
    partsAround(reference.from, variable).some((one) => one.scope === scope);
  // Each pass of `for (const row of rows)` has another row.
  const ownerOf = (read: Use) => (read.named === change.named ? read.named : variable);
  const isReadLater = (part: Part) =>
    reads.some((read) =>
      isIn(read, part)
        ? read.isChange && isInLoop(part.scope.block, part, ownerOf(read))
        : mayFollow(read.reference, part, ownerOf(read)),
    );
  // The next iteration of a loop reads what this one has changed.
  const isReadAgain = (part: Part) => reads.some((read) => isIn(read, part)) || isReadLater(part);
  if (inWorkflow.some((part) => part.method === "loop" && isReadAgain(part))) return "loop";
  const isLosing = (part: Part) => part.method === "step" && !isResultOf(part, change.named) && isReadLater(part);
  return inWorkflow.some(isLosing) ? "step" : undefined;
}

/** Whether the result of the step replaces the value of the variable: `order = await p.step(…)`. */
function isResultOf({ scope }: Part, { name }: Variable): boolean {
  const assignment = (scope.block as Linked).parent?.parent?.parent;
  return assignment?.type === "AssignmentExpression" && assignment.operator === "=" && nameOf(assignment.left) === name;
}

/** Finds a step that reads the variable, and whose call is certainly followed by the change before the next `await`. */
function lateReadOf(change: Use, reads: readonly Use[], variable: Variable): "late" | undefined {
  const statement = ancestorsOf(change.reference.identifier as Linked).find(isStatement);
  if (statement?.type !== "ExpressionStatement" || statement.parent?.type !== "BlockStatement") return undefined;
  const before = statement.parent.body.slice(0, statement.parent.body.indexOf(statement) + 1);
  const unawaited = before.slice(before.findLastIndex(waits) + 1);
  const isBegun = ({ scope, method }: Part) =>
    method === "step" &&
    scope.upper?.variableScope === change.reference.from.variableScope &&
    unawaited.some((one) => one !== statement && ancestorsOf(scope.block).includes(one));
  return reads.some(({ reference }) => partsAround(reference.from, variable).some(isBegun)) ? "late" : undefined;
}

function isStatement({ type }: Node): boolean {
  return /(Statement|Declaration)$/.test(type);
}

function ancestorsOf(node: Linked): Linked[] {
  return node.parent ? [node, ...ancestorsOf(node.parent)] : [node];
}

/** Whether the code may wait or jump. A compiler for an older target turns `await` into `yield`. */
function waits(node: unknown): boolean {
  if (typeof node !== "object" || node === null) return false;
  const { type = "" } = node as Partial<Node>;
  if (type.includes("Function")) return false;
  const children = Object.entries(node).flatMap(([name, child]) => (name === "parent" ? [] : [child as unknown]));
  return /^(Await|Yield|Return|Continue|Break)/.test(type) || children.some(waits);
}

/** Whether a read may execute after the part: it stands behind it, or in a function or a loop that may execute later. */
function mayFollow({ identifier, from }: Reference, part: Part, variable: Variable): boolean {
  const [start = 0] = identifier.range ?? [];
  const [partStart = 0] = part.scope.block.range ?? [];
  const isLater = start > partStart || from.variableScope !== variable.scope.variableScope;
  return isLater || isInLoop(identifier as Linked, part, variable);
}

/** Whether the node is in a loop that reaches the part, and that keeps the variable from pass to pass. */
function isInLoop(node: Linked, { scope }: Part, variable: Variable): boolean {
  const around = ancestorsOf(node);
  const [partStart = 0] = scope.block.range ?? [];
  return around
    .slice(0, around.indexOf(variable.scope.block))
    .some(({ type, range }) => /^(For|While|DoWhile)/.test(type) && (range?.[1] ?? 0) > partStart);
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

function isChange(reference: Reference, kind: Kind | undefined): boolean {
  if (reference.isWrite()) return !reference.init && !isLazy((reference.identifier as Linked).parent);
  const { member } = chainOf(reference);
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

type Kind = "data" | "collection" | "parameter";

/** Only data that the workflow has made or received counts, because `redis.set(…)` loses nothing. */
function kindOf({ defs: [definition] }: Variable): Kind | undefined {
  if (definition?.type === "Parameter") return isInput(definition.node, definition.name) ? "data" : "parameter";
  const node = definition?.node as Node | undefined;
  const made = node?.type === "VariableDeclarator" && node.id.type === "Identifier" ? bare(node.init) : undefined;
  if (made?.type === "ArrayExpression" || made?.type === "ObjectExpression") return "data";
  // A compiler for an older target turns `await` into `yield`.
  const isAwaited = made?.type === "AwaitExpression" || made?.type === "YieldExpression";
  if (isAwaited && made.argument && isStep(made.argument)) return "data";
  return made?.type === "NewExpression" && /^(Map|Set)$/.test(nameOf(made.callee)) ? "collection" : undefined;
}

/** Whether the name is in the second parameter of a workflow. A worker parses the function of a workflow on its own. */
function isInput(code: Linked, name: Linked): boolean {
  const call = code.parent;
  const isWorkflow =
    call?.type === "CallExpression" ? nameOf(call.callee) === "workflow" : call?.parent?.type === "Program";
  return (
    isWorkflow &&
    code.type !== "FunctionDeclaration" &&
    "params" in code &&
    ancestorsOf(name).some((one) => one === code.params[1])
  );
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
