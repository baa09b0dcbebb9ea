/**
 * Ends the leases of the runs in a restored store. Their workers may still be running, and may have got signals and step
 * results that the restore has removed. With a valid lock they would write these back.
 *
 * The leases of tasks and of plain states stay, because their holders only finish the work that the backup has given them.
 */
import { dataOf } from "../../select/states/data.js";
import { dueOf, keys } from "../../select/keys.js";
import { isWorkflowRun } from "../../select/states/run-state.js";
import type { Deadline } from "../../select/timers/timer.js";
import type { State } from "../../select/types.js";
import { recordsBetween } from "../store/load-indexes.js";
import type { LevelStore } from "../store/level-store.js";

/** The first leader then expires these leases as those of workers that have died. */
export async function endLeasesOfRuns(store: LevelStore, nowMs: number): Promise<void> {
  const untilMs = Math.floor(nowMs) - 1;
  const leases: [string, Deadline & { readonly kind: "lease" }][] = [];
  for await (const [key, record] of recordsBetween(store, "t\0", "t\u0001")) {
    const deadline = record as Deadline;
    if (deadline.kind === "lease" && dueOf(key) > untilMs) leases.push([key, deadline]);
  }
  for (const [key, deadline] of leases) {
    const state = store.get(keys.state(deadline.state)) as State | undefined;
    if (state?.lock?.deadlineKey !== key) continue;
    if (!isWorkflowRun(state, dataOf(store, state))) continue;
    const seq = Number(key.slice(key.lastIndexOf("\0") + 1));
    const deadlineKey = keys.deadline(untilMs, seq);
    store.del(key);
    store.put(deadlineKey, deadline);
    store.put(keys.state(state.id), { ...state, lock: { ...state.lock, untilMs, deadlineKey } } satisfies State);
  }
}
