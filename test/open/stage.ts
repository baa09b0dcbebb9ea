/** A cluster in memory for each test, and an outside world that records what steps have done to it. */
import { beforeEach, expect } from "vitest";
import type { Client } from "../../sdk/client.ts";
import { Failure, SlctError, workflow, type AnyDefinition, type RunContext } from "../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../sdk/cluster-fixture.ts";
import { useRules } from "./rule.ts";

export { cluster, until } from "../sdk/cluster-fixture.ts";

/** A client that prints no warnings. A fault counts even if slct warns of it. */
export let client: Client;
/** Each call of the outside world, in its order. */
export let calls: { readonly name: string; readonly key: string }[] = [];
/** A test changes these to end the outage of {@link fragile}, or to remove {@link bug}. */
export let outside = { isDown: true, hasBug: true };

const ignore = () => undefined;

export function useStage(): void {
  useRules();
  useTestCluster();
  beforeEach(() => {
    client = cluster.newClient({ onWarning: ignore });
    calls = [];
    outside = { isDown: true, hasBug: true };
  });
}

export function work(...workflows: AnyDefinition[]) {
  const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };
  return cluster.worker({ workflows, logger, newsAfter: 0 });
}

export function call(name: string, key: string): void {
  calls.push({ name, key });
}

/** The names of the calls that had an effect. The outside world ignores a call whose idempotency key it knows. */
export function effects(): string[] {
  return calls.filter((one) => calls.find(({ key }) => key === one.key) === one).map(({ name }) => name);
}

export function count(effectName: string): number {
  return effects().filter((name) => name === effectName).length;
}

/** How often a step has executed, with any key. */
export function executions(stepName: string): number {
  return calls.filter(({ name }) => name === stepName).length;
}

export function effect(p: Pick<RunContext, "step">, name: string) {
  return p.step(name, ({ idempotencyKey }) => call(name, idempotencyKey));
}

/** As {@link effect}, but the step fails during the outage. */
export function fragile(p: Pick<RunContext, "step">, name: string) {
  return p.step(name, ({ idempotencyKey }) => {
    if (outside.isDown) throw new Failure(`${name} is down`, { code: "down" });
    call(name, idempotencyKey);
  });
}

export function bug(): void {
  if (outside.hasBug) throw new TypeError("a bug");
}

export type Code = (p: RunContext) => PromiseLike<unknown>;

/** Starts a run, which must then be paused by its bug. */
export async function startUntilBug(code: Code) {
  const order = workflow("order", { version: 1 }, (p) => code(p as RunContext));
  work(order);
  const run = await client.start(order, null);
  await cluster.advance("1m");
  expect((await run.get()).Status).toBe("paused");
  return run;
}

/** A loop with two iterations. */
export function twice(p: RunContext, body: (p: RunContext, round: number) => PromiseLike<unknown>) {
  return p.loop(0, async (round, p) => {
    await body(p, round);
    return round === 0 ? 1 : p.done(null);
  });
}

export function never(): Promise<never> {
  return new Promise(() => undefined);
}

export function untilAborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason as Error)));
}

const pauseTurns = 500;

/** Gives the worker enough turns of the event loop to store what it has. Virtual time cannot move while a step runs. */
export async function letWorkerCommit(): Promise<void> {
  for (let turn = 0; turn < pauseTurns; turn++) await new Promise((resolve) => setImmediate(resolve));
}

/** Moves time at once. Unlike `advance`, it does not wait for a step that hangs. */
export function jump(ms: number): void {
  cluster.time.step(cluster.time.now() + ms);
}

/** Makes a request that may be refused, and gives the workers an hour for it. @returns whether it was accepted */
export async function attempt(request: Promise<unknown>): Promise<boolean> {
  const response = await cluster.complete(request).catch((error: unknown) => {
    if (error instanceof SlctError) return false;
    throw error;
  });
  await cluster.advance("1h");
  return response !== false;
}
