/**
 * What must be true of the records of limits: the sums of each pool, and its lists, follow from tickets and places.
 */
import { keys } from "../../../../select/keys.ts";
import { agePosition, limitsKey, listKey, positionOf } from "../../../../select/limits/lists.ts";
import { memberOf } from "../../../../select/limits/members.ts";
import { isParked } from "./offers.ts";
import { rowsOf } from "../../../../select/limits/offer.ts";
import { queueRows } from "../../../../select/limits/ticket.ts";
import { poolId, type Member, type Pool, type Ticket } from "../../../../select/limits/types.ts";
import type { State } from "../../../../select/types.ts";

interface LimitRecords {
  readonly states: ReadonlyMap<string, State>;
  readonly deadlines: ReadonlyMap<string, unknown>;
  readonly pools: ReadonlyMap<string, Pool>;
  readonly tickets: ReadonlyMap<string, Ticket>;
  readonly rows: ReadonlyMap<string, string>;
}

type Report = (problem: string) => void;

const sumNames = ["used", "waiting", "waitingWeight", "replacing", "members"] as const;
type Sums = Record<(typeof sumNames)[number], number>;

/** The sums by the key of their pool, and the rows, as they should be. */
class Expected {
  readonly sums = new Map<string, Sums>();
  readonly rows = new Map<string, string>();

  of(pool: string): Sums {
    const sums = this.sums.get(keys.pool(pool)) ?? { used: 0, waiting: 0, waitingWeight: 0, replacing: 0, members: 0 };
    this.sums.set(keys.pool(pool), sums);
    return sums;
  }

  addMember(pool: string, member: Member): void {
    this.rows.set(listKey("members", pool) + agePosition(member), member.state);
    this.of(pool).members += 1;
  }

  addTicket(ticket: Ticket): void {
    const current = ticket.ranks.length - 1;
    for (const [at, need] of ticket.needs.entries()) {
      const pool = poolId(need);
      const weight = need.weight ?? 1;
      if (need.full === "replace") this.addMember(pool, ticket);
      if (at > current) continue;
      const rows = at === current ? queueRows(ticket) : [listKey("claims", pool) + positionOf(ticket, at)];
      for (const key of rows) this.rows.set(key, ticket.state);
      const sums = this.of(pool);
      if (at < current) sums.used += weight;
      if (at < current) continue;
      sums.waiting += 1;
      sums.waitingWeight += weight;
      sums.replacing += Number(need.full === "replace");
    }
  }
}

export function checkLimits(records: LimitRecords, report: Report): void {
  const expected = new Expected();
  for (const ticket of records.tickets.values()) {
    const select = records.states.get(ticket.state)?.selects.find(({ seq }) => seq === ticket.seq);
    if (!select || !isParked(select)) report(`${ticket.state}: a ticket outlived its select`);
    expected.addTicket(ticket);
  }
  for (const state of records.states.values()) {
    const { id, places = [], selects, lock, offer } = state;
    checkOffer(state, report);
    for (const key of offer ? rowsOf(id, offer) : []) expected.rows.set(key, id);
    if (places.length > 0 && selects.length === 0 && !lock) report(`${id}: it has ended, and has places`);
    for (const place of places) {
      const pool = poolId(place);
      const member = memberOf(state, place);
      expected.of(pool).used += place.weight ?? 1;
      // A holder that has been replaced is no member any more.
      if (place.evict && records.rows.has(listKey("members", pool) + agePosition(member)))
        expected.addMember(pool, member);
    }
  }
  // A stored limit without a row gets its row with its next take.
  for (const { id, limit } of records.states.values())
    if (limit && records.rows.has(limitsKey + id)) expected.rows.set(limitsKey + id, id);
  const textOf = (rows: ReadonlyMap<string, string>) => JSON.stringify([...rows].sort());
  if (textOf(expected.rows) !== textOf(records.rows)) report("the lists of limits differ from tickets and places");
  for (const key of expected.sums.keys()) if (!records.pools.has(key)) report(`${key}: the pool is missing`);
  for (const [key, pool] of records.pools) checkPool(records, { key, pool, sums: expected.sums.get(key) }, report);
}

function checkOffer({ id, offer, places = [], selects, lock, paused }: State, report: Report): void {
  if (offer === undefined) return;
  const { seq, phase, spots } = offer;
  if (!selects.some((select) => select.seq === seq && select.result)) report(`${id}: an offer outlived its take`);
  const held = places.filter((place) => place.seq === seq).length;
  if (held !== (phase === "open" || phase === "delivered" ? spots.length : 0))
    report(`${id}: its offer is ${phase}, and has ${held} places`);
  if (phase === "open" && lock) report(`${id}: its places can yield while a worker holds it`);
  if (paused && !lock && phase !== "aside" && phase !== "left") report(`${id}: it is paused, and holds up others`);
}

function checkPool(
  { states, deadlines }: LimitRecords,
  { key, pool, sums }: { key: string; pool: Pool; sums: Sums | undefined },
  report: Report,
): void {
  for (const name of sumNames)
    if (pool[name] !== (sums?.[name] ?? 0)) report(`${key}: ${name} is ${pool[name]}, counted ${sums?.[name]}`);
  if (pool.deadlineKey !== undefined && !deadlines.has(pool.deadlineKey)) report(`${key}: its deadline is not armed`);
  if (sums === undefined && pool.deadlineKey === undefined) report(`${key}: it counts nothing, and stays for ever`);
  for (const id of pool.holders)
    if (!states.get(id)?.places?.some((place) => keys.pool(poolId(place)) === key))
      report(`${key}: ${id} is no holder`);
}
