/**
 * Flows that began with the code of version 0.1.0, and whose worker gets today's code while they wait.
 */
import { afterEach, beforeEach, expect, test } from "vitest";
import type { createClient } from "../../../sdk/client.js";
import type * as sdk from "../../../sdk/sdk.js";
import { flow, process, step, type FlowStep, type StepInput } from "../../../sdk/sdk.js";
import { failureOf, until } from "../cluster-fixture.js";
import { byHand, done, Workshop } from "./workshop.js";

type Released = typeof sdk & { readonly createClient: typeof createClient };
const path = new URL("../../released/0.1.0/build/sdk.js", import.meta.url).href;
const released = (await import(path)) as Released;

const broken = process<StepInput, never>("broken", { version: 1 }, () => Promise.reject(new TypeError("a bug")));

let shop: Workshop;
beforeEach(() => {
  shop = new Workshop();
});
afterEach(() => shop.cluster.close());

interface Before {
  readonly request?: unknown;
  /** How much is done before the command. */
  readonly done: number;
  readonly command?: "abort" | "suspend";
  /** Part of the state in which the old code leaves the flow. */
  readonly left: string;
}

/** Executes a flow with the old code until it waits, then deploys the new one. */
async function upgraded(steps: readonly FlowStep[], { request, done: count, command, left }: Before): Promise<string> {
  const { fetch, time: clock, client: own } = shop.cluster;
  const client = released.createClient({ endpoints: "http://memory", fetch, clock });
  const workflows = [...released.flowProcesses(), broken];
  const old = released.worker({ client, clock, processes: workflows, activities: shop.activities });
  const id = await released.flows(client).execute(flow("f", steps), request);
  await until(() => shop.log.length === count);
  if (command) await released.flows(client)[command](id);
  while (!JSON.stringify(await own.getState(id)).includes(left)) await shop.cluster.untilQuiescent();
  await shop.cluster.complete(old.stop());
  shop.serve({ workflows: [broken] });
  return id;
}

test("steps that run go on, and are compensated if they are stopped", async () => {
  const steps = [done("a"), byHand("b", { requires: ["a"] }), byHand("c", { requires: ["b"] }), byHand("x")];
  const all = [...steps, done("d", { requires: ["b"] })];
  const id = await upgraded(all, { request: { bad: "d" }, done: 3, left: '"b":"running"' });
  await shop.end("b");
  expect(await failureOf(shop.all.result(id))).toMatchObject({ message: "step d: sold out" });
  expect(shop.log.slice(0, 5).sort()).toEqual(["a", "b", "c", "d", "x"]);
  expect(shop.log.slice(5, 7).sort()).toEqual(["compensate c: undefined", "compensate x: undefined"]);
  expect(shop.log.slice(7)).toEqual(['compensate b: "b done"', 'compensate a: "a done"']);
});

test("a compensation goes on, with the steps that were stopped", async () => {
  const b = done("b", { requires: ["a"], compensate: "work.by-hand" });
  const steps = [done("a"), b, byHand("c", { requires: ["b"] })];
  const id = await upgraded(steps, { done: 3, command: "abort", left: "/b/undo" });
  await shop.end("b");
  expect((await failureOf(shop.all.result(id))).code).toBe("aborted");
  expect(shop.log).toEqual(["a", "b", "c", "b", 'compensate a: "a done"', "compensate c: undefined"]);
});

test("a suspended flow is resumed", async () => {
  const steps = [byHand("a"), done("b", { requires: ["a"] })];
  const id = await upgraded(steps, { done: 1, command: "suspend", left: '"status":"suspend"' });
  await shop.end("a");
  expect(await shop.all.status(id)).toMatchObject({ status: "suspend", steps: { a: "success", b: "pending" } });
  await shop.all.resume(id);
  expect(await shop.bodies(id)).toEqual({ b: "b done" });
});

test("a flow that waited for a paused run for ever comes to its end", async () => {
  const steps = [done("a"), step("b", { endpoint: broken, requires: ["a"] })];
  const id = await upgraded(steps, { done: 1, command: "abort", left: '"ending"' });
  expect((await shop.cluster.complete(failureOf(shop.all.result(id)))).code).toBe("aborted");
  expect(shop.log).toEqual(["a", 'compensate a: "a done"']);
});
