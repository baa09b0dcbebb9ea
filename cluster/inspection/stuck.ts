/**
 * Searches for the problem `stuck`: all runs that could end a wait are blocked. This file reads the queues of limits
 * for that search, and cluster/inspect/stuck.ts decides.
 */
import type { RunProblemOut } from "../../protocol/http/runs.ts";
import { Holders } from "../inspect/holders.ts";
import { stuckOf } from "../inspect/stuck.ts";
import type { State, StateId } from "../../select/types.ts";
import type { Pacer } from "./pacer.ts";
import type { Readable } from "../reading/search.ts";

/** The first search covers the children that a run watches at a time. The second one is rare, and confirms a problem. */
const runsMax = { first: 300, second: 1000 } as const;
const queuesMax = 4;

export async function findStuck(
  store: Readable,
  pacer: Pacer,
  { state, nowMs }: { readonly state: State; readonly nowMs: number },
): Promise<RunProblemOut | undefined> {
  const queues = new Map<string, readonly StateId[]>();
  for (;;) {
    const holders = new Holders(queues);
    const search = { nowMs, holders, runsMax: queues.size === 0 ? runsMax.first : runsMax.second };
    const problem = await pacer.run(stuckOf(pacer.reader, state, search));
    if (problem === undefined || holders.assumed.size === 0) return problem;
    for (const gte of holders.assumed) {
      const rows = queues.size < queuesMax ? await store.range({ gte, lt: `${gte}~`, limit: runsMax.second }) : [];
      const ids = rows.map(([, id]) => id as StateId);
      queues.set(gte, ids);
    }
  }
}
