/**
 * The members of a pool: its holders that have `Evict`, and the takes that wait to replace others. A newer take replaces the oldest.
 */
import type { Txn } from "../txn.js";
import { addRow, agePosition, listKey, removeRow } from "./lists.js";
import { changePool } from "./pool.js";
import type { PoolId, Ticket } from "./types.js";

export function addMember(txn: Txn, pool: PoolId, member: Pick<Ticket, "age" | "seq" | "state">): void {
  addRow(txn, listKey("members", pool) + agePosition(member), member.state);
  changePool(txn, pool).members += 1;
}

/** It may be none. */
export function removeMember(txn: Txn, pool: PoolId, member: Pick<Ticket, "age" | "seq">): void {
  if (removeRow(txn, listKey("members", pool) + agePosition(member))) changePool(txn, pool).members -= 1;
}
