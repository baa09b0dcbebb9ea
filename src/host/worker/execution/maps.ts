/**
 * Maps whose items the worker starts by itself, so that an item needs no further request. The host keeps their counts.
 */
import { readAs } from "../../../../runs/format/format.ts";
import {
  beginMap,
  endMap,
  endScope,
  freePlacesOfItem,
  lastOp,
  newScope,
  opAhead,
  type OpenMap,
} from "../../../../sdk/interpreter/for-code.ts";
import type { Instance } from "../../../../sdk/workflow/replay/instance.ts";
import { checkedItems } from "../../../../sdk/workflow/operations/map.ts";
import { haveSameKey } from "../../../../runs/format/repairs/key-owners.ts";
import { wrongName, type Branch, type Branches } from "./branches.ts";
import type { NewOperation } from "../protocol/messages.ts";
import { lastingWeightOf } from "../session/weight.ts";

/** A replay takes the concurrency from the journal. @throws RangeError */
export function openMap(
  { Op, Count, Concurrency, Fingerprint = "" }: NewOperation & { readonly Do: "map" },
  outer: Branch,
  branches: Branches,
  instance: Instance,
): OpenMap {
  checkedItems([], Concurrency);
  const fingerprint = `${Count} items ${Fingerprint}`;
  const entry = instance.run.journal.get(opAhead(outer.scope));
  const stored = readAs(entry, "effect")?.inputFingerprint ?? fingerprint;
  const hasOtherKey = !haveSameKey(stored, fingerprint) && stored.startsWith(`${Count} items `);
  const { op } = instance.name(outer.scope, { kind: "map" }, { given: hasOtherKey ? stored : fingerprint });
  const branch = branches.add(Op, newScope(op, outer.scope.branch.cancellation.newBranch(), outer.scope), outer);
  branch.map = beginMap(instance.run, branch.scope, { total: Count, concurrency: Concurrency, fingerprint });
  return branch.map;
}

/** @throws SlctError `bug` */
export function beginItem({ name, map }: Branch, item: string): void {
  if (map === undefined) throw wrongName(`the branch ${name} is no map`);
  map.counts.running += 1;
  map.running.add(item);
}

/** As in `p.map`, only the first failure counts: it has stopped the other items. @throws SlctError `bug` */
export function finishItem(item: Branch, branches: Branches, { run }: Instance, hasFailed: boolean): void {
  const { name, parent, scope } = item;
  const counts = parent?.map?.counts;
  if (counts === undefined) throw wrongName(`${name} is no map and no item`);
  parent?.map?.running.delete(scope.path);
  counts.running = Math.max(0, counts.running - 1);
  if (hasFailed) counts.failed = 1;
  else counts.completed += 1;
  freePlacesOfItem(run, scope.path);
  // A later command can name a child, a request, an error, a task or a compensation of the item.
  if (item.operations?.size || item.children?.size || item.hasDeferred) return;
  branches.remove(item);
  for (let count = 1; count <= scope.count; count++) {
    const entry = run.journal.get(lastOp({ path: scope.path, count }));
    if (entry) branches.weigh(lastingWeightOf(entry), parent);
  }
}

export function finishMap({ map, scope }: Branch, { run }: Instance): void {
  if (map) endMap(run, map);
  endScope(run, scope);
}
