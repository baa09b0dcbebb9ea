/**
 * Takes over the runs that the last host of the same worker held, so that the steps which still run there continue.
 *
 * That host may be alive, or a write of it may be on its way. So each run gets a new lock, which refuses such writes.
 */
import type { LeasesOut, StateOut } from "../../protocol/answers.js";
import { died, idempotencyKey } from "../../protocol/attempts.js";
import { errorOf, isProcessData } from "../../protocol/format.js";
import { prefixOf } from "../../protocol/names.js";
import { pageMax } from "../../protocol/paths.js";
import type { JournalEntry, StoredData } from "../../protocol/run.js";
import type { CallOptions, Client } from "../client.js";
import { attemptId } from "./attempts.js";

export type Lease = LeasesOut["Leases"][number];

/** No poll gets a run for this time between its two locks. */
const betweenLocksMs = 5000;

/** It needs the right to write these names, so it also shows whether the worker may serve them. */
export async function leasesOf(
  client: Client,
  { worker, names }: { readonly worker: string; readonly names: readonly string[] },
  options: CallOptions,
): Promise<Lease[]> {
  const listed = async (name: string) => {
    const leases: Lease[] = [];
    for (let cursor: string | undefined; ;) {
      const query = { prefix: prefixOf(name), limit: pageMax, ...(cursor && { cursor }) };
      const { Leases, Cursor } = await client.listLeases(worker, { ...options, ...query });
      leases.push(...Leases);
      if (!Cursor) return leases;
      cursor = Cursor;
    }
  };
  return (await Promise.all(names.map(listed))).flat();
}

/** Gives the run with a new lock. None of this counts as an attempt. @throws SlctError `lock_error` if the lease is over */
export async function withNewLock(
  client: Client,
  { ID, Lock }: Lease,
  { leaseMs, ...options }: CallOptions & { readonly worker: string; readonly leaseMs: number },
): Promise<StateOut> {
  // A run that is released before its first write would lose its places at limits.
  await client.patchState(ID, { Lock, Hold: true }, options);
  await client.unlockState(ID, Lock, { ...options, delay: betweenLocksMs });
  return client.takeLock(ID, { ...options, for: leaseMs });
}

/** The attempts that a worker has kept from its earlier sessions. */
export class KeptAttempts {
  readonly #byRun = new Map<string, Set<string>>();

  constructor(ids: readonly string[]) {
    for (const id of ids) {
      const run = id.slice(id.indexOf(" ") + 1);
      this.#byRun.set(run, (this.#byRun.get(run) ?? new Set<string>()).add(id));
    }
  }

  /** The state as if no worker had died with it, at the first hand-out of a run whose attempts the worker has. */
  resumed(state: StateOut): StateOut {
    const kept = this.#byRun.get(state.ID);
    this.#byRun.delete(state.ID);
    if (kept === undefined || !isProcessData(state.Data) || "result" in state.Data) return state;
    const data: StoredData = state.Data;
    // Before a step with one attempt begins, its worker stores that it has died in it.
    const isKept = (entry: JournalEntry) =>
      errorOf(entry)?.message === died(entry.is, 1).message &&
      kept.has(attemptId(state.ID, data, { idempotencyKey: idempotencyKey(data, entry.op), attempt: 1 }));
    const ended = data.ended?.filter((entry) => !isKept(entry));
    return { ...state, Attempt: 1, Data: { ...data, ...(ended && { ended }) } as never };
  }
}
