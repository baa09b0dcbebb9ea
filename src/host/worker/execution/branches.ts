/**
 * The branches of one execution under the names that the worker gives them, and the memory that they hold.
 *
 * These names are those of the journal, unless a command has failed before it was numbered, or a retry finishes compensations.
 * So the worker's numbers are counted apart from those of the scopes.
 */
import type { Work } from "../../../../runs/format/repairs/key-owners.ts";
import type { OpenMap, Scope } from "../../../../sdk/interpreter/for-code.ts";
import type { Asked, Awaiting } from "../../../../sdk/workflow/context.ts";
import { SlctError } from "../../../../sdk/values/errors.ts";

export interface Branch {
  readonly name: string;
  readonly scope: Scope;
  readonly parent: Branch | undefined;
  /** How many operation numbers the worker has used in this branch. */
  count: number;
  /** The memory that the host uses for the branch, as characters of JSON. */
  weight: number;
  children?: Set<Branch>;
  /** The operations to which later commands can refer, by name. */
  operations?: Map<string, Operation>;
  /** This is set if the operations of the branch are the items of a map. */
  map?: OpenMap;
  /** The branch has registered a compensation, whose operations continue its numbers. */
  hasDeferred?: true;
}

export interface Operation {
  /** The names in the journal at which the operation may wait. It is undefined once the operation has its result. */
  waits?: readonly string[] | undefined;
  /** The line of the user's code that has asked for it. */
  readonly place?: string | undefined;
  /** The result of the call, child or promise, for which a later select can wait. */
  result?: Awaiting<unknown>;
  /** Why the child was not started. It is set instead of `result`. */
  refusal?: Error;
  /** The child that is cancelled if this operation is interrupted. */
  child?: string | undefined;
  /** The entry with the value that it has received, which the code can refuse. */
  received?: string | undefined;
  asked?: Asked<unknown, unknown> | undefined;
  /** The entries that a retry repeats if its error fails the run. */
  causes?: readonly string[];
  /** What the idempotency key of a step is made of, if later steps may use that key. */
  work?: Work;
}

export class Branches {
  readonly main: Branch;
  readonly #byName = new Map<string, Branch>();
  readonly #onWeight: (change: number) => void;
  /** The weight of values that are only held until the next commit. */
  #passingWeight = 0;

  constructor(main: Scope, onWeight: (change: number) => void) {
    this.#onWeight = onWeight;
    this.main = this.add("", main, undefined);
  }

  add(name: string, scope: Scope, parent: Branch | undefined): Branch {
    const branch = { name, scope, parent, count: 0, weight: 0 };
    this.#byName.set(name, branch);
    if (parent) (parent.children ??= new Set()).add(branch);
    return branch;
  }

  /** Forgets a branch whose iteration or item has ended. */
  remove(branch: Branch): void {
    branch.parent?.children?.delete(branch);
    const all = [branch];
    for (const { name, weight, children = [] } of all) {
      this.#byName.delete(name);
      this.#passingWeight += weight;
      for (const child of children) all.push(child);
    }
  }

  has(branch: Branch): boolean {
    return this.#byName.get(branch.name) === branch;
  }

  /** @throws SlctError `bug` */
  get(name: string): Branch {
    const branch = this.#byName.get(name);
    if (branch === undefined) throw wrongName(`there is no branch ${name}, or its iteration has ended`);
    return branch;
  }

  /** Uses the next `numbers` of the branch of `op`. @throws SlctError `bug` unless `op` is the first of them */
  claim(op: string, numbers: number): Branch {
    const branch = this.get(branchNameOf(op));
    const next = branch.name === "" ? `${branch.count + 1}` : `${branch.name}.${branch.count + 1}`;
    if (op !== next) throw wrongName(`the next operation of its branch is ${next}, not ${op}`);
    branch.count += numbers;
    return branch;
  }

  operation(op: string): Operation | undefined {
    return this.#byName.get(branchNameOf(op))?.operations?.get(op);
  }

  /** @param branch without one, the weight counts until the next commit */
  weigh(weight: number, branch?: Branch): void {
    if (branch && this.has(branch)) branch.weight += weight;
    else this.#passingWeight += weight;
    this.#onWeight(weight);
  }

  /** The service has stored a commit. */
  stored(): void {
    this.#onWeight(-this.#passingWeight);
    this.#passingWeight = 0;
  }
}

function branchNameOf(op: string): string {
  return op.slice(0, Math.max(0, op.lastIndexOf(".")));
}

export function wrongName(what: string): SlctError {
  return new SlctError("bug", `the SDK of the worker has sent a wrong command: ${what}`);
}
