/**
 * Gives a test the run that a worker of 0.5.0 has left with the code of that test. The name of the test finds its records.
 *
 * With `RECORD=FILE`, the SDK of 0.5.0 in that file executes the code, and the fixture is written: see README.md.
 */
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, expect } from "vitest";
import type { Fetch } from "../../../sdk/client.ts";
import type * as sdk from "../../../sdk/sdk.ts";
import type { MemoryNode } from "../../../src/testing/memory-node.ts";
import { cluster } from "../../sdk/cluster-fixture.ts";
import { readFixture, writeFixture, type Fixture, type FixtureName, type Moment } from "./fixtures.ts";

export type Code = (p: sdk.RunContext) => PromiseLike<unknown>;

interface Left extends Omit<Moment, "world"> {
  readonly effects: readonly unknown[];
}

const ignore = () => undefined;
export const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };

/**
 * Call this after `useTestCluster`.
 * @param lasts how long the worker of 0.5.0 has worked
 * @returns the function that puts the run into the cluster. It adds what the steps of that worker have added to `effects`
 */
export function useLeftRuns(name: FixtureName, lasts: string) {
  const sdkFile = process.env["RECORD"];
  const fixture: Fixture<Left> = sdkFile === undefined ? readFixture(name) : {};
  if (sdkFile !== undefined) afterAll(() => writeFixture(name, fixture));
  return async (code: Code, effects: unknown[] = []) => {
    const { currentTestName = "" } = expect.getState();
    if (sdkFile === undefined) await load(fixture[currentTestName]?.[0], effects);
    else fixture[currentTestName] = [await record(sdkFile, code, { lasts, effects })];
    return cluster.newClient({ onWarning: ignore }).run("order/1");
  };
}

async function load(left: Left | undefined, effects: unknown[]): Promise<void> {
  if (left === undefined) throw new Error("no run is recorded under the name of this test");
  cluster.time.step(left.nowMs);
  await (cluster.node as MemoryNode).load(left);
  effects.push(...left.effects);
}

async function record(sdkFile: string, code: Code, given: { lasts: string; effects: unknown[] }): Promise<Left> {
  const old = (await import(pathToFileURL(resolve(sdkFile)).href)) as typeof sdk;
  const clock = cluster.newWorkerClock();
  // A node refuses this SDK if it tells its release.
  const fetch: Fetch = (url, init) => {
    const headers = new Headers(init.headers);
    headers.delete("slct-release");
    return cluster.fetch(url, { ...init, headers: Object.fromEntries(headers) });
  };
  const client = old.createClient({ endpoints: "http://memory", fetch, clock, namespace: "app", token: "slct_test" });
  const worker = old.worker({ client, clock, logger, workflows: [old.workflow("order", { version: 1 }, code)] });
  await cluster.client.start("order", null, { id: "1" });
  await cluster.advance(given.lasts);
  await worker.stop();
  const { appliedIndex: index, view } = cluster.node as MemoryNode;
  return structuredClone({ nowMs: cluster.time.now(), index, records: view.entries(), effects: given.effects });
}
