/**
 * Lists the runs that have not ended. A node has an index for each status, so this merges four lists and reads no ended run.
 */
import { runStatuses, type RunStatus, type RunSummaryOut } from "../../../protocol/runs.js";
import { isEnd } from "../../../protocol/summary.js";
import { pages } from "../../../sdk/client/request.js";
import type { Ask } from "../many.js";

type Runs = AsyncGenerator<RunSummaryOut, undefined>;

export const openStatuses: readonly RunStatus[] = runStatuses.filter((status) => !isEnd(status));

/** For one reader at a time. @param askFor lists one status, the run that changed last first */
export function askForOpen(askFor: (status: RunStatus) => Ask<RunSummaryOut>): Ask<RunSummaryOut> {
  let runs: Runs;
  return async ({ limit, cursor }) => {
    if (cursor === undefined) runs = newestFirst(openStatuses.map((status) => runsOf(askFor(status), limit)));
    const items: RunSummaryOut[] = [];
    for (let next = await runs.next(); !next.done; next = await runs.next())
      if (items.push(next.value) === limit) return { items, Cursor: next.value.ID };
    return { items, Cursor: null };
  };
}

async function* runsOf(ask: Ask<RunSummaryOut>, limit: number): Runs {
  for await (const { items } of pages(ask, { limit })) yield* items;
}

async function* newestFirst(lists: readonly Runs[]): Runs {
  const heads = await Promise.all(lists.map(async (rest) => ({ rest, run: (await rest.next()).value })));
  // A run that changes its status meanwhile can be in two lists.
  const seen = new Set<string>();
  for (;;) {
    const [head] = heads.sort((one, other) => (other.run?.UpdatedAt ?? -1) - (one.run?.UpdatedAt ?? -1));
    if (head?.run === undefined) return;
    if (!seen.has(head.run.ID)) yield head.run;
    seen.add(head.run.ID);
    head.run = (await head.rest.next()).value;
  }
}
