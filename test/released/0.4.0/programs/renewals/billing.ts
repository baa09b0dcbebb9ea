/**
 * What all versions of the subscription share: its input, its signal, and the calls of a billing service.
 */
import type { Duration } from "slct/client";
import { typed, type StepContext } from "slct/sdk";

export interface Terms {
  readonly customer: string;
  /** Such as `"30 days"`. */
  readonly period: Duration;
}

export const signals = { stop: typed<null>() };

/** The code of a step. The service at `BILLING_URL` does the work once for each key. Without a service, the step prints a line. */
export function billing(action: "screen" | "charge" | "receipt", customer: string, cycle: number) {
  return async ({ idempotencyKey, signal }: StepContext): Promise<void> => {
    const url = process.env["BILLING_URL"];
    if (url === undefined) return console.log(`${action} ${customer}, cycle ${cycle}`);
    const request = { method: "POST", headers: { "idempotency-key": idempotencyKey }, signal };
    const { ok, status } = await fetch(`${url}/${action}/${encodeURIComponent(customer)}/${cycle}`, request);
    if (!ok) throw new Error(`the billing service has answered ${status}`);
  };
}
