/**
 * Turns the calls of a session into requests of a client.
 */
import { prefixOf } from "../../protocol/names.js";
import { pageMax } from "../../protocol/http/paths.js";
import type { StateOut } from "../../protocol/http/responses.js";
import type { Client } from "../client.js";
import { randomHex, type CallOptions } from "../client/http/request.js";
import type { StateOptions } from "../client/states/states.js";
import { ownName } from "./connection.js";
import type { Call, Once, Patch } from "../session/types.js";

/** Performs the calls of a session. */
export type SessionRequests = (
  call: Call,
  options: Required<Pick<CallOptions, "signal" | "onUnknown" | "onRetry">>,
) => unknown;

/** What a worker says of itself. */
interface Self {
  /** The name under which the worker holds runs. Default: the name of the client. */
  readonly worker?: string | undefined;
  /** The versions or activities that the worker has, by the name of the workflow or queue. */
  readonly serves?: ReadonlyMap<string, readonly string[]>;
}

export function serviceOf(client: Client, leaseMs: number, { worker, serves }: Self = {}): SessionRequests {
  const session = randomHex(12);
  // Two sessions have the same lock if a callback arrives twice. Each state stores such an ID, so it is short.
  const commitPrefix = session.slice(0, 12);
  return (call, given) => {
    const { timeoutMs, waitMs } = call;
    const options = timeoutMs === undefined ? given : { ...given, timeoutMs };
    const wait = waitMs ? { wait: waitMs } : undefined;
    switch (call.kind) {
      case "poll":
        return client.poll({
          ...options,
          ...wait,
          worker,
          prefix: prefixOf(call.name),
          max: call.max,
          lease: call.leaseMs,
          serves: serves?.get(call.name),
        });
      case "store": {
        const { id, lock: Lock, serial, keepsLease, patch, once } = call;
        const own = { Lock, CommitID: `${commitPrefix}${serial}`, Hold: keepsLease || undefined, Brief: wait && true };
        const taker = wait && { lease: leaseMs, ...wait };
        const how = Object.assign({ worker }, onceOf(once, session), options, taker);
        const sent = client.patchState(id, Object.assign({}, patch, own), how);
        return wait ? sent.then((response) => ("Results" in response ? whole(response, patch) : response)) : sent;
      }
      case "extend":
        return client.extendLock(
          call.id,
          { lock: call.lock, for: leaseMs, details: call.details },
          { ...options, idempotent: true },
        );
      case "lock":
        // Only a request with a name learns of a restore, after which the work of a run must not continue.
        return client.takeLock(call.id, { ...options, worker: worker ?? ownName() ?? "worker", for: leaseMs });
      case "release":
        return client.unlockState(call.id, call.lock, { ...options, ...(call.delayMs > 0 && { delay: call.delayMs }) });
      case "pause":
        return client.pauseState(call.id, call.reason, options);
      case "watch": {
        const after = call.after === undefined ? undefined : { after: call.after };
        return client.getState(call.id, { ...options, ...wait, ...after, journal: false });
      }
      case "leases": {
        const page = { prefix: prefixOf(call.name), limit: pageMax, ...(call.cursor && { cursor: call.cursor }) };
        return client.listLeases(worker ?? "", { ...options, ...page, retry: !call.isLast });
      }
      case "probe":
        return client.health({ ...options, ready: true });
    }
  };
}

/** Adds to a brief delivery what it has left out. */
function whole(state: StateOut, { Data }: Patch): StateOut {
  const results = new Map(state.Results.map((result) => [result.Select, result]));
  for (const select of state.Selects)
    if (results.has(select.ID)) Object.assign(select, { Result: results.get(select.ID) });
  return state.SameData ? Object.assign(state, { Data }) : state;
}

function onceOf(once: Once, session: string): StateOptions {
  if (once.by === "key") return { requestId: `${session}-${once.key}` };
  return once.by === "version" ? { idempotent: true, ifVersion: once.version } : { idempotent: true };
}
