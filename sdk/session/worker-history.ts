/**
 * What a program learns from its runs, also across sessions: which steps are quick, which ones follow a wait, and how long a run that it could
 * not use should wait before it is offered again.
 */
import { hashOf } from "../../protocol/frozen/fingerprint.js";

/** The first pause is the shortest. `short` ones follow, then each is twice the one before, up to `maxMs`. */
const backoffs = {
  /** The next worker may know the workflow, and begins at once. By chance the wrong one gets it many times in a row. */
  unknown: { firstMs: 0, short: 12, maxMs: 5000 },
  /** After another error, the next worker may have better luck. */
  passing: { firstMs: 50, short: 0, maxMs: 60_000 },
  /** It may be the cause of crashes, and others are tried first. */
  suspect: { firstMs: 100, short: 0, maxMs: 5000 },
} as const;
const secondMs = 100;
const quickMs = 1000;
/** Each commit of a workflow has its first steps. */
const firstStepsMax = 8;
/** The most runs, and the most steps, that are remembered. */
const rememberedMax = 10_000;

interface Code {
  readonly name: string;
  readonly version: string;
}

export class WorkerHistory {
  readonly #quick = new Set<string>();
  /** How often each run was released since its last result, with the log index of that result. */
  readonly #releases = new Map<string, { readonly index: number; readonly count: number }>();

  readonly #firstSteps = new Map<string, Set<string>>();

  /** The last steps that began right after a wait in runs of this code. The set stays current. */
  firstStepsOf({ name, version }: Code): Set<string> {
    const key = `${name} ${version}`;
    const steps = this.#firstSteps.get(key) ?? new Set<string>();
    this.#firstSteps.set(key, steps);
    return steps;
  }

  beganFirst(code: Code, step: string): void {
    const steps = this.firstStepsOf(code);
    steps.delete(step);
    const [oldest] = steps.add(step);
    if (steps.size > firstStepsMax && oldest !== undefined) steps.delete(oldest);
  }

  /** It was over soon when it last ran here, so it is not expected to block the program for long. */
  isQuick(step: string): boolean {
    return this.#quick.has(step);
  }

  stepEnded(step: string, tookMs: number): void {
    if (tookMs > quickMs) return void this.#quick.delete(step);
    if (this.#quick.size >= rememberedMax) this.#quick.clear();
    this.#quick.add(step);
  }

  /** Counts a release, and gives its delay. */
  backoffMs(id: string, index: number, reason: keyof typeof backoffs): number {
    const before = this.#releases.get(id);
    const count = before?.index === index ? before.count + 1 : 0;
    if (this.#releases.size >= rememberedMax) this.#releases.clear();
    this.#releases.set(id, { index, count });
    const { firstMs, short, maxMs } = backoffs[reason];
    if (count === 0) return firstMs;
    // With equal pauses, two runs would meet the same two workers in the same order each time.
    if (count <= short) return hashOf(id, count) % secondMs;
    return Math.min(secondMs * 2 ** (count - short - 1), maxMs);
  }
}
