/** Options that are unknown, empty, ambiguous or senseless are refused before they have an effect. */
import { expect, test } from "vitest";
import { activity, batch, goto, machine, object, serve, service, workflow } from "../../../sdk/sdk.ts";
import type { RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, start, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const nothing = () => Promise.resolve();
const job = workflow("job", { version: 1 }, nothing);
const slip: object = { timout: "1s" };

test.each<[object, string]>([
  [{ concurency: 1 }, "workflow job: unknown option `concurency` (did you mean `concurrency`?)"],
  [{ debounce: "5s" }, "`debounce` (known: version, "],
  [{ version: undefined }, "`version` must be a number or a text, not undefined"],
  [{ priority: NaN }, "`priority` must be a whole number, not NaN"],
  [{ concurrency: true }, "`concurrency` must be a number"],
  [{ concurrency: { limt: 1 } }, "did you mean `concurrency.limit`?"],
  [{ concurrency: { key: "", limit: 1 } }, "`concurrency.key` must be"],
  [{ rate: "100/M" }, "could mean minutes or months"],
  [{ timeout: "1M" }, "could mean minutes or months"],
])("a definition with %o", (options, message) => {
  expect(() => workflow("job", { version: 1, ...options }, nothing)).toThrow(message);
});

test.each<[string, () => unknown]>([
  ["activity charge", () => activity("bank", "charge", slip)],
  ["object counter", () => object("counter", { version: 1, ...slip }, { initial: () => 0, handlers: {} })],
  [
    "machine door",
    () => machine("door", { version: 1 }, { start: () => goto("one", null), states: {}, ...slip } as never),
  ],
  ["workflow mail.send", () => service("mail", { version: 1, ...slip }, { send: nothing })],
  ["batch rows", () => batch("rows", job as never, { maxSize: 1, maxWait: "1s", ...slip })],
  ["worker", () => cluster.worker(slip)],
  ["serve", () => serve({ unsigned: true, client: cluster.client, ...slip })],
  ["createClient", () => cluster.newClient(slip)],
])("%s throws", (where, make) => {
  expect(make).toThrow(`${where}: unknown option \`timout\``);
});

test.each<[(p: RunContext, effect: () => void) => PromiseLike<unknown>, string]>([
  [(p, run) => p.step("s", run, { attempts: 1 } as object), "did you mean `retry.attempts`?"],
  [(p, run) => p.step("s", run, { retry: { maxAttempts: 1 } as object }), "did you mean `retry.attempts`?"],
  [(p, run) => p.step("s", run, { retry: { attempts: 0 } }), "`retry.attempts` must be a whole number from 1 on"],
  [(p, run) => p.step("s", run, { retry: { first: "soon" } }), `not "soon"`],
  [(p, run) => p.scope((p) => p.step("s", run), slip), "p.scope: unknown option"],
  [(p, run) => p.map([1], (_, p) => p.step("s", run), slip), "p.map: unknown option"],
  [(p) => p.call(job, null, { workflowId: "1" } as object), "did you mean `id`?"],
])("a call of p pauses its run, even in a catch: %#", async (call, message) => {
  let effects = 0;
  const effect = () => void (effects += 1);
  const { id } = await start(
    async (p) => {
      try {
        await call(p, effect);
      } catch {
        await p.step("refund", effect);
      }
    },
    { warn: () => undefined },
  );
  await cluster.advance("1m");
  const { Status, Problem } = await cluster.client.run(id).get();
  expect([Status, effects, (await cluster.client.listRuns({ type: "job" })).Runs]).toEqual(["paused", 0, []]);
  expect(Problem?.Message).toContain(message);
  expect(Problem?.Message).toMatch(/\(options.test.ts:\d+\)/);
});

test("a call of a client rejects, and changes nothing", async () => {
  const { client } = cluster;
  await expect(client.start(job, null, { workflowId: "1" } as never)).rejects.toThrow("did you mean `id`?");
  const run = await client.start(job, null);
  await expect(run.terminate("a test", { dryRun: true } as never)).rejects.toThrow("unknown option `dryRun`");
  await expect(client.listStates({ label: { a: "b" } } as never)).rejects.toThrow("did you mean `labels`?");
  await expect(client.putLimit("mail", "100/M")).rejects.toThrow("minutes or months");
  expect((await client.listRuns()).Runs).toMatchObject([{ Status: "pending" }]);
});

test("a refusal has no secret", () => {
  expect(() => cluster.newClient({ tokn: "secret", batch: "secret" } as object)).toThrow(
    /^createClient: unknown option `tokn` \(did you mean `token`\?\); `batch` must be true or false, not a text$/,
  );
});

test.each<[unknown, string]>([
  [() => undefined, "gives undefined"],
  [() => ({}), "gives an object"],
  [() => NaN, "gives NaN"],
  [() => Promise.resolve("a"), "gives a promise"],
])("a key that cannot tell inputs apart gets a warning: %#", async (key, warning) => {
  const warnings: string[] = [];
  const keyed = workflow("job", { version: 1, concurrency: { key: key as never, limit: 1 } }, nothing);
  quietWorker({ workflows: [keyed], warn: (text) => void warnings.push(text) });
  await cluster.complete((await cluster.client.start(keyed, null)).result());
  expect(warnings).toEqual([expect.stringContaining(warning)]);
});
