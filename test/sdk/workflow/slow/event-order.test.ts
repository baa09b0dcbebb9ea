/** The earlier event wins, even if the events belong to different branches. */
import { describe, expect, test } from "vitest";
import { workflow, type Failure, type ProcessContext } from "../../../../sdk/sdk.js";
import { cluster, quietWorker, until, useTestCluster } from "../../cluster-fixture.js";

useTestCluster();

type Code = (p: ProcessContext) => PromiseLike<unknown>;

const start = () => cluster.client.start({ name: "job", version: "1" }, null, { id: "1" });
const tell = (value: unknown) => cluster.client.tell("job/1", "pay", value);
const codeOf = ({ code }: Failure) => code;
const result = () => cluster.complete(cluster.client.run("job/1").result());

describe.for([0, 10])("with %i cached runs", (cached) => {
  const deploy = (code: Code) => quietWorker({ workflows: [workflow("job", { version: 1 }, code)], cached });

  async function throughOutage(code: Code, values: { early: number[]; late: number[] }) {
    const first = deploy(code);
    await start();
    await cluster.advance("10s");
    await cluster.complete(first.stop());
    for (const value of values.early) await tell(value);
    await cluster.advance("2m");
    for (const value of values.late) await tell(value);
    return deploy(code);
  }

  test.for<[string, Code]>([
    ["a sleep", (p) => p.sleep("1m")],
    ["a select", (p) => p.select({ stop: p.inbox("stop"), later: p.after("1h"), due: p.after("1m") })],
  ])("a branch collects the signals that came before the end of %s, and no others", async ([, wait]) => {
    const period = async (p: ProcessContext) => {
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

  test.for([
    [{ early: [1], late: [2] }, [1, 2]],
    [{ early: [], late: [1, 2] }, ["timeout", 1]],
  ] as const)("after an outage, a scope gets a signal only if it came in time: %j", async ([values, output]) => {
    const code: Code = async (p) => {
      const first = await p.scope((p) => p.inbox("pay"), { timeout: "1m" }).then(null, codeOf);
      await p.step("note", () => null);
      await p.sleep("1s");
      return [first, await p.inbox("pay")];
    };
    await throughOutage(code, { early: [...values.early], late: [...values.late] });
    expect(await result()).toEqual(output);
  });

  test("a scope collects the signals that came before its timeout, and no others", async () => {
    const code: Code = async (p) => {
      const values: unknown[] = [];
      const collect = async (p: ProcessContext) => {
        for (;;) values.push(await p.inbox("pay"));
      };
      await p.scope(collect, { timeout: "1m" }).then(null, codeOf);
      return [values, await p.inbox("pay"), await p.inbox("pay")];
    };
    await throughOutage(code, { early: [1, 2, 3], late: [4, 5] });
    expect(await result()).toEqual([[1, 2, 3], 4, 5]);
  });

  test("the timeout of a scope still wins if the worker dies in the next step", async () => {
    const began: string[] = [];
    const code: Code = async (p) => {
      const first = await p.scope((p) => p.inbox("pay"), { timeout: "1m" }).then(null, codeOf);
      const name = first === "timeout" ? "release" : "ship";
      await p.step(name, () => (began.push(name) > 1 ? null : new Promise<null>(() => undefined)));
      return [first, await p.inbox("pay")];
    };
    const dying = await throughOutage(code, { early: [], late: [1, 2] });
    await until(() => began.length > 0);
    dying.kill();
    deploy(code);
    expect([await result(), began]).toEqual([
      ["timeout", 1],
      ["release", "release"],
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
