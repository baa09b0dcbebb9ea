/**
 * Takes over the runs that the last host of the same worker held, so that the steps which still run there continue.
 *
 * That host may be alive, or a write of it may be on its way. So each run gets a new lock, which refuses such writes.
 */
import type { LeasesOut, StateOut } from "../../../../protocol/http/responses.ts";
import { died, idempotencyKey } from "../../../../runs/format/attempts.ts";
import { errorOf, isRunData } from "../../../../runs/format/format.ts";
import { workOf } from "../../../../runs/format/repairs/key-owners.ts";
import { afterMessages } from "../../../../runs/format/random.ts";
import { prefixOf } from "../../../../protocol/names.ts";
import { pageMax } from "../../../../protocol/http/paths.ts";
import { returnedIn, type JournalEntry, type StoredData } from "../../../../runs/format/run.ts";
import type { CallOptions, Client } from "../../../../sdk/client.ts";
import { attemptId, restoreIn } from "../execution/attempts.ts";

export type Lease = LeasesOut["Leases"][number];

/** While a run gets its new lease, it is hidden from polls for at most this time. */
const betweenLocksMs = 5000;

/**
 * Lists the leases of the worker. That needs the right to write these names, so it also shows whether the worker may
 * serve them.
 */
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
  // The run is written first, because it would lose its permits if it were released before its first write.
  await client.patchState(ID, { Lock, Hold: true, Seen: [] }, options);
  await client.unlockState(ID, Lock, { ...options, delay: betweenLocksMs });
  return client.takeLock(ID, { ...options, for: leaseMs });
}

/** A worker keeps an attempt for ten minutes after its session. Half of that leaves room for clocks that differ. */
const keptMsMin = 5 * 60_000;

/** What a worker has of its earlier sessions. */
export class Inheritance {
  readonly #worker: string;
  readonly #restore: string | undefined;
  /** The IDs of the attempts of each run, by the ID of the run. An entry is removed when its run is opened. */
  readonly #attempts = new Map<string, Set<string>>();

  /** @param restore that of the cluster. The attempts from before it do not count */
  constructor(worker: string, attempts: readonly string[], restore?: string) {
    this.#worker = worker;
    this.#restore = restore;
    for (const id of attempts) if (restoreIn(id) === restore) this.add(id.slice(id.indexOf(" ") + 1)).add(id);
  }

  /** The worker has held this run all the time. */
  add(run: string): Set<string> {
    const attempts = this.#attempts.get(run) ?? new Set<string>();
    this.#attempts.set(run, attempts);
    return attempts;
  }

  /** The state without the signs that its worker has died, as far as they are wrong. */
  resumed(state: StateOut): StateOut {
    const kept = this.#attempts.get(state.ID);
    this.#attempts.delete(state.ID);
    if (kept === undefined || !isRunData(state.Data) || "result" in state.Data) return state;
    const data: StoredData = state.Data;
    const isUnbroken = state.Attempt === 1 && (returnedIn(state.LastDetails) ?? data.interrupted) === undefined;
    // Before a step with one attempt begins, its host stores that the worker has died in it.
    const isWrong = (entry: JournalEntry) => {
      if (errorOf(entry)?.message !== died(entry.is, 1).message) return false;
      const id = attemptId({ id: state.ID, restore: this.#restore }, data, {
        idempotencyKey: idempotencyKey(afterMessages(data, entry.messages), workOf(entry)),
        attempt: 1,
      });
      const neverCame = isUnbroken && entry.w === this.#worker && state.UpdatedAt - (entry.t ?? 0) < keptMsMin;
      return kept.has(id) || neverCame;
    };
    const ended = data.ended?.filter((entry) => !isWrong(entry));
    return { ...state, ...(kept.size > 0 && { Attempt: 1 }), Data: { ...data, ...(ended && { ended }) } as never };
  }
}
