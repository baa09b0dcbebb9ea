/** A new version adds a case to the select at which a run stands. */
import { describe, expect, test } from "vitest";
import { workflow, type RunContext } from "../../../sdk/sdk.ts";
import type { Cases } from "../../../sdk/values/cases.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

type CasesOf = (p: RunContext) => Cases;
const oldCases: CasesOf = (p) => ({ plan: p.inbox("plan"), due: p.after("10m") });

/** It ends when it is due, with the tags of its selects and the minute of each. */
function deploy(version: number, cases: CasesOf, isMoving = version > 1) {
  const code = async (p: RunContext) => {
    await p.step("charge", () => null);
    const seen: string[] = [];
    for (;;) {
      const { tag } = await p.select(cases(p));
      seen.push(`${tag} ${Math.round((p.now() - p.info.startedAt) / 60_000)}`);
      if (tag !== "plan") return seen.join(", ");
    }
  };
  return quietWorker({ workflows: [workflow("job", { version, ...(isMoving && { migrate: true }) }, code)] });
}

/** Version 1 reads a signal after a minute, and then waits for five. */
async function waiting(): Promise<void> {
  const old = deploy(1, oldCases);
  await cluster.client.start({ name: "job", version: "1" }, null, { id: "1" });
  await cluster.advance("1m");
  await cluster.client.run("job/1").tell("plan", null);
  await cluster.advance("5m");
  await cluster.complete(old.stop());
}
const wake = () =>
  cluster.client
    .run("job/1")
    .ask("none", null, { wait: "1s" })
    .catch(() => undefined);
const result = () => cluster.complete(cluster.client.run("job/1").result());

describe.for<[string, CasesOf]>([
  ["at the end", (p) => ({ ...oldCases(p), pause: p.inbox("pause") })],
  ["at the front", (p) => ({ pause: p.inbox("pause"), ...oldCases(p) })],
  ["beside another timer", (p) => ({ never: p.after("1h"), pause: p.inbox("pause"), ...oldCases(p) })],
])("a case %s", ([, cases]) => {
  async function moved(): Promise<void> {
    await waiting();
    deploy(2, cases);
    await cluster.advance("1s");
    await cluster.complete(wake());
    expect((await cluster.client.run("job/1").get()).CodeVersion).toBe("2");
  }

  test("leaves the timer its time", async () => {
    await moved();
    expect(await result()).toBe("plan 1, due 11");
  });

  test("gets its signal", async () => {
    await moved();
    await cluster.client.run("job/1").tell("pause", null);
    expect(await result()).toBe("plan 1, pause 6");
  });

  test("gets a signal that came before the timer, although the run moves only after both", async () => {
    await waiting();
    await cluster.client.run("job/1").tell("pause", null);
    await cluster.advance("10m");
    deploy(2, cases);
    expect(await result()).toMatch(/^plan 1, pause/);
  });

  test("leaves the timer its result if the signal came after it", async () => {
    await waiting();
    await cluster.advance("10m");
    await cluster.client.run("job/1").tell("pause", null);
    deploy(2, cases);
    expect(await result()).toMatch(/^plan 1, due/);
  });

  test("leaves an old case its result", async () => {
    await waiting();
    await cluster.client.run("job/1").tell("plan", null);
    deploy(2, cases);
    expect(await result()).toBe("plan 1, plan 6, due 16");
  });
});

test.for<[string, number, CasesOf]>([
  ["has the same version", 1, (p) => ({ ...oldCases(p), pause: p.inbox("pause") })],
  ["drops a case too", 2, (p) => ({ pause: p.inbox("pause"), stop: p.inbox("stop"), due: p.after("10m") })],
  ["adds a timer that looks like the old one", 2, (p) => ({ ...oldCases(p), twin: p.after("10m") })],
])("code that %s does not fit", async ([, version, cases]) => {
  await waiting();
  deploy(version, cases);
  await cluster.advance("6m");
  expect((await cluster.client.run("job/1").get()).Problem?.Code).toBe("code_changed");
});
