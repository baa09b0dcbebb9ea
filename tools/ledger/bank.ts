/**
 * The outside world: a bank that recognizes idempotency keys, as a payment provider does. It knows nothing of slct.
 */
import type { EventOf, History, Order, WorkerInfo } from "./history.ts";

export class Bank {
  readonly #history: History;
  readonly #receipts = new Map<string, string>();
  #isBroken = true;
  #onRefund: (() => void) | undefined;
  #onFailure: (() => void) | undefined;

  constructor(history: History) {
    this.#history = history;
  }

  /** While the bank is broken, the orders with `fails` fail. */
  get isBroken(): boolean {
    return this.#isBroken;
  }

  setBroken(isBroken: boolean): void {
    if (isBroken !== this.#isBroken) this.#history.note(isBroken ? "the bank breaks again" : "the bank is fixed");
    this.#isBroken = isBroken;
  }

  /** This promise resolves as soon as a refund has been called, even if that call has failed. */
  readonly firstRefund = new Promise<void>((resolve) => {
    this.#onRefund = resolve;
  });

  nextFailure(): Promise<void> {
    return new Promise((resolve) => {
      this.#onFailure = resolve;
    });
  }

  call(order: Order, key: string, attempt: number, worker: WorkerInfo | undefined): EventOf<"call"> {
    const flaw = this.#isBroken ? order.fails : undefined;
    const isApplied = flaw === undefined || flaw === "loses its response";
    const hasFailed = !isApplied || (flaw !== undefined && attempt === 1);
    const isCharge = order.kind === "charge" || order.kind === "bill" || order.kind === "credit";
    const receipt = isApplied && isCharge ? this.#charge(order, key) : undefined;
    if (isApplied && order.kind === "refund") this.#refund(order, key);
    if (order.kind === "refund") this.#onRefund?.();
    if (hasFailed) this.#onFailure?.();
    return this.#history.add({ ...order, is: "call", key, worker, receipt, hasFailed });
  }

  /** A known key gets the receipt of its first charge, even if that was refunded. */
  #charge({ kind, path, run }: Order, key: string): string {
    const known = this.#receipts.get(key);
    if (known !== undefined) return known;
    const receipt = `${path}#${this.#receipts.size + 1}`;
    this.#receipts.set(key, receipt);
    this.#history.add({ is: "charged", kind, path, run, receipt });
    return receipt;
  }

  /** Without a receipt, it refunds all that the run was given for the charge and that still stands. */
  #refund({ path, run, compensates }: Order, key: string): void {
    const refunds = this.#history.all("refunded");
    if (refunds.some((refund) => refund.key === key && refund.path === path)) return;
    const calls = this.#history.all("call").filter((call) => call.path === compensates?.path && call.run === run);
    const given = new Set(calls.flatMap((call) => call.receipt ?? []));
    const standing = [...given].filter((receipt) => !refunds.some((refund) => refund.receipt === receipt));
    for (const receipt of compensates?.receipt === undefined ? standing : [compensates.receipt])
      this.#history.add({ is: "refunded", path, run, key, receipt });
  }
}
