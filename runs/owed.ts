/**
 * Keeps a retry from starting a child again while the old child, or a run below it, still owes a compensation.
 */
import { errorOf, readAs, closedChannelOf } from "../protocol/format.js";
import { resultOwner } from "../protocol/names.js";
import { owedBy, planCompensation, retriedRun } from "../protocol/owed.js";
import type { JournalEntry } from "../protocol/run.js";
import type { Seen } from "../protocol/summary.js";
import { dropOutline, readOutline } from "./outline.js";
import type { Service } from "./service.js";
import { apart, seeRun, unless } from "./states.js";

/** Children that are read at the same time. */
const parallelMax = 16;

/** The children that these entries have started, without those that have given a result. */
export function unfinishedIn(entries: readonly JournalEntry[]): string[] {
  const all = entries.flatMap(withLastIteration);
  const results = all.filter((entry) => !errorOf(entry)).map(closedChannelOf);
  const finished = new Set(results.map(resultOwner));
  return all.flatMap(({ child }) => (child === undefined || finished.has(child) ? [] : child));
}

function withLastIteration(entry: JournalEntry): readonly JournalEntry[] {
  return readAs(entry, "loop")?.failedIteration?.journal.flatMap(withLastIteration) ?? [entry];
}

/**
 * @param retried the run that would start `children` again. They have no namespace
 * @throws `bad_request`
 */
export async function checkUndone(service: Service, retried: Seen, children: readonly string[]): Promise<void> {
  const ids = [...new Set(children)];
  const known = new Set(ids);
  while (ids.length > 0) {
    const some = ids.splice(0, parallelMax);
    const below = await Promise.all(some.map((id) => apart(service, (own) => checkOne(own, retried, id))));
    for (const id of below.flat().filter((one) => !known.has(one))) {
      known.add(id);
      ids.push(id);
    }
  }
}

/** @returns its own unfinished children */
async function checkOne(service: Service, retried: Seen, id: string): Promise<readonly string[]> {
  const seen = await seeRun(service, retried.space + id).catch(unless("not_found"));
  if (seen?.done === undefined || !("error" in seen.done.result)) return [];
  const { state, done, run } = seen;
  const data = run && (await readOutline(service, state, run, {}));
  await dropOutline(service, state);
  if (!owedBy(done) && !(data && planCompensation(data, done))) return unfinishedIn(data?.journal ?? []);
  const advice = retriedRun(done) ? `Retry ${state.ID} first.` : `Undo its work by hand, and delete ${state.ID}.`;
  const why = `A retry of ${retried.state.ID} would repeat the work of ${state.ID}, whose compensation has failed.`;
  throw service.error("bad_request", `${why} ${advice}`);
}
