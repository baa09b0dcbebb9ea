/**
 * Calls about the cluster itself: nodes, members, workers, health, metrics, backup.
 */
import type { ClusterOut, Json, LeasesOut } from "../../protocol/http/responses.ts";
import type { CallOptions, MutationOptions, Requester } from "./http/request.ts";
import type * as web from "../values/web.ts";

/** Options of `listLeases`. */
export interface ListLeasesOptions extends CallOptions {
  /** Only states whose ID begins with this. */
  readonly prefix?: string;
  /** The `Cursor` of the previous page. */
  readonly cursor?: string;
  /** The size of a page: 1–1000, default 100. */
  readonly limit?: number;
}

export type OperationCalls = ReturnType<typeof operationCalls>;

export function operationCalls(requester: Requester) {
  return {
    /** Reads the role, indexes, lag and clock skew of every node. */
    cluster: (options: CallOptions = {}) => requester.call<ClusterOut>("GET", "/cluster", options),

    /** Adds a node to the cluster. `member` is the body of `POST /cluster/members`. */
    addMember: (member: object, options: MutationOptions = {}) =>
      requester.call<Json>("POST", "/cluster/members", options, { body: member }),

    /** Changes the addresses of a member. `addresses` is the body of `PUT /cluster/members/{id}`. */
    moveMember: (id: string, addresses: object, options: MutationOptions = {}) =>
      requester.call<Json>("PUT", `/cluster/members/${encodeURIComponent(id)}`, options, { body: addresses }),

    /** Removes a member. Its ID cannot be used again. */
    removeMember: (id: string, options: MutationOptions = {}) =>
      requester.call<Json>("DELETE", `/cluster/members/${encodeURIComponent(id)}`, options),

    /** Makes another voter the leader. */
    transferLeadership: (to: string, options: MutationOptions = {}) =>
      requester.call<Json>("POST", "/cluster/transfer", options, { body: { To: to } }),

    /** Streams a backup of all records of the cluster. It has no large values, which `slct backup` adds. */
    async backup(
      options: {
        /** Aborts the download. */
        readonly signal?: web.AbortSignal;
      } = {},
    ): Promise<web.ByteStream> {
      const { signal } = options;
      const response = await requester.transport.open({ method: "GET", path: "/cluster/backup", signal });
      return response.body ?? new ReadableStream({ start: (controller) => controller.close() });
    },

    /** Resolves if the node that gets the request is alive. */
    async health(
      options: CallOptions & {
        /** The node must also know a leader and be up to date. */
        readonly ready?: boolean;
      } = {},
    ): Promise<void> {
      await requester.send("GET", "/healthz", options, { needsReady: options.ready });
    },

    /**
     * The check for a load balancer: it resolves if the node knows a leader, is up to date, and is not stopping.
     * Repeated calls delay the shutdown of a node, so other programs should call `health({ ready: true })`.
     */
    async ready(options: CallOptions = {}): Promise<void> {
      await requester.send("GET", "/readyz", options);
    },

    /** Sends a worker heartbeat. Repeat it every second: after 3.5 s without one, all leases of `worker` end. */
    async pulse(worker: string, options: CallOptions = {}): Promise<void> {
      await requester.send("POST", "/pulse", { ...options, worker });
    },

    /** Lists one page of the leases of `worker`, with their locks. A page can be empty and still have a cursor. */
    listLeases(worker: string, options: ListLeasesOptions = {}): Promise<LeasesOut> {
      const { prefix, cursor, limit } = options;
      return requester.call("GET", "/leases", { ...options, worker }, { query: { prefix, cursor, limit } });
    },

    /** Reads the metrics of the node that gets the request, as Prometheus text. */
    metrics: async (options: CallOptions = {}) => (await requester.send("GET", "/metrics", options)).text,

    /** Reads the OpenAPI document of the service. */
    openapi: (options: CallOptions = {}) =>
      requester.call<{ readonly [key: string]: Json }>("GET", "/openapi.json", options),
  };
}
