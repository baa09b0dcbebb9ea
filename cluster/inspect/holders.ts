/**
 * Finds all holders of a limit, although its pool names only the first ones.
 *
 * The others are looked for among the callers of the runs in its queue. That needs a scan, so a search first assumes that the
 * named holders are all. Only if it then finds a problem does the node read the queues, and search again.
 */
import { resultChannel } from "../../protocol/frozen/names.ts";
import type { LimitUseOut, WaitOut } from "../../protocol/http/inspection.ts";
import { listKey } from "../../select/limits/lists.ts";
import { poolId } from "../../select/limits/types.ts";
import type { StateId } from "../../select/types.ts";
import type { Reader } from "./reader.ts";

export class Holders {
  /** The queues on which the search has made an assumption, each as the beginning of the keys of its rows. */
  readonly assumed = new Set<string>();
  readonly #queues: ReadonlyMap<string, readonly StateId[]>;
  readonly #known = new Map<string, readonly StateId[] | undefined>();

  /** @param queues the states in the queues that the node has read */
  constructor(queues: ReadonlyMap<string, readonly StateId[]>) {
    this.#queues = queues;
  }

  /** The holders that the take waits for. Undefined unless only these states can let the take pass. */
  of(reader: Reader, { Limit, Partners }: WaitOut): readonly StateId[] | undefined {
    if (Limit === undefined || Limit.Count === 0 || (Limit.Period ?? Limit.RestsUntil) !== undefined) return undefined;
    const queue = listKey("queue", poolId({ limit: Limit.ID, ...(Limit.Key !== undefined && { key: Limit.Key }) }));
    const named = Partners.flatMap(({ ID }) => ID ?? []);
    if (!this.#known.has(queue)) this.#known.set(queue, this.#find(reader, Limit, { queue, named }));
    return this.#known.get(queue);
  }

  #find(
    reader: Reader,
    limit: LimitUseOut,
    { queue, named }: { readonly queue: string; readonly named: readonly StateId[] },
  ): readonly StateId[] | undefined {
    const queued = this.#queues.get(queue);
    const callers = (queued ?? []).flatMap((id) => reader.chan(resultChannel(id))?.owners ?? []);
    const candidates = new Set([...named, ...callers.map(({ state }) => state)]);
    const weights = Array.from(candidates, (id) => ({ id, weight: weightAt(reader, limit, id) }));
    const holders = weights.flatMap(({ id, weight }) => (weight > 0 ? id : []));
    if (holders.length === 0) return undefined;
    if (weights.reduce((sum, { weight }) => sum + weight, 0) === limit.InUse) return holders;
    if (queued !== undefined) return undefined;
    this.assumed.add(queue);
    return holders;
  }
}

function weightAt(reader: Reader, { ID, Key }: LimitUseOut, id: StateId): number {
  const places = reader.state(id)?.places ?? [];
  return places.reduce((sum, { limit, key, weight = 1 }) => sum + (limit === ID && key === Key ? weight : 0), 0);
}
