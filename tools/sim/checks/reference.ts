/**
 * Applies the committed log to its own copy of the engine, and to a simple model of the documented behaviour.
 *
 * Every node must write the same records for an entry as this engine, and every client must get the same response.
 * TigerBeetle and Jepsen also check a log with a known order in this way.
 */
import { applyConfiguration, firstConfiguration, forgetting } from "../../../cluster/members/configuration.ts";
import { votersOf } from "../../../raft/configuration.ts";
import { decodeEntry, type Origin } from "../../../cluster/codec.ts";
import type { Command } from "../../../select/command.ts";
import type { Applied } from "../../../select/outcome.ts";
import { compareKeys } from "../../../select/keys.ts";
import { VersionedMachine } from "../../../cluster/machine.ts";
import type { Configuration, Entry, Index, Term, Address } from "../../../raft/types.ts";
import { equal } from "./equal.ts";
import { compareRecords, findDeadline, modelNames } from "../model/checks/compare.ts";
import { checkInvariants } from "../model/checks/invariants.ts";
import { Ledger } from "../model/checks/ledger.ts";
import { Model } from "../model/model.ts";
import { canon } from "../model/verdict.ts";
import { ModelError } from "../model/model-error.ts";
import type { ModelSelect, ModelState } from "../model/records.ts";
import { SortedRecords } from "./records.ts";
import type { Writes } from "../cluster/store.ts";
import { check, Violation } from "./violation.ts";

export interface Replayed {
  readonly index: Index;
  readonly term: Term;
  /** Undefined if the entry is no command. */
  readonly command?: { readonly origin: Origin; readonly command: Command; readonly applied: Applied };
  readonly writes: Writes;
}

/** All records are checked and compared with the model after every so many entries. */
const wholeEvery = 32;

export class Reference {
  readonly records = new SortedRecords();
  readonly model = new Model();
  readonly #machine = new VersionedMachine(this.records);
  readonly #ledger: Ledger | undefined;
  readonly #replayed: (Replayed | undefined)[] = [undefined];
  readonly #first: Configuration;
  /** Changes of the members so far. */
  changed = 0;
  #nowMs = 0;
  #lastOrder = -1;

  /**
   * @param options `sentOnce`: no client sends the same value twice, so that values can be counted. `members`: the
   * first members.
   */
  constructor({ sentOnce, members }: { readonly sentOnce: boolean; readonly members: readonly Address[] }) {
    this.#ledger = sentOnce ? new Ledger() : undefined;
    this.#first = firstConfiguration(members);
  }

  /** The configuration after the last entry. */
  get configuration(): Configuration {
    return this.records.configuration ?? this.#first;
  }

  get index(): Index {
    return this.#replayed.length - 1;
  }

  /** Log time of the last entry. */
  get nowMs(): number {
    return this.#nowMs;
  }

  at(index: Index): Replayed | undefined {
    return this.#replayed[index];
  }

  /** @throws Violation if the engine and the model differ */
  apply({ index, term, data, kind }: Entry): Replayed {
    const replayed =
      kind !== undefined
        ? this.#configure(index, term, data)
        : data.length === 0
          ? { index, term, writes: [] }
          : this.#run(index, term, data);
    this.#replayed.push(replayed);
    return replayed;
  }

  /** Checks the records that a node wrote for the entry. */
  compare(node: string, index: Index, writes: Writes): void {
    const known = this.#replayed[index]?.writes;
    if (known !== undefined && equalWrites(known, writes)) return;
    throw new Violation("replicas agree", `${node} writes ${canon(writes)} at ${index}, others ${canon(known)}`);
  }

  /** Checks all records that a node had at `index`, in key order. */
  compareAll(node: string, index: Index, records: readonly (readonly [key: string, value: unknown])[]): void {
    const known = new Map<string, unknown>();
    for (const { writes } of this.#replayed.slice(1, index + 1) as Replayed[]) {
      for (const [key, value] of writes) {
        if (value === undefined) known.delete(key);
        else known.set(key, value);
      }
    }
    if (
      equal(
        [...known].sort(([a], [b]) => compareKeys(a, b)),
        records,
      )
    )
      return;
    throw new Violation("replicas agree", `${node} has ${records.length} records at ${index}, others ${known.size}`);
  }

  #run(index: Index, term: Term, data: Uint8Array): Replayed {
    const { nowMs, origin, command } = decodeEntry(data);
    this.#nowMs = Math.max(this.#nowMs, nowMs);
    const applied = this.#perform(index, command);
    if (this.configuration.removed.includes(origin.node)) this.#perform(index, forgetting(origin.node));
    const writes = this.records.takeWrites();
    this.#checkOrder(index, applied, writes);
    if (index % wholeEvery === 0) this.checkWhole();
    return { index, term, command: { origin, command, applied }, writes };
  }

  /** Applies a membership change. As in a node, the removal of a member also removes its waiting requests. */
  #configure(index: Index, term: Term, data: Uint8Array): Replayed {
    const { before, after } = applyConfiguration(this.records, data);
    checkChange(index, before ?? this.#first, after);
    this.changed += 1;
    for (const node of after.removed) {
      if (before?.removed.includes(node) === true) continue;
      this.#perform(index, forgetting(node));
    }
    return { index, term, writes: this.records.takeWrites() };
  }

  #perform(index: Index, command: Command): Applied {
    const entry = { index, nowMs: this.#nowMs, command };
    const isConfigured = this.records.meta !== undefined || command.kind === "configure";
    const due = command.kind === "expire" ? this.#dueOf(command.keys) : [];
    const lapsed = this.records.lapsedAt(this.#nowMs);
    const applied = this.#machine.apply(entry);
    if (!isConfigured) {
      check(!applied.outcome.ok, "model", `accepted before the settings were there: ${index}`);
      return applied;
    }
    try {
      this.model.apply(entry, {
        applied,
        due,
        lapsed,
        winner: (state, select) => this.#winnerOf(applied, state, select),
        records: this.records,
      });
      this.#ledger?.check(entry, applied, this.records);
    } catch (error) {
      throw error instanceof ModelError
        ? new Violation("model", `${index} ${canon(command)}: ${error.message}`)
        : error;
    }
    return applied;
  }

  #dueOf(wanted: readonly string[]) {
    const names = modelNames(this.model.world, this.records);
    return [...new Set(wanted)].flatMap((key) => findDeadline(this.model.world, this.records, names, key) ?? []);
  }

  #winnerOf(applied: Applied, state: ModelState, select: ModelSelect): number | undefined {
    if (!state.anonymous)
      return this.records.states.get(state.id)?.selects.find((one) => one.id === select.id)?.result?.case;
    const holders = canon(state.anonymous.holders);
    for (const effect of applied.effects) {
      if (effect.kind === "answered" && canon(effect.holders) === holders) return effect.result.case;
    }
    const { outcome } = applied;
    return outcome.ok && outcome.answer.kind === "result" ? outcome.answer.result.case : undefined;
  }

  /** Each result has a larger order number than all earlier ones, so no select gets two results. */
  #checkOrder(index: Index, applied: Applied, writes: Writes): void {
    const orders: number[] = [];
    for (const effect of applied.effects) if (effect.kind === "answered") orders.push(effect.result.order);
    for (const [key] of writes) {
      if (!key.startsWith("s\0")) continue;
      for (const { result } of this.records.states.get(key.slice(2))?.selects ?? [])
        if (result?.index === index) orders.push(result.order);
    }
    if (new Set(orders).size !== orders.length || orders.some((order) => order <= this.#lastOrder))
      throw new Violation("a select resolves once", `order numbers ${orders.join()} at ${index}`);
    this.#lastOrder = Math.max(this.#lastOrder, ...orders);
  }

  /** Checks all records, and compares them with the model. */
  checkWhole(): void {
    if (this.records.meta === undefined) return;
    const problems = checkInvariants(this.records);
    if (problems.length > 0) throw new Violation("records", `${this.index}: ${problems.join("; ")}`);
    const differences = compareRecords(this.model.world, this.records);
    if (differences.length > 0) throw new Violation("model", `${this.index}: ${differences.join("; ")}`);
  }
}

/** Each majority before the change must overlap with each majority after it, and no removed ID may return. */
function checkChange(index: Index, before: Configuration, after: Configuration): void {
  const old = votersOf(before);
  const now = votersOf(after);
  const moved = old.filter((id) => !now.includes(id)).length + now.filter((id) => !old.includes(id)).length;
  check(moved <= 1 && now.length > 0, "one voter at a time", `${old.join()} to ${now.join()} at ${index}`);
  const back = after.members.filter(({ id }) => before.removed.includes(id) || after.removed.includes(id));
  const gone = before.members.filter(({ id }) => after.members.every((one) => one.id !== id));
  const unknown = gone.filter(({ id }) => !after.removed.includes(id));
  check(unknown.length === 0, "removed for good", `${unknown.map(({ id }) => id).join()} may come back after ${index}`);
  check(back.length === 0, "removed for good", `${back.map(({ id }) => id).join()} at ${index}`);
}

function equalWrites(a: Writes, b: Writes): boolean {
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at += 1) {
    const one = a[at];
    const other = b[at];
    if (one?.[0] !== other?.[0] || !equal(one?.[1], other?.[1])) return false;
  }
  return true;
}
