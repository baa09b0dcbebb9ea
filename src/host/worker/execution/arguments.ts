/**
 * Compares the arguments that a replay gives to steps and children with those that the stored results were made for.
 *
 * A difference pauses the run, unless its version was raised. Even then, if a later call has the arguments that an earlier one
 * has stored and no longer has, that result belongs to the later call.
 */
import { haveSameKey } from "../../../../runs/format/repairs/key-owners.ts";
import { hasQuirk, passedBy, type Run } from "../../../../sdk/interpreter/for-code.ts";
import type { Instance } from "../../../../sdk/workflow/replay/instance.ts";
import { SlctError } from "../../../../sdk/values/errors.ts";

export interface Call {
  /** The name that the operation has in the journal. `is` is its label there. */
  readonly op: string;
  readonly is: string;
  /** The hash of its arguments. */
  readonly args: string;
  readonly place: string | undefined;
}

export class Arguments {
  readonly #instance: Instance;
  /** The calls that no longer have their stored arguments, by the label and the hash of those. */
  readonly #displaced = new Map<string, string>();
  /** The hashes of the calls so far that have differed from their stored ones, with their labels. */
  readonly #asked = new Set<string>();
  /** By label: whether several calls have the same arguments. */
  readonly #repeats = new Map<string, boolean>();

  constructor(instance: Instance) {
    this.#instance = instance;
  }

  /** To be called in the turn in which the code asks for the call. It may break the run. */
  compare(call: Call): void {
    const { run } = this.#instance;
    const stored = storedArguments(run, call);
    if (stored === call.args || run.probe || isCopied(run, call)) return;
    if (stored !== undefined && !haveSameKey(stored, call.args)) return;
    const key = keyOf(call.is, call.args);
    const owner = this.#displaced.get(key);
    if (owner !== undefined && !this.#hasRepetitions(call.is)) return this.#pauseForOrder(call, owner);
    if (stored === undefined) return;
    if (passedBy(run) !== undefined) (run.quirks ??= new Set()).add("otherArguments");
    if (!hasQuirk(run, "otherArguments")) return this.#pauseForArguments(call);
    // A value that several calls get is that of the worker process or of the moment, such as the name of the worker.
    if (this.#asked.has(key)) this.#repeats.set(call.is, true);
    this.#asked.add(key);
    this.#displaced.set(keyOf(call.is, stored), call.op);
  }

  /** Arguments that several calls have do not identify a call. */
  #hasRepetitions(is: string): boolean {
    const known = this.#repeats.get(is);
    if (known !== undefined) return known;
    const hashes = this.#instance.run.origin.data.journal.flatMap((entry) => (entry.is === is && entry.args) || []);
    const repeats = new Set(hashes).size < hashes.length;
    this.#repeats.set(is, repeats);
    return repeats;
  }

  #pauseForArguments(call: Call): void {
    const advice = "Look for the order of a set and for values from outside, and give changed code a higher version";
    const found = `"${call.is}" gets other arguments than its stored result was made for`;
    this.#pause(call, { Op: call.op, Asked: `${call.is} with other arguments` }, { found, advice });
  }

  #pauseForOrder(call: Call, owner: string): void {
    const advice = "Make the calls in the same order in each replay, and mark a new order with since";
    const found = `the stored result of "${call.is}" belongs to the call that is now operation ${call.op}`;
    this.#pause(call, { Op: owner, Asked: `${call.is} in another order` }, { found, advice });
  }

  #pause(
    { is, place = "" }: Call,
    mismatch: { readonly Op: string; readonly Asked: string },
    { found, advice }: { readonly found: string; readonly advice: string },
  ): void {
    const { settings, turns } = this.#instance;
    const message = `run ${settings.id}, operation ${mismatch.Op}: ${found}${place && ` (${place})`}. ${advice}`;
    turns.break(new SlctError("journal_mismatch", message, { details: { ...mismatch, Recorded: is, Place: place } }));
  }
}

/** Undefined for a call without a stored result, and for one that a worker has stored without a hash. */
function storedArguments(run: Run, { op, is }: Call): string | undefined {
  const stored = run.journal.get(op) ?? run.attempts?.ended.get(op);
  return stored?.is === is ? stored.args : undefined;
}

/** A fork has another ID than its original, and the code may have passed that to the calls that the fork has copied. */
function isCopied({ journal, data: { retried } }: Run, { op }: Call): boolean {
  const entry = journal.get(op);
  return retried?.forkOf !== undefined && entry !== undefined && entry.epoch !== retried.keys;
}

function keyOf(is: string, args: string): string {
  return `${args} ${is}`;
}
