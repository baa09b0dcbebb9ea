/**
 * Signs callbacks: the three headers of Standard Webhooks, version 1 (symmetric).
 *
 * A receiver computes `HMAC-SHA256(secret, "<id>.<timestamp>.<body>")` and compares it with each signature. The
 * timestamp limits how long somebody can replay a recorded call.
 */
import { createHmac } from "node:crypto";

/** The bytes of `whsec_<base64>`. */
export type WebhookSecret = Buffer;

const secretPrefix = "whsec_";
const secretBytesMin = 24;
const secretBytesMax = 64;

/** @throws Error that does not repeat the secret */
export function parseSecret(text: string): WebhookSecret {
  const base64 = text.startsWith(secretPrefix) ? text.slice(secretPrefix.length) : "";
  const bytes = Buffer.from(base64, "base64");
  const isExact = /^[A-Za-z0-9+/]+={0,2}$/.test(base64);
  if (!isExact || bytes.length < secretBytesMin || bytes.length > secretBytesMax) {
    throw new Error(
      `a webhook secret is ${secretPrefix} and the base64 of ${secretBytesMin} to ${secretBytesMax} bytes`,
    );
  }
  return bytes;
}

/**
 * Names one delivery: a repetition of the call has the same ID, and the next attempt has another one. The state ID is
 * percent-encoded with its dots, because dots separate the signed parts.
 */
export function webhookId(stateId: string, version: number): string {
  const safe = encodeURIComponent(Buffer.from(stateId).toString("utf8"));
  return `${safe.replaceAll(".", "%2E")}:${version}`;
}

/** One signature per secret, in the same order. Without secrets the call is not signed. */
export function webhookHeaders(call: {
  readonly id: string;
  readonly atMs: number;
  readonly body: Buffer;
  readonly secrets: readonly WebhookSecret[];
}): Record<string, string> {
  const timestamp = String(Math.floor(call.atMs / 1000));
  const headers = { "webhook-id": call.id, "webhook-timestamp": timestamp };
  if (call.secrets.length === 0) return headers;
  const signatures = call.secrets.map((secret) => {
    const hmac = createHmac("sha256", secret).update(`${call.id}.${timestamp}.`).update(call.body);
    return `v1,${hmac.digest("base64")}`;
  });
  return { ...headers, "webhook-signature": signatures.join(" ") };
}
