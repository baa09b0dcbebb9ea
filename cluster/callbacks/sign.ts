/**
 * Shows the other nodes that this node makes callbacks: it keeps one poll parked in the log, which gets no states.
 */
import type { Command } from "../../select/command.ts";
import type { Ref } from "../../select/types.ts";
import { pause, type Time } from "../environment.ts";
import type { Committed } from "../node.ts";

export interface SignOptions {
  readonly leaseMs: () => number;
  readonly newRef: () => Ref;
  readonly submit: (command: Command) => Promise<Committed>;
  readonly time: Time;
}

const retryMs = 500;

export class Sign {
  readonly #options: SignOptions;
  /** The poll that is parked, or may be. */
  #ref: Ref | undefined;
  #isParking = false;
  /** Index of the last entry that ended everything that this node had parked. */
  #forgottenIndex = 0;
  #isStopped = false;

  constructor(options: SignOptions) {
    this.#options = options;
  }

  start(): void {
    if (!this.#isParking) void this.#park();
  }

  /** The entry at `index` ended everything that this node had parked. */
  onForgotten(index: number): void {
    this.#forgottenIndex = index;
    this.start();
  }

  /** Withdraws the poll, so that the other nodes take over the states at once. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    void this.#withdraw();
  }

  async #park(): Promise<void> {
    this.#isParking = true;
    while (!this.#isStopped && !(await this.#tryToPark()));
    this.#isParking = false;
  }

  /** @returns whether the poll is parked */
  async #tryToPark(): Promise<boolean> {
    const { leaseMs, newRef, submit, time } = this.#options;
    const ref = (this.#ref = newRef());
    const poll: Command = { kind: "demand", for: "caller", prefix: "", max: 1, leaseMs: leaseMs(), park: true, ref };
    const committed = await submit(poll).catch(() => undefined);
    // The entry that ended the poll may have been applied in the same batch, before this code could run.
    if (committed?.outcome.ok && !this.#isStopped) return committed.index > this.#forgottenIndex;
    // The poll may be parked without a response, or after the withdrawal of `stop`.
    for (let isWithdrawn = false; !isWithdrawn;) {
      isWithdrawn = await this.#withdraw();
      if (this.#isStopped) break;
      await pause(time, retryMs);
    }
    return false;
  }

  /** Without a leader this fails. If the node stops, its poll then ends as that of a node that crashed. */
  async #withdraw(): Promise<boolean> {
    if (this.#ref === undefined) return true;
    return this.#options.submit({ kind: "withdraw", refs: [this.#ref] }).then(
      () => true,
      () => false,
    );
  }
}
