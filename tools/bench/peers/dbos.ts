/**
 * DBOS as a workflow engine, on one PostgreSQL without a replica. The worker starts its own runs when it is asked over
 * IPC. That is the fastest way with DBOS: runs from its client would wait in a queue that the worker polls.
 */
import { resolve } from "node:path";
import type { Engine } from "../workflows/engine.ts";
import { startWorker } from "../workflows/worker-process.ts";
import type { DbosResponse, Order } from "./dbos-worker.ts";
import { install } from "./packages.ts";
import { openPostgres } from "./postgres.ts";

const versions = { "@dbos-inc/dbos-sdk": "5.3.0" };

export async function openDbos({ dir, cache }: { readonly dir: string; readonly cache: string }): Promise<Engine> {
  const home = resolve(cache, "dbos");
  install(home, versions);
  const postgres = await openPostgres(dir);
  const env = { ...process.env, BENCH_DATABASE: postgres.url, DO_NOT_TRACK: "1" };
  const worker = await startWorker(new URL("dbos-worker.ts", import.meta.url), [home], { env });
  const waiting = new Map<string, (result: unknown) => void>();
  worker.child.on("message", ({ id, result }: DbosResponse) => {
    waiting.get(id)?.(result);
    waiting.delete(id);
  });
  const remote = (program: Order["program"]) => (id: string, input?: unknown) =>
    new Promise((response) => {
      waiting.set(id, response);
      worker.child.send({ program, id, input } satisfies Order);
    });
  return {
    nodePids: [postgres.pid],
    workerPid: worker.workerPid,
    failed: worker.failed,
    stop: () => worker.stop().then(() => postgres.stop()),
    chain: remote("chain"),
    fanOut: remote("fanOut"),
    signalled: remote("signalled"),
    inTurn: remote("inTurn"),
    atOnce: remote("atOnce"),
    paged: remote("paged"),
    order: remote("order"),
    poll: remote("poll"),
    queue: { add: remote("add"), result: remote("result") },
  };
}
