/**
 * What a take waits for: the limit in whose queue it stands, its position there, and the holders of that limit.
 */
import { present } from "../../protocol/frozen/present.ts";
import type { LimitUseOut, WaitOut } from "../../protocol/http/inspection.ts";
import { keys } from "../../select/keys.ts";
import { listKey, positionOf } from "../../select/limits/lists.ts";
import { holdersMax } from "../../select/limits/place.ts";
import { boundOf } from "../../select/limits/pool.ts";
import { currentNeed } from "../../select/limits/ticket.ts";
import { poolId, type Pool, type Ticket } from "../../select/limits/types.ts";
import type { Need, Select, State } from "../../select/types.ts";
import { existing } from "./partners.ts";
import type { Reader } from "./reader.ts";

export function takeWaitOf(reader: Reader, select: Select, at: number): WaitOut {
  const wait = { Select: select.id, Case: at, Op: "take", Partners: [] } as const;
  const one = select.cases[at];
  const ticket = reader.get<Ticket>(keys.ticket(select.seq));
  if (ticket === undefined) return { ...wait, ...(one?.op === "take" && one.notBeforeMs && { At: one.notBeforeMs }) };
  const need = currentNeed(ticket);
  const pool = reader.sees(need.limit) ? reader.get<Pool>(keys.pool(poolId(need))) : undefined;
  if (pool === undefined) return wait;
  const Limit = useOfPool(need, pool, reader.state(need.limit)?.limit);
  return { ...wait, Of: pool.waiting, Limit, Partners: existing(reader, [...new Set(pool.holders)], "holder") };
}

export function useOfPool(need: Pick<Need, "limit" | "key">, pool: Pool, limit: State["limit"]): LimitUseOut {
  const { count, periodMs } = boundOf({ id: poolId(need), limit, fallback: pool.fallback });
  return present({
    ID: need.limit,
    Key: need.key,
    Count: count,
    Period: periodMs === undefined ? undefined : periodMs / 1000,
    InUse: pool.used,
    RestsUntil: pool.restsUntilMs > 0 ? Math.ceil(pool.restsUntilMs) : undefined,
  });
}

/** Whether only the end of one of its partners lets this take pass. */
export function waitsOnlyForHolders(reader: Reader, { Limit, Partners }: WaitOut): boolean {
  if (Limit === undefined || Limit.Period !== undefined || Limit.RestsUntil !== undefined) return false;
  // If nothing is in use, the take waits for the turn of a run that no worker has seen.
  if (Limit.InUse === 0) return false;
  const places = Partners.flatMap(({ ID = "" }) => reader.state(ID)?.places ?? []);
  const held = places.filter(({ limit, key }) => limit === Limit.ID && key === Limit.Key);
  return Limit.Count !== 0 && held.reduce((sum, { weight = 1 }) => sum + weight, 0) === Limit.InUse;
}

/** The keys of the rows that stand before this take in its queue. */
export function rowsAhead(reader: Reader, { selects }: State, wait: WaitOut): { gte: string; lt: string } | undefined {
  const seq = selects.find(({ id }) => id === wait.Select)?.seq;
  const ticket = wait.Limit && seq !== undefined ? reader.get<Ticket>(keys.ticket(seq)) : undefined;
  if (ticket === undefined) return undefined;
  const gte = listKey("queue", poolId(currentNeed(ticket)));
  return { gte, lt: gte + positionOf(ticket, ticket.ranks.length - 1) };
}

/** The keys of the rows of the first claims on the limit of this wait, as far as its partners leave room. */
export function claimRows({ Limit, Partners }: WaitOut): { gte: string; lt: string; limit: number } | undefined {
  if (Limit === undefined || Partners.length >= holdersMax) return undefined;
  const gte = listKey("claims", poolId({ limit: Limit.ID, ...(Limit.Key !== undefined && { key: Limit.Key }) }));
  return { gte, lt: `${gte}~`, limit: holdersMax - Partners.length };
}
