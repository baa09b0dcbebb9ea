/**
 * Finds for a list the run that keeps a waiting run from continuing. A list has many rows, so this reads only a few runs
 * for each. `slct run why` searches further.
 */
import { resultOwner } from "../../../protocol/frozen/names.ts";
import { prefixOf, typeOf } from "../../../protocol/names.ts";
import type { RunSummaryOut } from "../../../protocol/http/runs.ts";
import { isEnd, summaryOf, type RunView } from "../../views/summary.ts";
import type { StateApi } from "../service.ts";
import { ignoring, loadRun, workersOf } from "../states.ts";

const readsMax = 4;

/** The runs whose results this one waits for. */
export function awaitedBy({ state }: RunView): string[] {
  const cases = state.Selects.flatMap(({ Cases, Result }) => (Result ? [] : Cases));
  return cases.flatMap(({ Chan }) => resultOwner(Chan) ?? []).slice(0, readsMax);
}

/** Adds the nearest awaited run that has a problem or is paused. It leaves out what the token may not read. */
export async function withBlocker<Run extends RunSummaryOut>(
  service: StateApi,
  run: Run,
  awaited: readonly string[],
): Promise<Run> {
  if (run.Status !== "waiting" || run.Problem) return run;
  const queue = new Set(awaited);
  let reads = 0;
  for (const ID of queue) {
    if (++reads > readsMax) break;
    const view = await loadRun(service, ID, { isStale: true }).catch(ignoring("not_found", "forbidden", "encoded"));
    if (view === undefined || isEnd(view.status)) continue;
    const workers = view.status === "pending" ? await workersOf(service, prefixOf(typeOf(ID))) : undefined;
    const { Problem, Status } = summaryOf(view, workers, service.hold?.(ID));
    const Message = Problem?.Message ?? (Status === "paused" ? "It is paused." : undefined);
    if (Message !== undefined) return { ...run, Blocker: { ID, Message } };
    for (const next of awaitedBy(view)) queue.add(next);
  }
  return run;
}
