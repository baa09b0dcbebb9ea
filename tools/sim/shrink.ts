/**
 * Reduces a failing run: fewer nodes, requests and faults, and a shorter time.
 *
 * A change is kept if the run still breaks the same invariant. Source: delta debugging (Zeller, ddmin).
 */
import { drawConfig, type SimConfig } from "./config.ts";
import type { Fault } from "./faults/schedule.ts";
import { simulate, type Result } from "./simulation.ts";

/** A run that can be repeated. This is the format of the files in `test/sim/regressions/`. */
export interface Case {
  readonly invariant: string;
  readonly message: string;
  /** The planted bug that the run finds. Absent if it found a real bug. */
  readonly bug?: string;
  readonly config: SimConfig;
  readonly faults: readonly Fault[];
}

/** The most runs that shrinking may take. */
const runsMax = 600;

/** @returns undefined if the run breaks no invariant */
export async function shrinkRun(config: SimConfig): Promise<Case | undefined> {
  const found = await simulate(config);
  return found.violation === undefined ? undefined : new Shrinker(found).shrink();
}

/** Repeats a stored run. Settings that the file does not have are drawn from the seed. */
export function replay({ config, faults }: Case, traceLines = 0): Promise<Result> {
  const drawn = drawConfig(config.seed);
  const whole = {
    ...drawn,
    ...config,
    network: { ...drawn.network, ...config.network },
    disk: { ...drawn.disk, ...config.disk },
  };
  return simulate(whole, { faults, traceLines });
}

class Shrinker {
  #best: Result;
  readonly #invariant: string;
  #runs = 0;

  constructor(found: Result) {
    this.#best = found;
    this.#invariant = found.violation?.invariant ?? "";
  }

  async shrink(): Promise<Case> {
    // Runs once with the recorded faults instead of drawn ones.
    await this.#try(this.#best.config, this.#best.faults);
    await this.#fewerNodes();
    await this.#fewerRequests();
    await this.#fewerKinds();
    await this.#fewerFaults();
    await this.#fewerRequests();
    await this.#shorter();
    const { config, faults, violation } = this.#best;
    return { invariant: this.#invariant, message: violation?.message ?? "", config, faults };
  }

  /** Keeps this run as the best so far if it still breaks the same invariant. @returns whether it does */
  async #try(config: SimConfig, faults: readonly Fault[]): Promise<boolean> {
    if (this.#runs >= runsMax) return false;
    this.#runs += 1;
    const result = await simulate(config, { faults });
    if (result.violation?.invariant !== this.#invariant) return false;
    this.#best = result;
    return true;
  }

  async #fewerNodes(): Promise<void> {
    for (let nodes = 1; nodes < this.#best.config.nodes; nodes += 1) {
      const { config, faults } = this.#best;
      if (
        await this.#try(
          { ...config, nodes },
          faults.filter((fault) => concerns(fault, nodes, config.nodes)),
        )
      )
        return;
    }
  }

  async #fewerRequests(): Promise<void> {
    for (const change of [{ clients: 1 }, { retries: false }, { readShare: 0 }]) {
      const { config, faults } = this.#best;
      await this.#try({ ...config, ...change }, faults);
    }
    for (let step = this.#best.config.requests >> 1; step >= 1; step >>= 1) {
      const { config, faults } = this.#best;
      while (
        step < config.requests &&
        (await this.#try({ ...config, requests: this.#best.config.requests - step }, faults))
      );
    }
  }

  async #fewerKinds(): Promise<void> {
    for (const kind of new Set(this.#best.faults.map((fault) => fault.kind))) {
      const { config, faults } = this.#best;
      await this.#try(
        config,
        faults.filter((fault) => fault.kind !== kind),
      );
    }
  }

  /** ddmin: tries to remove large groups of faults first, then smaller ones. */
  async #fewerFaults(): Promise<void> {
    for (let width = this.#best.faults.length >> 1; width >= 1; width >>= 1) {
      for (let at = 0; at < this.#best.faults.length;) {
        const { config, faults } = this.#best;
        const fewer = [...faults.slice(0, at), ...faults.slice(at + width)];
        if (!(await this.#try(config, fewer))) at += width;
      }
    }
  }

  async #shorter(): Promise<void> {
    const { config, faults, simulatedMs } = this.#best;
    if (simulatedMs < config.safetyMs) await this.#try({ ...config, safetyMs: Math.ceil(simulatedMs) + 1 }, faults);
  }
}

/** Whether a fault is still possible with fewer nodes. The numbers of links depend on the number of nodes. */
function concerns(fault: Fault, nodes: number, nodesBefore: number): boolean {
  const names = Array.from({ length: nodes }, (_, at) => `n${at + 1}`);
  switch (fault.kind) {
    case "drop":
    case "replay":
      return nodes === nodesBefore;
    case "cut":
      return fault.links.every((pair) => pair.every((id) => names.includes(id)));
    case "clog":
    case "reset":
      return names.includes(fault.from) && names.includes(fault.to);
    case "buggify":
      return true;
    case "crash":
    case "pause":
    case "spoil":
    case "wipe":
    case "step":
    case "stall":
    case "diskError":
    case "diskFull":
    case "rot":
    case "join":
    case "remove":
    case "transfer":
      return names.includes(fault.node);
  }
}
