/** Options that are unknown, empty or senseless: each gets one warning, and the program goes on. */
import { beforeEach, expect, test } from "vitest";
import { act, end, goto, machine, workflow, service, type AnyDefinition } from "../../../sdk/sdk.js";
import { cluster, useTestCluster } from "../cluster-fixture.js";

useTestCluster();

let warnings: string[];
const warn = (warning: string) => void warnings.push(warning);
beforeEach(() => void (warnings = []));

async function runTwice(definition: AnyDefinition): Promise<void> {
  cluster.worker({ workflows: [definition], warn });
  const client = cluster.newClient({ onWarning: () => undefined });
  for (let n = 0; n < 2; n++) await cluster.complete((await client.start(definition, {} as never)).result());
}

test.each<[object, string]>([
  [{ concurency: 1 }, "workflow job: unknown option `concurency` (did you mean `concurrency`?)"],
  [{ debounce: "5s" }, "`debounce` (known: version, "],
  [{ version: undefined }, "`version` must be a number or a text, not undefined"],
  [{ priority: NaN }, "`priority` must be a whole number, not NaN"],
  [{ concurrency: true }, "`concurrency` must be a number"],
  [{ concurrency: { kye: "a", limit: 1 } }, "did you mean `concurrency.key`?"],
  [{ concurrency: { key: "", limit: 1 } }, "`concurrency.key` must be"],
  [{ concurrency: { key: undefined, limit: 1 } }, "`concurrency.key` gives undefined"],
  [{ concurrency: { key: () => undefined, limit: 1 } }, "`concurrency.key` gives undefined"],
  [{ concurrency: { key: () => ({}), limit: 1 } }, "gives an object"],
  [{ rate: { key: () => NaN, limit: "9/s" } }, "`rate.key` gives NaN"],
  [{ rate: { key: () => Promise.resolve("a"), limit: "9/s" } }, "gives a promise"],
])("a definition with %o", async (options, warning) => {
  await runTwice(workflow("job", { version: 1, ...options }, () => Promise.resolve()));
  expect(warnings).toEqual([expect.stringContaining(warning)]);
});

test("a limit that cannot work names its definition and the cause", () => {
  const define = (concurrency: unknown) => () =>
    workflow("job", { version: 1, concurrency: concurrency as never }, () => Promise.resolve());
  expect(define({ limt: 1 })).toThrow(/^job: .*did you mean `concurrency.limit`/);
  expect(define(null)).toThrow(/`concurrency` must be .*, not null/);
});

test.each<[object, string]>([
  [{ attempts: 1 }, "step s of job: unknown option `attempts` (did you mean `retry.attempts`?)"],
  [{ retry: { maxAttempts: 1 } }, "did you mean `retry.attempts`?"],
  [{ retry: 3 }, "`retry` must be an object, not 3"],
  [{ retry: { attempts: 0 } }, "`retry.attempts` must be a whole number from 1 on, not 0"],
  [{ retry: { first: "soon" } }, `not "soon"`],
  [{ retry: { never: "code" } }, "`retry.never` must be a list"],
])("a step with %o", async (options, warning) => {
  await runTwice(workflow("job", { version: 1 }, (p) => p.step("s", () => 1, options)));
  expect(warnings).toEqual([expect.stringContaining(warning)]);
});

test("machines, their steps, services and scopes", async () => {
  const slip: object = { timout: "1s" };
  const states = { one: act({ step: () => 1, done: () => end(null), ...slip }) };
  await runTwice(machine("door", { version: 1 }, { start: () => goto("one", null), states, ...{ canceled: 1 } }));
  const mail = service("mail", { version: 1, ...slip }, { send: (p) => p.scope(() => Promise.resolve(), slip) });
  await runTwice(mail.handlers.send);
  const places = ["machine door", "step one of door", "workflow mail.send", "p.scope of mail.send"];
  expect(warnings.map((warning) => warning.split(":")[0])).toEqual(places);
});

test("a worker", () => {
  cluster.worker({ warn, ...({ workflws: [], concurrency: 0, guard: "error", grace: undefined } as object) });
  expect(warnings).toEqual([
    "worker: unknown option `workflws` (did you mean `workflows`?)",
    'worker: `guard` must be "warn" or "throw" or "off", not "error"',
    "worker: `concurrency` must be a whole number from 1 on, not 0",
  ]);
});

test("a client and its calls, without the values of secrets", async () => {
  const client = cluster.newClient({ onWarning: warn, ...({ tokn: "secret", batch: "secret" } as object) });
  const job = workflow("job", { version: 1, ...{ timout: 1 } }, () => Promise.resolve());
  for (let n = 0; n < 2; n++) {
    await client.start(job, null, { ID: "1" } as never);
    await client.listStates({ label: { tenant: "a" } } as never);
  }
  expect(warnings).toEqual([
    "createClient: unknown option `tokn` (did you mean `token`?)",
    "createClient: `batch` must be true or false, not a text",
    "client.start: unknown option `ID` (did you mean `id`?)",
    "workflow job: unknown option `timout` (did you mean `timeout`?)",
    "client.listStates: unknown option `label` (did you mean `labels`?)",
  ]);
});
