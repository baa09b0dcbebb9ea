/**
 * What a running run has to tell its gates: that it has started, and that a step holds the queue. It goes with the next commit.
 */
import type { LimitNotices } from "../interpreter/for-worker.js";
import type { StateOut } from "../../protocol/answers.js";
import type { CloseItem, SpawnBody } from "../../protocol/requests.js";
import type { StoredData } from "../../protocol/run.js";
import { newGate } from "../limits/gate.js";
import { newNotice } from "../limits/permit.js";
import { demandsOf, type Admitted } from "./admission.js";
import type { Runtime } from "./runtime.js";

/** The longest time for which a step can hold a queue. Nothing ends a hold early. */
const holdMsMax = 24 * 3_600_000;

export class Notices {
  readonly #state: StateOut;
  readonly #runtime: Runtime;
  #closes: readonly CloseItem[];
  /** By gate. */
  readonly #holds = new Map<string, readonly SpawnBody[]>();
  #holdsMade = 0;
  #hasBegun = false;

  constructor({ state, closes }: Admitted, runtime: Runtime) {
    this.#state = state;
    this.#runtime = runtime;
    this.#closes = closes;
  }

  get size(): number {
    return this.#closes.length + this.#holds.size;
  }

  /** The first steps of the run have begun. */
  begun(): void {
    this.#hasBegun = true;
  }

  /** @param name of a limit. Default: all limits of the run */
  hold(data: StoredData, ms: number, name: string | undefined): void {
    const { ID, Version, UpdatedAt, Callback } = this.#state;
    const { rules, warn } = this.#runtime;
    const demands = demandsOf(data, this.#runtime).filter(({ limit }) => limit.name === (name ?? limit.name));
    if (demands.length === 0)
      warn(`${data.process} has no limit${name ? ` ${name}` : ""}, so a step cannot hold its queue`);
    for (const { gate, limit } of demands) {
      const unique = `${ID} ${data.seed} ${Version} ${this.#holdsMade++}`;
      const notice = newNotice(gate, { holdMs: Math.min(Math.max(0, Math.ceil(ms)), holdMsMax) }, unique);
      const states = [notice, newGate(gate, limit.bound, rules.of(limit), UpdatedAt)];
      this.#holds.set(gate, Callback ? states.map((one) => ({ ...one, Callback })) : states);
    }
  }

  /** Those for the next commit. A start is told before the end. */
  due(keepsLock: boolean): LimitNotices {
    // A step that waits for this commit begins only after its answer, so a rate must not count the start yet.
    const isEarly = keepsLock && !this.#hasBegun;
    return {
      closes: this.#closes.filter(({ Value }) => !isEarly || Value !== true),
      states: [...this.#holds.values()].flat(),
    };
  }

  /** A step may have held a queue again while they were on their way. */
  stored({ closes, states }: LimitNotices): void {
    this.#closes = this.#closes.filter((close) => !closes.includes(close));
    for (const [gate, own] of this.#holds) if (own.every((state) => states.includes(state))) this.#holds.delete(gate);
  }
}
