/**
 * Finds out whether a repair of a caller has replaced a run. The caller has then started the same work again, with other keys.
 */
import type { Rewind } from "../../protocol/rewind/rewind.js";
import type { Risk } from "../../protocol/rewind/risks.js";
import { withFailedIterations } from "../../protocol/rewind/values.js";
import type { JournalEntry } from "../../protocol/run.js";
import type { Seen } from "../../protocol/summary.js";
import type { Service } from "../service.js";
import { journalPages, seeRun, unless } from "../states.js";

/** How far the search goes up from a run. */
const callersMax = 10;

/** Finishing a compensation repeats no work, so it has no such risk. */
export async function risksOfReplaced(service: Service, { seen, way }: Rewind): Promise<Risk[]> {
  let child = seen;
  for (let level = 0; way !== "compensate" && level < callersMax; level++) {
    const parent = await parentOf(service, child);
    if (parent === undefined) break;
    if (await hasDropped(service, parent, child)) return [replacedRisk(seen, parent)];
    child = parent;
  }
  return [];
}

/** A run that was created after the child only has the ID of its parent. */
async function parentOf(service: Service, { run, space, state }: Seen): Promise<Seen | undefined> {
  if (run?.parent === undefined) return undefined;
  const parent = await seeRun(service, space + run.parent).catch(unless("not_found", "forbidden"));
  return parent && parent.state.CreatedAt <= state.CreatedAt ? parent : undefined;
}

async function hasDropped(service: Service, { run, state }: Seen, child: Seen): Promise<boolean> {
  if (run?.retried === undefined || run.keep === "result" || run.retried.at < child.state.CreatedAt) return false;
  const hasStart = (entries: readonly JournalEntry[]) =>
    withFailedIterations(entries).some((entry) => entry.child === child.ownId);
  if (hasStart(run.journal ?? [])) return false;
  for await (const entries of journalPages(service, state)) if (hasStart(entries)) return false;
  return true;
}

function replacedRisk({ state }: Seen, caller: Seen): Risk {
  const { ID } = caller.state;
  return {
    kind: "replaced",
    why: `A repair of ${ID} has dropped the call that led to ${state.ID}, so another run may do the same work.`,
    advice: `Look at the timeline of ${ID}, and repair the run that it has started since.`,
  };
}
