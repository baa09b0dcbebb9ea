/**
 * One cluster in memory for each test of a file, and a run to run on it.
 */
import { afterEach, beforeEach } from "vitest";
import type { RunningData } from "../../runs/format/run.ts";
import { workflow, type Failure, type RunContext, type WorkerOptions } from "../../sdk/sdk.ts";
import { createTestCluster, type TestCluster, type TestClusterOptions } from "../../src/testing/testing.ts";

/** The cluster of the current test, in files that call {@link useTestCluster}. */
export let cluster: TestCluster;

/**
 * Opens a new {@link cluster} before each test of this file, and closes it afterwards. By default its clients and workers
 * have the smallest token that the docs advise: one namespace.
 */
export function useTestCluster(options?: TestClusterOptions): void {
  beforeEach(() => {
    cluster = createTestCluster({ namespace: "app", ...options });
  });
  afterEach(() => cluster.close());
}

export interface Started<T> {
  /** ID of the run' state. */
  readonly id: string;
  readonly result: () => Promise<T>;
}

/** Starts `run` as a run with the key 1, on a worker that keeps no run in memory. */
export async function start<T>(
  run: (p: RunContext) => PromiseLike<T>,
  options: Omit<WorkerOptions, "codec"> = {},
): Promise<Started<T>> {
  const definition = workflow<null, T>("test", { version: 1 }, run);
  cluster.worker({ workflows: [definition], cached: 0, ...options });
  const started = await cluster.client.start(definition, null, { id: "1" });
  return { id: started.id, result: () => started.result() };
}

/** As {@link start}, and runs the run until it waits or has ended. A warning fails the test. */
export async function startAndSettle<T>(run: (p: RunContext) => PromiseLike<T>): Promise<Started<T>> {
  const started = await start(run, {
    warn: (message) => {
      throw new Error(message);
    },
  });
  await cluster.untilQuiescent();
  return started;
}

/** The stored data of a run that has not ended. */
export async function dataOf(id: string): Promise<RunningData> {
  return (await cluster.client.getState(id)).Data as unknown as RunningData;
}

export function failureOf(promise: PromiseLike<unknown>): Promise<Failure> {
  return promise.then(null, (error: Failure) => error) as Promise<Failure>;
}

const turnsMax = 100_000;

/** Waits while a step runs: the cluster is not quiet then, so `untilQuiescent` would not end. */
export async function until(condition: () => boolean): Promise<void> {
  for (let turn = 0; !condition(); turn++) {
    if (turn === turnsMax) throw new Error(`not met after ${turnsMax} turns of the event loop: ${String(condition)}`);
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Starts a worker that keeps no run in memory, and does not print failures. */
export function quietWorker(options: Omit<WorkerOptions, "client">) {
  return cluster.worker({ cached: 0, warn: () => undefined, ...options });
}

export async function listOf<T>(values: AsyncIterable<T>): Promise<T[]> {
  const list = [];
  for await (const value of values) list.push(value);
  return list;
}
