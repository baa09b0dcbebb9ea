/**
 * Finds in the source of a workflow the calls that make a random ID outside of a step. The guard sees such a call only if the
 * module that makes the ID was loaded after the SDK. This search does not depend on the order of the imports.
 */
import type { Scope, ScopeManager } from "eslint-scope";
import { partOf, type Linked } from "../../sdk/workflow/lost-changes.js";

/** The usual names of the functions of `node:crypto` and of the libraries for IDs. */
const idMaker = /^(randomUUID|randomBytes|randomInt|uuid|(uuid)?v[147]|nanoid|ulid|createId)$/;

/** @param scopes of a program that has only the function of the workflow, so that all imports are free variables */
export function randomIds({ globalScope }: ScopeManager): string[] {
  const names = (globalScope?.through ?? []).flatMap(({ identifier, from }) => {
    const name = calledName(identifier as Linked);
    return name !== undefined && idMaker.test(name) && isWorkflowCode(from) ? name : [];
  });
  return Array.from(
    new Set(names),
    (name) => `${name}() outside of a step gives another value at every replay: use p.uuid() or p.step()`,
  );
}

/** The name in `name()`, `module.name()` and `(0, module.name)()`. The guard always sees a call through `crypto`. */
function calledName(variable: Linked): string | undefined {
  const { parent } = variable;
  if (variable.type !== "Identifier" || variable.name === "crypto") return undefined;
  const isMember = parent?.type === "MemberExpression" && parent.object === variable;
  const named = isMember ? parent.property : variable;
  const own = isMember ? parent : variable;
  const callee = own.parent?.type === "SequenceExpression" ? own.parent : own;
  const isCalled = callee.parent?.type === "CallExpression" && callee.parent.callee === callee;
  return isCalled && named.type === "Identifier" ? named.name : undefined;
}

/** Any other inner function may be called by a step. */
function isWorkflowCode({ variableScope: own }: Scope): boolean {
  if (own.upper === null || own.upper.variableScope.type === "module") return true;
  const method = partOf(own)?.method;
  return method !== undefined && method !== "step" && isWorkflowCode(own.upper);
}
