/**
 * Refuses the ID of a promise that a repair has replaced. Its channel is open, so a close would succeed and reach nobody.
 *
 * The journal does not say when the code has made a promise, so the repair cannot close the old one. But an operation
 * makes only one promise: if the run awaits another promise of that operation, the given ID is outdated.
 */
import { promiseOpIn, repairsChannel } from "../../../protocol/names.ts";
import { parseLabel } from "../../format/operation.ts";
import { logIn } from "../../format/repairs/repair.ts";
import type { RunView } from "../../views/summary.ts";
import { readOutline } from "./outline.ts";
import type { StateApi } from "../service.ts";
import { ignoring, withRun } from "../states.ts";

/**
 * @param id the ID of the run. Both names have their namespace
 * @throws `closed`
 */
export async function checkPromise(service: StateApi, id: string, promise: string): Promise<void> {
  const check = (view: RunView) => isReplaced(service, view, promise);
  if (!(await withRun(service, id, check).catch(ignoring("not_found", "too_large")))) return;
  const why = `A repair has dropped this promise, and ${id} has made a new promise in its place.`;
  throw service.error("closed", `${why} Use the ID that the run has passed on since.`, { Chan: promise });
}

async function isReplaced(service: StateApi, view: RunView, promise: string): Promise<boolean> {
  const { state } = view;
  // A later run with the same ID has other promises too, but that is no repair.
  const log = await service.getChannel(repairsChannel(state.ID), { value: true });
  if (!logIn(log?.Value, state.Life ?? 0).repairs.some(({ what }) => what === "reset" || what === "retry"))
    return false;
  const op = promiseOpIn(state.ID, promise);
  const isOfOp = (chan: string) => promiseOpIn(state.ID, chan) === op;
  const awaited = state.Selects.flatMap(({ Cases }) => Cases.map(({ Chan }) => String(Chan)));
  const current = awaited.find(isOfOp) ?? (await recordedChannels(service, view)).find(isOfOp);
  return current !== undefined && current !== promise;
}

/** The channels of the waits that have ended. A node cannot read them behind a codec. */
async function recordedChannels(service: StateApi, { state, run, space }: RunView): Promise<string[]> {
  if (run === undefined) return [];
  const { journal } = await readOutline(service, state, run, {});
  return journal.flatMap(({ is }) => {
    const operation = parseLabel(is);
    return operation?.kind === "select" ? operation.cases.map(({ Chan }) => space + String(Chan)) : [];
  });
}
