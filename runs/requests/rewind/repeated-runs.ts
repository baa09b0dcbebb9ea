/**
 * Walks down from the starts of children to all the runs whose work the code does again if it repeats these starts.
 */
import type { JournalEntry } from "../../format/run.ts";
import {
  childrenIn,
  endedIn,
  hasForgottenChildren,
  isFoundAgain,
  isWorkflow,
  type Child,
} from "../../rules/rewind/children.ts";
import type { RunView } from "../../views/summary.ts";
import { inGroups } from "../repairs/repair.ts";
import type { StateApi } from "../service.ts";
import { ignoring } from "../states.ts";
import { viewEvenIfHidden } from "./ancestors.ts";
import { journalOf } from "./children/children.ts";

export interface Start extends Child {
  /** The run whose journal has the start, without its namespace. */
  readonly parent: string;
  /** That journal also has the result or the error of the child. */
  readonly hasOutcome: boolean;
}

export interface RepeatedRun {
  readonly start: Start;
  /** Undefined if the run is deleted, or if this client may not read it. */
  readonly view: RunView | undefined;
  /** An outline. It is empty if the run has kept no journal, or if this client cannot read it. */
  readonly journal: readonly JournalEntry[];
  /** The run has its ID from the code, and a start with that ID gets its result. */
  readonly isFound: boolean;
  /** The walk may miss children of this run. */
  readonly isHiding: boolean;
}

/** The walk holds the journals of at most this many runs at the same time. */
const heldMax = 16;

/** A task and a message have no children, so they matter only with an ID from the code. */
export function startsIn(parent: string, seed: string, entries: readonly JournalEntry[]): Start[] {
  const ended = endedIn(entries);
  const children = childrenIn(seed, entries).filter((child) => child.isNamed || isWorkflow(child));
  return children.map((child) => ({ ...child, parent, hasOutcome: ended.has(child.id) }));
}

/**
 * Yields each parent before its children.
 * @param entersFound the walk also goes below the runs that the next start finds
 */
export async function* repeatedRuns(
  service: StateApi,
  space: string,
  starts: readonly Start[],
  { entersFound = false } = {},
): AsyncGenerator<RepeatedRun> {
  const unread = [...starts];
  const visited = new Set<string>();
  while (unread.length > 0) {
    for (const run of await inGroups(service, unread.splice(0, heldMax), (own, start) => read(own, space, start))) {
      if (visited.has(run.start.id)) continue;
      visited.add(run.start.id);
      yield run;
      if (run.isFound && !entersFound) continue;
      for (const start of startsIn(run.start.id, run.view?.run?.seed ?? "", run.journal)) unread.push(start);
    }
  }
}

async function read(service: StateApi, space: string, start: Start): Promise<RepeatedRun> {
  const state = await service.getState(space + start.id).catch(ignoring("forbidden", "bad_id"));
  const view = state && (await viewEvenIfHidden(service, state));
  const isFound = view !== undefined && start.isNamed && isFoundAgain(view);
  if (!isWorkflow(start)) return { start, view, journal: [], isFound, isHiding: false };
  const data = view && (await journalOf(service, view).catch(ignoring("encoded", "not_found", "version_mismatch")));
  return { start, view, journal: data?.journal ?? [], isFound, isHiding: !data || hasForgottenChildren(data) };
}
