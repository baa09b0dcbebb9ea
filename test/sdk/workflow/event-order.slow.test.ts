/** The earlier event wins, even if the events belong to different branches. */
import { describe, expect, test } from "vitest";
import { workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;

const start = () => cluster.client.start({ name: "job", version: "1" }, null, { id: "1" });
const tell = (value: unknown) => cluster.client.run("job/1").tell("pay", value);
const result = () => cluster.complete(cluster.client.run("job/1").result());

describe.for([0, 10])("with %i cached runs", (cached) => {
  const deploy = (code: Code) => quietWorker({ workflows: [workflow("job", { version: 1 }, code)], cached });

  async function throughOutage(code: Code, values: { early: number[]; late: number[] }): Promise<void> {
    const first = deploy(code);
    await start();
    await cluster.advance("10s");
    await cluster.complete(first.stop());
    for (const value of values.early) await tell(value);
    await cluster.advance("2m");
    for (const value of values.late) await tell(value);
    deploy(code);
  }

  test.for<[string, Code]>([
    ["a sleep", (p) => p.sleep("1m")],
    ["a select", (p) => p.select({ stop: p.inbox("stop"), later: p.after("1h"), due: p.after("1m") })],
  ])("a branch collects the signals that came before the end of %s, and no others", async ([, wait]) => {
    const period = async (p: RunContext) => {
      const values: unknown[] = [];
      void p.go(async (p) => {
        for (;;) values.push(await p.inbox("pay"));
      });
      await wait(p);
      return [...values];
    };
    await throughOutage(async (p) => [await p.scope(period), await p.scope(period)], {
      early: [1, 2, 3],
      late: [4, 5],
    });
    expect(await result()).toEqual([
      [1, 2, 3],
      [4, 5],
    ]);
  });

  test("a branch that has got its signal in an outage wins against a later timer", async () => {
    const code: Code = async (p) => {
      const { tag } = await p.select({ paid: p.go((p) => p.inbox("pay")), late: p.after("1m") });
      await p.step("note", () => null);
      await p.sleep("1s");
      return tag;
    };
    await throughOutage(code, { early: [1], late: [] });
    expect(await result()).toBe("paid");
  });

  test.for([
    ["30s", "paid"],
    ["90s", "late"],
  ] as const)("a branch that has ended after %s meets an overdue deadline: %s", async ([time, winner]) => {
    deploy(async (p) => {
      const cases = { paid: p.go((p) => p.inbox("pay")), late: p.deadline("1m") };
      await p.sleep("2m");
      const { tag } = await p.select(cases);
      await p.sleep("1s");
      return tag;
    });
    await start();
    await cluster.advance(time);
    await tell(1);
    expect(await result()).toBe(winner);
  });
});
