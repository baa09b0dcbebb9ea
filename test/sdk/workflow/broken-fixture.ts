/** A workflow with a bug that a test can correct, and the record of the steps that it has executed. */
import { beforeEach } from "vitest";
import { activity, implement, workflow, type encrypted, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

export type Code = (p: RunContext) => PromiseLike<unknown>;
export let ran: string[] = [];
export let keys: string[] = [];
export let warnings: string[] = [];
export let hasBug = true;

/** Each test gets a cluster, an empty record, and code that has its bug. */
export function useBrokenRuns(): void {
  useTestCluster();
  beforeEach(() => {
    ran = [];
    keys = [];
    warnings = [];
    hasBug = true;
  });
}

export function correctBug(): void {
  hasBug = false;
}

export function act(name: string, key: string): string {
  ran.push(name);
  keys.push(key);
  return name;
}
export const step = (p: RunContext, name: string) => p.step(name, ({ idempotencyKey }) => act(name, idempotencyKey));
export const task = activity<string, string>("tasks", "act");
export function bug(): void {
  if (hasBug) throw new TypeError("a bug");
}

export const untilDone =
  (code: Code): Code =>
  async (p) => {
    for (;;) {
      try {
        return await code(p);
      } catch {
        continue;
      }
    }
  };

export async function start(code: Code, options: object = {}, codec: ReturnType<typeof encrypted>[] = []) {
  const job = workflow("job", { version: 1, ...options }, (p) => code(p as unknown as RunContext));
  const activities = [implement(task, (name, a) => act(name, a.idempotencyKey))];
  const warn = (text: string) => void warnings.push(text);
  const logger = { debug: () => undefined, info: () => undefined, warn, error: () => undefined };
  quietWorker({ workflows: [job], activities, codec, guard: "off", warn, logger });
  const run = await cluster.newClient({ codec }).start(job, null, { id: "1" });
  await cluster.advance("5s");
  return run;
}
