/**
 * Walks down from the starts of children to all the workflow runs whose work the code does again if it repeats these starts.
 */
import { isMessage } from "../../../protocol/names.js";
import type { JournalEntry } from "../../format/run.js";
import { childrenIn, endedIn, hasForgottenChildren, isFoundAgain, type Child } from "../../rules/rewind/children.js";
import type { RunView } from "../../views/summary.js";
import { inGroups } from "../repair.js";
import type { StateApi } from "../service.js";
import { ignoring } from "../states.js";
import { viewEvenIfHidden } from "./ancestors.js";
import { journalOf } from "./children.js";

export interface Start extends Child {
  /** The run whose journal has the start, without its namespace. */
  readonly parent: string;
  /** That journal also has the result or the error of the child. */
  readonly hasOutcome: boolean;
}

export interface RepeatedRun {
  readonly start: Start;
  readonly view: RunView;
  /** An outline. It is empty if the run has kept no journal, or if this client cannot read it. */
  readonly journal: readonly JournalEntry[];
}

/** The walk holds the journals of at most this many runs at the same time. */
const heldMax = 16;

/** Tasks and messages are left out, because they have no children. */
export function startsIn(parent: string, seed: string, entries: readonly JournalEntry[]): Start[] {
  const ended = endedIn(entries);
  const workflows = childrenIn(seed, entries).filter(({ id, isTask }) => !isTask && !isMessage(id));
  return workflows.map((child) => ({ ...child, parent, hasOutcome: ended.has(child.id) }));
}

/** Gets each repeated run whose children the walk may miss, and whether a codec is the reason. */
type HidingListener = (id: string, isEncoded: boolean) => void;

/** Yields each parent before its children. A run that the next start finds again is left out, with all below it. */
export async function* repeatedRuns(
  service: StateApi,
  space: string,
  starts: readonly Start[],
  onHiding: HidingListener = () => undefined,
): AsyncGenerator<RepeatedRun> {
  const unread = [...starts];
  const visited = new Set<string>();
  while (unread.length > 0) {
    const found = await inGroups(service, unread.splice(0, heldMax), (own, start) => read(own, space, start, onHiding));
    for (const run of found) {
      if (run === undefined || visited.has(run.start.id)) continue;
      visited.add(run.start.id);
      yield run;
      for (const start of startsIn(run.start.id, run.view.run?.seed ?? "", run.journal)) unread.push(start);
    }
  }
}

async function read(
  service: StateApi,
  space: string,
  start: Start,
  onHiding: HidingListener,
): Promise<RepeatedRun | undefined> {
  const state = await service.getState(space + start.id).catch(ignoring("forbidden", "bad_id"));
  const view = state && (await viewEvenIfHidden(service, state));
  if (view && start.isNamed && isFoundAgain(view)) return undefined;
  const data = view && (await journalOf(service, view).catch(ignoring("encoded", "not_found", "version_mismatch")));
  if (data === undefined || hasForgottenChildren(data)) onHiding(start.id, view?.codec !== undefined);
  return view && { start, view, journal: data?.journal ?? [] };
}
