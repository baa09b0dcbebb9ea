/**
 * Fills the service with many items, as fast as it accepts them.
 */
import { setTimeout as pause } from "node:timers/promises";
import type { BenchResponse, Connection } from "./connection.ts";
import type { SlctCluster } from "../slct.ts";
import { expectResponse, freshPrefix } from "./workload.ts";

/** Items per log entry. More would make applying a single entry too long. */
const batchItems = 200;
const loaders = 16;
/** Nodes respond with 503 `overloaded` when they cannot write fast enough. The request had no effect, so it is repeated. */
const retryMs = 100;
const refusedMsMax = 60_000;

export interface Items {
  readonly from: number;
  readonly to: number;
  readonly body: (from: number, to: number) => string;
}

export async function fill(cluster: SlctCluster, { from, to, body }: Items): Promise<void> {
  const prefix = freshPrefix("loader");
  let next = from;
  const loader = async (connection: Connection): Promise<void> => {
    while (next < to) {
      const first = next;
      next = Math.min(to, first + batchItems);
      const response = await putUntilAccepted(connection, `/state/${prefix}-${first}`, body(first, next));
      expectResponse(response.status === 201 && !response.body.includes('"Code"'), "load", response.body);
    }
    connection.close();
  };
  const connections = await Promise.all(Array.from({ length: loaders }, (_, n) => cluster.open(n)));
  await Promise.all(connections.map(loader));
}

export async function putUntilAccepted(connection: Connection, path: string, body: string): Promise<BenchResponse> {
  const untilMs = performance.now() + refusedMsMax;
  for (;;) {
    const response = await connection.request("PUT", path, body);
    const isRefused = response.status === 503 && response.body.includes('"overloaded"');
    if (!isRefused || performance.now() > untilMs) return response;
    await pause(retryMs);
  }
}
