/**
 * Gives tool calls the IDs that people and browsers see. The model keeps its own.
 *
 * Some models repeat their IDs. An approval that comes twice or too late stays in its inbox, and would answer the next call
 * with that ID. So a run remembers the IDs that it has asked about, and a call that repeats one gets a suffix.
 */
import type { ProcessContext } from "../process/context.js";

/** `p.vars` outlives the iterations of a loop. */
const variable = "approvalIds";
/** With so many remembered, every further call gets a suffix. */
const askedMax = 16;
/** Other IDs would make the name of an inbox too long, or hard to type. */
const usable = /^[\w.:-]{1,80}$/;

function askedIn({ vars }: ProcessContext): readonly string[] {
  return (vars[variable] as readonly string[] | undefined) ?? [];
}

/** An ID with a suffix never comes again. */
export function rememberAsked(
  p: ProcessContext,
  { toolCallId: id, shownId }: { readonly toolCallId: string; readonly shownId: string },
): void {
  const asked = askedIn(p);
  if (id === shownId && asked.length < askedMax && !asked.includes(id)) p.vars[variable] = [...asked, id];
}

/** The IDs of one attempt of a model call. */
export class CallIds {
  readonly #asked: readonly string[];
  readonly #suffix: string;
  readonly #latest = new Map<string, string>();
  readonly #complete = new Set<string>();
  #count = 0;

  /** @param suffix differs between the model calls of a run */
  constructor(p: ProcessContext, suffix: string) {
    this.#asked = askedIn(p);
    this.#suffix = suffix;
  }

  /** For the start or the whole of a call. After a whole call, the same ID means another call. */
  begin(id: string, isWhole: boolean): void {
    const isRepeated = this.#complete.delete(id);
    if (isRepeated || !this.#latest.has(id)) {
      const isFree = !isRepeated && usable.test(id) && this.#asked.length < askedMax && !this.#asked.includes(id);
      this.#latest.set(id, isFree ? id : `${usable.test(id) ? id : "call"}-${this.#suffix}${this.#count++}`);
    }
    if (isWhole) this.#complete.add(id);
  }

  of(id: string): string {
    return this.#latest.get(id) ?? id;
  }
}
