/**
 * Reads the journal of a run, and lets runs/rules/rewind/ decide on it.
 */
import { journalChange } from "../../format/format.ts";
import { rewind, type Rewind, type RewindRequest } from "../../rules/rewind/rewind.ts";
import type { StoredData } from "../../format/run.ts";
import type { RunView } from "../../views/summary.ts";
import { hidesSteps, readOutline, storedLength } from "../repairs/outline.ts";
import type { StateApi } from "../service.ts";

/**
 * Plans on the outline of the journal. The steps that the plan removes or moves have entries of their own there.
 * @throws `bad_request` if the run cannot go back there
 */
export async function planRewind(
  service: StateApi,
  view: RunView,
  run: StoredData,
  request: RewindRequest,
): Promise<Rewind> {
  const plan = await sketchRewind(service, view, run, request);
  const { data, journal } = plan;
  const { keep = Infinity } = journalChange({ ...data, journal }, data.journal) ?? {};
  if (!hidesSteps(data.journal.slice(keep))) return plan;
  return sketchRewind(service, view, run, request, storedLength(data.journal.slice(0, keep)));
}

/** As {@link planRewind}, for a caller that does not need each of the removed steps. */
export async function sketchRewind(
  service: StateApi,
  view: RunView,
  run: StoredData,
  request: RewindRequest,
  stepsFrom = Infinity,
): Promise<Rewind> {
  // The journal tells which of the results of the state the code has got already.
  const results = view.done?.unread ?? view.state.Results;
  const ops = results.length > 0 && { ops: new Set(results.map(({ Select }) => Select)) };
  const data = await readOutline(service, view.state, run, { from: request.from, stepsFrom, ...ops });
  const plan = rewind(view, data, request);
  if (typeof plan === "string") throw service.error("bad_request", plan);
  return plan;
}
