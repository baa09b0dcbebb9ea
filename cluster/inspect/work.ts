/**
 * The work of each workflow, as the metrics show it. The number of rows has a bound, and the sums do not depend on it.
 */
import { namespaceOf } from "../../protocol/frozen/names.ts";

/** This many workflows have a row of their own. */
export const workflowsMax = 200;
/** The name of the row for all further workflows. No type has a slash. */
export const otherWorkflows = "/other";

export const countedStatuses = ["pending", "running", "waiting", "paused", "failed"] as const;

export interface Work extends Readonly<Record<(typeof countedStatuses)[number], number>> {
  /** The type with its namespace and its slash, or {@link otherWorkflows}. */
  readonly scope: string;
  /** Ended runs with a failed compensation. */
  readonly owed: number;
  /** Pending runs that a hold keeps from workers. They do not count as `pending`. */
  readonly held: number;
  /** 1 if no active worker can take the oldest pending run. */
  readonly unserved: number;
  /** How long the oldest pending run has waited. */
  readonly backlogMs: number;
}

const none: Omit<Work, "scope"> = {
  pending: 0,
  running: 0,
  waiting: 0,
  paused: 0,
  failed: 0,
  owed: 0,
  held: 0,
  unserved: 0,
  backlogMs: 0,
};
/** A shorter wait for a worker does not earn a workflow its own row. */
const usualBacklogMs = 60_000;

export class WorkTable {
  #named: Work[] = [];
  #other: Work | undefined;

  /** Call it in the order of the names. Workflows with a problem get a row first, and then the order decides. */
  add(page: readonly Work[]): void {
    this.#named = [...this.#named, ...page].sort((a, b) => rankOf(a) - rankOf(b));
    for (const one of this.#named.splice(workflowsMax)) this.#other = joined(this.#other ?? none, one);
  }

  get rows(): readonly Work[] {
    return this.#other ? [...this.#named, this.#other] : this.#named;
  }
}

/** The labels of a row or a hold. They are empty as far as its scope is wider. */
export function labelsOfWork({ scope }: Pick<Work, "scope">): {
  readonly namespace: string;
  readonly workflow: string;
} {
  if (scope === otherWorkflows) return { namespace: "", workflow: scope };
  const space = namespaceOf(scope);
  return { namespace: space.slice(0, -1), workflow: scope.slice(space.length, -1) };
}

function rankOf({ unserved, paused, owed, backlogMs, pending, running, waiting, held }: Work): number {
  if (unserved + paused + owed > 0 || backlogMs > usualBacklogMs) return 0;
  return pending + running + waiting + held > 0 ? 1 : 2;
}

function joined(sum: Omit<Work, "scope">, one: Work): Work {
  const all = { ...sum, scope: otherWorkflows, backlogMs: Math.max(sum.backlogMs, one.backlogMs) };
  for (const name of [...countedStatuses, "owed", "held", "unserved"] as const) all[name] += one[name];
  return all;
}
