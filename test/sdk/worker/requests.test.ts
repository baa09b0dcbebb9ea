/** The requests of a worker's session end with their cutoff, which takes the place of a signal. */
import { expect, test } from "vitest";
import { createClient, type Fetch } from "../../../sdk/client.ts";
import { Cutoff } from "../../../sdk/client/http/cutoff.ts";
import type { Call } from "../../../sdk/session/types.ts";
import { serviceOf } from "../../../sdk/worker/requests.ts";

const locked = { id: "order/1", lock: "a" };
const calls: { readonly [Kind in Call["kind"]]: Call & { readonly kind: Kind } } = {
  poll: { kind: "poll", name: "order", max: 1, leaseMs: 1000, waitMs: 1000 },
  store: { kind: "store", ...locked, serial: 1, patch: {}, keepsLease: true, once: { by: "lock" } },
  extend: { kind: "extend", ...locked, details: undefined },
  lock: { kind: "lock", id: locked.id },
  release: { kind: "release", ...locked, delayMs: 0 },
  pause: { kind: "pause", id: locked.id, reason: "a bug" },
  watch: { kind: "watch", id: locked.id },
  leases: { kind: "leases", name: "order", cursor: undefined, isLast: false },
  probe: { kind: "probe" },
};

test.for(Object.values(calls))("$kind ends when it is cut off in the pause after an attempt", async (call) => {
  const cutoff = new Cutoff();
  const reason = new Error("no longer needed");
  const fetch: Fetch = () => Promise.reject(new TypeError("fetch failed"));
  const client = createClient({ endpoints: "http://slct", fetch, retry: { pauseMs: 20_000 } });
  const following = { cutoff, onUnknown: () => undefined, onRetry: () => queueMicrotask(() => cutoff.cut(reason)) };
  await expect(serviceOf(client, 1000, { worker: "a" })(call, following)).rejects.toBe(reason);
});
