/** A bank that is down until a repair, and a workflow `main` that the tests of rewinds repair. */
import { beforeEach } from "vitest";
import type { Client } from "../../../sdk/client.ts";
import { Failure, workflow, type RunContext, type WorkerOptions } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../../sdk/cluster-fixture.ts";

export type Code = (p: RunContext) => PromiseLike<unknown>;

export const id = "main/1";
/** The names of the steps that have had their effect, in their order. */
export const did: string[] = [];
export const outside = { isDown: true };
/** It has the codec of the worker. */
export let client: Client;

export function useStage(): void {
  useTestCluster();
  beforeEach(() => {
    did.length = 0;
    outside.isDown = true;
  });
}

export const effect = (p: RunContext, name: string) => p.step(name, () => void did.push(name));

/** A step that fails while the outside is down. */
export const fragile = (p: RunContext, name = "ship") =>
  p.step(name, () => {
    if (outside.isDown) throw new Failure(`${name} is down`);
    did.push(name);
  });

/** Starts `main`, and lets ten minutes pass. */
export async function begin(code: Code, options: Omit<WorkerOptions, "client"> = {}): Promise<void> {
  const main = workflow("main", { version: 1 }, code);
  quietWorker({ ...options, workflows: [main, ...(options.workflows ?? [])] });
  client = cluster.newClient(options.codec ? { codec: options.codec } : {});
  await client.start(main, null, { id: "1" });
  await cluster.advance("10m");
}

/** Brings the outside back, makes the repair, and lets some hours pass. */
export async function repair<T>(call: () => Promise<T>): Promise<T> {
  outside.isDown = false;
  const outcome = await call();
  await cluster.advance("3h");
  return outcome;
}

export async function outputOf(run = id): Promise<unknown> {
  const { Status, Output, Problem, Error } = await client.run(run).get();
  return Status === "completed" ? Output : { Status, why: (Problem ?? Error)?.Message };
}
