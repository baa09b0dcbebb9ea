/**
 * What a program learns from its runs, also across sessions: which steps are quick, which ones follow a wait, and how
 * long a run that it could not use should wait before it is offered again.
 */
import { hashOf } from "../../protocol/frozen/fingerprint.ts";

/**
 * The delays with which a run is released. The first is `firstMs`. Then `short` delays below `secondMs` follow, and
 * then each is twice the one before, up to `maxMs`.
 */
const backoffs = {
  /**
   * This worker lacks the workflow. The next one may have it, and begins at once. By chance, the wrong worker can get
   * the run many times in a row.
   */
  unknown: { firstMs: 0, short: 12, maxMs: 5000 },
  /** After another error, the next worker may have better luck. */
  passing: { firstMs: 50, short: 0, maxMs: 60_000 },
  /** The run may be the cause of crashes, so other runs are tried first. */
  suspect: { firstMs: 100, short: 0, maxMs: 5000 },
} as const;
const secondMs = 100;
const quickMs = 1000;
/** Each commit of a workflow repeats its first steps, so the list must stay short. */
const firstStepsMax = 8;
/** The most runs, and the most steps, that are remembered. */
const rememberedMax = 10_000;

interface Code {
  readonly name: string;
  readonly version: string;
}

export class WorkerHistory {
  /** How long each step took when it last ran here, divided by the number of runs that executed then. */
  readonly #stepMs = new Map<string, number>();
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

  /** Whether so many runs with this step are expected to end it soon, and so will not block the program for long. */
  isQuick(step: string, runs: number): boolean {
    return (this.#stepMs.get(step) ?? Infinity) * runs <= quickMs;
  }

  stepEnded(step: string, { tookMs, runs }: { readonly tookMs: number; readonly runs: number }): void {
    if (this.#stepMs.size >= rememberedMax) this.#stepMs.clear();
    this.#stepMs.set(step, tookMs > quickMs ? Infinity : tookMs / runs);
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
