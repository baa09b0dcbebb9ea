/**
 * The members of a pool: its holders that have `Evict`, and the takes that wait to replace others. When the pool has
 * too many members, the oldest one is replaced.
 */
import type { OpenState } from "../states/draft.ts";
import type { Txn } from "../txn.ts";
import type { Place, State } from "../types.ts";
import { addRow, agePosition, listKey, removeRow } from "./lists.ts";
import { changePool } from "./pool.ts";
import type { Member, PoolId } from "./types.ts";

export function memberOf({ id, life = 0, arrival }: State | OpenState, { seq }: Place): Member {
  return { state: id, age: arrival ?? life, seq };
}

export function addMember(txn: Txn, pool: PoolId, member: Member): void {
  addRow(txn, listKey("members", pool) + agePosition(member), member.state);
  changePool(txn, pool).members += 1;
}

/** Does nothing if the take or the place is not a member of the pool. */
export function removeMember(txn: Txn, pool: PoolId, member: Member): void {
  if (removeRow(txn, listKey("members", pool) + agePosition(member))) changePool(txn, pool).members -= 1;
}
