/**
 * `p.map`: a sliding window of branches. Each item is the branch with its own number, so its keys do not depend on
 * timing.
 */
import { bytesReplacer } from "../../values/stored/bytes.ts";
import {
  beginMap,
  completeItem,
  endMap,
  endScope,
  freePlacesOfItem,
  hasQuirk,
  lastOp,
  mustStop,
  newScope,
  noteInterruption,
} from "../../interpreter/for-code.ts";
import type { OpenMap, Scope } from "../../interpreter/for-code.ts";
import { fingerprint, hashOf } from "../../../protocol/frozen/fingerprint.ts";
import { errorOf } from "../../../runs/format/format.ts";
import { Failure } from "../../values/errors.ts";
import { readable } from "../../values/frames.ts";
import { currentBody } from "../replay/body.ts";
import type { Instance } from "../replay/instance.ts";
import { leaveRequests } from "./requests.ts";
import { causedBy, causesOf, isOutcome } from "../replay/thrown.ts";

export const defaultConcurrency = 10;
/** Each running item may need a select, and a state has about this many. */
export const concurrencyMax = 1000;
/** A worker that takes the run over reads the entries of all items, so their number has a limit. */
export const itemsMax = 1_000_000;

export interface Mapping<R> {
  readonly total: number;
  readonly concurrency: number;
  readonly fingerprint: string;
  readonly runItem: (index: number, scope: Scope) => PromiseLike<R>;
}

/**
 * Reads the items into a list.
 * @throws RangeError for a wrong concurrency, or too many items
 */
export function checkedItems<T>(items: Iterable<T>, concurrency: number): T[] {
  if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > concurrencyMax)
    throw new RangeError(`p.map: concurrency must be a whole number from 1 to ${concurrencyMax}, not ${concurrency}`);
  const list: T[] = [];
  for (const item of items)
    if (list.push(item) > itemsMax)
      throw new RangeError(`p.map takes at most ${itemsMax} items. Put it into a p.loop over pages`);
  return list;
}

/**
 * The journal keeps this fingerprint, because a replay with other items would give the results of some items to others.
 */
export function fingerprintOf(items: readonly unknown[]): string {
  const hash = items.reduce<number>((last, item) => hashOf(`${textOf(item)},`, last), 0);
  return `${items.length} items ${fingerprint("", hash)}`;
}

/** An item is not stored, so it need not be JSON. */
function textOf(item: unknown): string | undefined {
  try {
    return JSON.stringify(item, bytesReplacer);
  } catch {
    return undefined;
  }
}

/** @param scope the scope of the map, which has a cancellation of its own */
export async function runMap<R>(scope: Scope, instance: Instance, mapping: Mapping<R>): Promise<R[]> {
  const map = beginMap(instance.run, scope, mapping);
  try {
    const outcome = await new Promise<Outcome<R>>((end) => slide(map, instance, mapping, end));
    if ("error" in outcome) throw outcome.error;
    return outcome.results;
  } finally {
    endMap(instance.run, map);
    endScope(instance.run, scope);
  }
}

type Outcome<R> = { readonly results: R[] } | { readonly error: unknown };

/**
 * Starts an item whenever the window has room. After a failure it waits for the running items, so that their results
 * are kept and no compensation executes at the same time.
 */
function slide<R>(map: OpenMap, instance: Instance, mapping: Mapping<R>, end: (outcome: Outcome<R>) => void): void {
  const { scope, counts } = map;
  const { cancellation } = scope.branch;
  const results = new Array<R>(counts.total);
  const errors: unknown[] = [];
  const caller = currentBody();
  let aborted: readonly string[] = [];

  const fill = () => {
    const isStopped = errors.length > 0 || cancellation.reason !== undefined;
    const hasRoom = () => counts.running < map.concurrency || scope.count < (map.begun ?? 0);
    while (!isStopped && scope.count < counts.total && hasRoom()) void runItem();
    if (counts.running > 0) return;
    if (counts.completed === counts.total) return end({ results });
    // A retry repeats the steps that the failure has aborted, even if their items have caught that.
    const failed = aborted.filter((op) => hasError(instance, op));
    end({ error: causedBy(errors[0] ?? cancellation.reason, ...errors.flatMap(causesOf), ...failed) });
  };
  const fail = (error: unknown) => {
    counts.running -= 1;
    if (errors.push(error) > 1 || cancellation.reason) return;
    counts.failed += 1;
    aborted = stopItems(scope, instance);
  };
  const runItem = async () => {
    const index = scope.count++;
    counts.running += 1;
    const item = newScope(lastOp(scope), cancellation.newBranch(), scope);
    map.running.add(item.path);
    const body = instance.bodies.begin(item, { caller });
    const code = async () => instance.bodies.call(body, () => mapping.runItem(index, item));
    try {
      results[index] = await code();
      leaveRequests(instance, item, false, results[index]);
      if (mustStop(instance.run, scope)) return;
      completeItem(instance.run, map, mapping.concurrency);
    } catch (error) {
      const mayPause = !hasQuirk(instance.run, "passingBugs") && !mustStop(instance.run, scope);
      if (mayPause && instance.pausesFor(readable(error))) return;
      if (!isOutcome(error)) return end({ error });
      fail(error);
    }
    map.running.delete(item.path);
    freePlacesOfItem(instance.run, item.path);
    fill();
  };
  (instance.wideners ??= new WeakMap()).set(map, fill);
  fill();
}

/** Cancels the running items, unless they compensate. @returns their open operations */
function stopItems(scope: Scope, instance: Instance): string[] {
  const { path, branch } = scope;
  if (isCompensating(instance)) return [];
  const open = Array.from(instance.run.open.values(), ({ op }) => op).filter((op) => op.startsWith(`${path}.`));
  const reason = new Failure("another item of p.map has failed", { code: "cancelled" });
  const begun = branch.cancellation.begin(reason, true);
  noteInterruption(instance.run, scope, reason);
  instance.interrupt(begun, reason);
  return open;
}

function isCompensating({ run }: Instance): boolean {
  return run.phase.is === "compensating";
}

function hasError({ run }: Instance, op: string): boolean {
  const entry = run.journal.get(op);
  return entry !== undefined && errorOf(entry) !== undefined;
}
