/**
 * The order of a channel's waiters: by priority, and then by how long they have waited.
 *
 * A queue is a linked list (chan.ts). A run may join it anywhere, because it has a priority or returns to its old place.
 * So each waiter with a rank also has a row, whose key sorts like the queue. The engine keeps the keys of all rows in
 * memory, and finds a place in O(log n).
 */
import { keys, pad, padPriority } from "../keys.ts";
import type { Treap } from "../leases/pending.ts";
import type { Waiter } from "../types.ts";

/** The part of a transaction (txn.ts) that lines use. */
export interface LineTxn {
  readonly rows: Treap;
  readonly undos: (() => void)[];
  put(key: string, value: object | string): void;
  del(key: string): void;
}

type Keyed = readonly [key: string, waiter: Waiter];

export function isServedBefore(one: Keyed, other: Keyed): boolean {
  return positionOf(...one) < positionOf(...other);
}

/** The key of the last waiter with a row that is not served after this one. Waiters without a row may follow it. */
export function waiterBefore(txn: LineTxn, key: string, waiter: Waiter): string | undefined {
  const prefix = lineKey(waiter);
  const position = positionOf(key, waiter);
  const row = txn.rows.before(`${prefix}${position}~`);
  return row?.startsWith(prefix) ? row.slice(prefix.length + position.length) : undefined;
}

export function addRow(txn: LineTxn, key: string, waiter: Waiter): void {
  const row = rowOf(key, waiter);
  txn.put(row, waiter.state);
  txn.rows.add(row, 0);
  txn.undos.push(() => txn.rows.remove(row));
}

export function removeRow(txn: LineTxn, key: string, waiter: Waiter): void {
  const row = rowOf(key, waiter);
  txn.del(row);
  txn.rows.remove(row);
  txn.undos.push(() => txn.rows.add(row, 0));
}

/** The key of the row of the waiter with this key. */
export function rowOf(key: string, waiter: Waiter): string {
  return lineKey(waiter) + positionOf(key, waiter) + key;
}

function lineKey({ chan, side }: Waiter): string {
  return keys.row(`line\0${chan}\0${side}\0`);
}

/** The key of a waiter has the `seq` of its select, which stands in for a missing rank. */
function positionOf(key: string, { priority = 0, sinceMs, rank = Number(key.split("\0")[1]) }: Waiter): string {
  return padPriority(priority) + pad(Math.floor(sinceMs)) + pad(rank);
}
