/**
 * How a session reaches the cluster. It always uses the token of its worker, so a host has no rights of its own.
 */
import { createClient, type Client } from "../../../../sdk/client.ts";
import type { Clock } from "../../../../sdk/client/clock.ts";
import { workerHeader } from "../../../../sdk/client/http/request.ts";

export interface Caller {
  /** The name of the worker, decoded from its header `Slct-Worker`. */
  readonly worker: string;
  readonly token: string | undefined;
}

export interface Connection {
  readonly client: Client;
  /** Default: that of the machine. */
  readonly clock?: Clock;
  /** After a step has run for this many milliseconds, the host watches its run for a cancellation. */
  readonly newsAfter?: number;
  /** Gets the worker of the session. @returns a function that is called at the end of the session */
  readonly watch?: (worker: { readonly running: number }) => () => void;
}

export type Connect = (caller: Caller, namespace: string | undefined) => Connection;

export function overHttp(endpoints: string | readonly string[]): Connect {
  // Without a token, a client would take that of the environment.
  return ({ worker, token = "" }, namespace) => ({
    client: createClient({ endpoints, token, namespace, headers: { "slct-worker": workerHeader(worker) } }),
  });
}
