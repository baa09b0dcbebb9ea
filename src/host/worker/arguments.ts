/**
 * Compares the arguments that a replay gives to steps and children with those that the stored results were made for.
 *
 * A difference alone is only a warning, because a working program may pass the value of a clock. But a clock never goes back. So if
 * a later call has the arguments that an earlier one has stored and no longer has, that result belongs to the later call.
 */
import { haveSameKey } from "../../../runs/format/key-owners.js";
import type { Run } from "../../../sdk/interpreter/for-code.js";
import type { Instance } from "../../../sdk/workflow/instance.js";
import { SlctError } from "../../../sdk/values/errors.js";

export interface Call {
  /** The name that the operation has in the journal. `is` is its label there. */
  readonly op: string;
  readonly is: string;
  /** The hash of its arguments. */
  readonly args: string;
  readonly place: string | undefined;
}

/** Values of a clock such as the minute come again, so an older difference proves nothing. */
const differenceMsMax = 30 * 60_000;

const otherArguments = "gets other arguments than before";

export class Arguments {
  readonly #instance: Instance;
  /** The calls that no longer have their stored arguments, by the label and the hash of those. */
  readonly #displaced = new Map<string, { readonly op: string; readonly foundMs: number }>();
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
    if (owner && run.worker.clockMs - owner.foundMs < differenceMsMax && !this.#hasRepetitions(call.is))
      return this.#pause(call, owner.op);
    if (stored === undefined) return;
    // A value that several calls get is that of the worker process or of the moment, such as the name of the worker.
    if (this.#asked.has(key)) this.#repeats.set(call.is, true);
    this.#asked.add(key);
    this.#displaced.set(keyOf(call.is, stored), { op: call.op, foundMs: run.worker.clockMs });
    this.#warn(call);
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

  #warn({ is, place }: Call): void {
    const { id, workflow, onUnchecked, warn } = this.#instance.settings;
    const causes = "Look for changed code, a clock, a random number, or the order of a set";
    const text = `in a replay, "${is}" ${otherArguments}. ${causes}${place === undefined ? "" : ` (${place})`}`;
    if (onUnchecked) onUnchecked(text);
    else warn(`run ${id}: ${text}`, `${workflow.name} ${place} ${otherArguments}`);
  }

  #pause({ op, is, place = "" }: Call, owner: string): void {
    const { settings, turns } = this.#instance;
    const found = `the stored result of "${is}" belongs to the call that is now operation ${op}${place && ` (${place})`}`;
    const advice = "Make the calls in the same order in each replay, and give changed code a new version";
    const details = { Op: owner, Recorded: is, Asked: `${is} in another order`, Place: place };
    const message = `run ${settings.id}, operation ${owner}: ${found}. ${advice}`;
    turns.break(new SlctError("journal_mismatch", message, { details }));
  }
}

/** Undefined for a new call, and for one that a worker has stored without a hash. */
function storedArguments(run: Run, { op, is }: Call): string | undefined {
  const stored = run.journal.get(op) ?? run.durable.ended.get(op) ?? run.durable.retries.get(op);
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
