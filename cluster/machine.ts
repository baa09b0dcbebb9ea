/**
 * The engine for a log of any release. The frozen engine applies each entry up to the `configure` that raises the cluster
 * version above its own. Today's engine applies all later ones.
 *
 * An old entry needs the exact old rules: lock tokens depend on how many sequence numbers the entries before have drawn.
 */
import type { Entry } from "../select/command.ts";
import { compareKeys, keys } from "../select/keys.ts";
import { readHolds } from "../select/leases/holds.ts";
import type { Hold, PendingRecord } from "../select/leases/pending.ts";
import { Machine, type Engine } from "../select/machine.ts";
import type { Applied } from "../select/outcome.ts";
import { writeChanges, type Steps } from "../select/txn.ts";
import type { Demand, StateId } from "../select/types.ts";
import type { Changes, View } from "../select/view.ts";
import { Machine as FrozenMachine, type FrozenEngine } from "../migrations/engine-4.js";
import { frozenVersion } from "../migrations/version.ts";
import { versionIn } from "../select/version.ts";

export class VersionedMachine implements Engine {
  readonly #view: View;
  #engine: FrozenEngine;
  /** The frozen engine knows no holds, so it cannot change those of a restore. */
  readonly #firstHolds: readonly Hold[];
  /** The view of the frozen engine. Undefined once today's engine has taken over. */
  #frozenView: IndexedView | undefined;

  /** If `view` has records already, call {@link load} next. */
  constructor(view: View) {
    this.#view = view;
    this.#firstHolds = readHolds(view);
    this.#frozenView = versionIn(view) <= frozenVersion ? new IndexedView(view) : undefined;
    this.#engine = this.#frozenView ? new FrozenMachine(this.#frozenView) : new Machine(view);
  }

  get demandCount(): number {
    return this.#engine.demandCount;
  }

  get pendingCount(): number {
    return this.#engine.pendingCount;
  }

  get holds(): readonly Hold[] {
    return this.#engine instanceof Machine ? this.#engine.holds : this.#firstHolds;
  }

  get callers(): readonly string[] {
    return this.#engine.callers;
  }

  get pendingCallbacks(): readonly StateId[] {
    return this.#engine.pendingCallbacks;
  }

  load(...indexes: Indexes): void {
    this.#frozenView?.load(...indexes);
    this.#engine.load(...indexes);
  }

  apply(entry: Entry): Applied {
    const steps = this.steps(entry);
    let step = steps.next();
    while (step.done !== true) step = steps.next();
    return step.value;
  }

  steps(entry: Entry): Steps<Applied> {
    return this.#frozenView ? this.#frozenSteps(entry, this.#frozenView) : this.#engine.steps(entry);
  }

  *#frozenSteps(entry: Entry, frozenView: IndexedView): Steps<Applied> {
    const applied = yield* this.#engine.steps(entry);
    if (versionIn(this.#view) <= frozenVersion) return applied;
    this.#engine = new Machine(this.#view);
    this.#engine.load(...frozenView.indexes());
    this.#frozenView = undefined;
    return applied;
  }
}

type Indexes = Parameters<Engine["load"]>;

/** Remembers the records from which an engine builds its indexes, because a store cannot be scanned between two entries. */
class IndexedView implements View {
  readonly #below: View;
  readonly #indexed = new Map<string, unknown>();

  constructor(below: View) {
    this.#below = below;
  }

  get(key: string): unknown {
    return this.#below.get(key);
  }

  put(key: string, value: unknown, isNew?: boolean): void {
    this.#note(key, value);
    this.#below.put(key, value, isNew);
  }

  del(key: string): void {
    this.#note(key, undefined);
    this.#below.del(key);
  }

  take(changes: Changes): void {
    for (const [key, value] of changes.writes) this.#note(key, value);
    writeChanges(this.#below, changes);
  }

  load(...[pending, demands, rows]: Indexes): void {
    this.#indexed.clear();
    for (const [seq, record] of pending) this.#indexed.set(keys.pending(seq), record);
    for (const demand of demands) this.#indexed.set(keys.demand(demand.seq), demand);
    for (const key of rows) this.#indexed.set(key, true);
  }

  indexes(): Indexes {
    const all = [...this.#indexed].sort(([one], [other]) => compareKeys(one, other));
    const under = (root: string) => all.filter(([key]) => key.startsWith(root));
    return [
      under("p\0").map(([key, record]) => [Number(key.slice(2)), record as PendingRecord]),
      under("q\0").map(([, demand]) => demand as Demand),
      under("l\0").map(([key]) => key),
    ];
  }

  #note(key: string, value: unknown): void {
    if (!/^[pql]\0/.test(key)) return;
    if (value === undefined) this.#indexed.delete(key);
    else this.#indexed.set(key, value);
  }
}
