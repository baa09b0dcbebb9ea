/** After an outage of the workers, a cancellation or a timeout wins against the events that came later. */
import { describe, expect, test } from "vitest";
import { typed, workflow, type Failure, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;

const run = () => cluster.client.run("job/1");
const tell = () => run().tell("pay", 7);
const codeOf = (error: Failure) => error.code;

describe.for([0, 10])("with %i cached runs", (cached) => {
  /** The run reaches its wait. Then `outage` happens while it has no worker. */
  async function play(code: Code, outage: () => Promise<unknown>, options: { timeout?: "5m" } = {}) {
    const job = workflow("job", { version: 1, signals: { pay: typed() }, ...options }, (p) => code(p as RunContext));
    const first = quietWorker({ workflows: [job], cached });
    await cluster.client.start(job, null, { id: "1" });
    await cluster.advance("1s");
    await cluster.complete(first.stop());
    await outage();
    await cluster.advance("2h");
    quietWorker({ workflows: [job], cached });
    await cluster.advance("1m");
    return run().get();
  }

  const after = (delay: "1m" | "1h", event: () => Promise<unknown>) => () => cluster.advance(delay).then(event);

  test("the timeout of a run wins against a later signal, which stays unread", async () => {
    const ended = await play((p) => p.inbox("pay"), after("1h", tell), { timeout: "5m" });
    expect(ended).toMatchObject({ Status: "failed", Error: { Code: "timeout" }, Unread: { pay: 1 } });
    await run().retry();
    expect(await cluster.complete(run().result())).toBe(7);
  });

  test("an earlier signal wins against the timeout of a run", async () => {
    expect(await play((p) => p.inbox("pay"), after("1m", tell), { timeout: "5m" })).toMatchObject({ Output: 7 });
  });

  test("the timeout of a run wins against a later timer", async () => {
    const ended = await play(
      (p) => p.sleep("1h"),
      () => cluster.untilQuiescent(),
      { timeout: "5m" },
    );
    expect(ended).toMatchObject({ Status: "failed", Error: { Code: "timeout" } });
  });

  test("a cancellation wins against a later signal, and loses to an earlier one", async () => {
    const code: Code = async (p) => {
      const waits = [p.go((p) => p.inbox("pay")), p.go((p) => p.inbox("pay"))];
      return Promise.all(waits.map((one) => one.then(null, codeOf)));
    };
    const outage = async () => {
      await tell();
      await run().cancel();
      await tell();
    };
    expect(await play(code, outage)).toMatchObject({ Output: [7, "cancelled"], Unread: { pay: 1 } });
  });

  test.for([
    ["1m", [7, "none"]],
    ["1h", ["timeout", "pay"]],
  ] as const)("a scope of five minutes meets a signal after %s", async ([delay, Output]) => {
    const code: Code = async (p) => {
      const first = await p.scope((p) => p.inbox("pay"), { timeout: "5m" }).then(null, codeOf);
      await p.step("note", () => null);
      const { tag } = await p.select({ pay: p.inbox("pay"), none: p.after("1s") });
      await p.sleep("1s");
      return [first, tag];
    };
    expect(await play(code, after(delay, tell))).toMatchObject({ Output });
  });

  test("a scope without time gets a signal that is stored already", async () => {
    const code: Code = async (p) => {
      await p.sleep("30m");
      return p.scope((p) => p.inbox("pay"), { timeout: 0 });
    };
    expect(await play(code, tell)).toMatchObject({ Output: 7 });
  });

  test("the timeout of a scope wins against a later promise", async () => {
    let id = "";
    const wait: Code = (p) => {
      const promise = p.promise();
      ({ id } = promise);
      return promise;
    };
    const code: Code = async (p) => [await p.scope(wait, { timeout: "5m" }).then(null, codeOf), await p.sleep("1s")];
    const resolve = () => cluster.client.resolve(id, true);
    expect(await play(code, after("1h", resolve))).toMatchObject({ Output: ["timeout", null] });
  });

  test("a scope that ignores the cancellation gets a later signal", async () => {
    const code: Code = (p) => p.scope((p) => p.inbox("pay"), { cancel: "ignore" });
    expect(await play(code, () => run().cancel().then(tell))).toMatchObject({ Output: 7 });
  });

  test("the code gets the later result of a child, so that it can compensate", async () => {
    const child = workflow("child", { version: 1 }, (p) => p.sleep("1h"));
    const refunds: string[] = [];
    const code: Code = async (p) => {
      await p.call(child, null);
      p.defer(() => p.step("refund", () => refunds.push("child")));
      await p.sleep("1h");
    };
    quietWorker({ workflows: [child] });
    expect(await play(code, () => cluster.untilQuiescent(), { timeout: "5m" })).toMatchObject({
      Error: { Code: "timeout" },
    });
    expect(refunds).toEqual(["child"]);
  });
});
