/** The caller of a request gets a reply or a final error when the branch that has taken it ends. */
import { beforeEach, describe, expect, test } from "vitest";
import { Failure, typed, workflow, type WorkflowContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const requests = { add: { input: typed<number>(), output: typed<number>() } };
type Context = Parameters<Parameters<typeof define>[0]>[0];
type Code = (p: Context) => PromiseLike<unknown>;

function define(code: (p: WorkflowContext<Declared>) => PromiseLike<unknown>) {
  return workflow("job", { version: 1, requests }, async (p) => {
    await code(p);
    await p.sleep("1 day");
  });
}
interface Declared {
  readonly signals: Record<never, never>;
  readonly requests: typeof requests;
  readonly vars: Record<never, never>;
}

let warnings: string[] = [];
beforeEach(() => {
  warnings = [];
});

const ignore = () => undefined;
const drops: Code = (p) => p.request("add").then(ignore);
const hangs: Code = (p) => p.request("add").then(() => p.sleep("1h"));
const throws: Code = (p) => p.request("add").then(() => Promise.reject(new Failure("no")));

describe.for([0, 10])("with %i cached runs", (cached) => {
  async function outcomeOf(code: Code) {
    const job = define(code);
    quietWorker({ workflows: [job], cached, warn: (text) => warnings.push(text) });
    const run = await cluster.client.start(job, null);
    const outcome = await cluster.complete(run.ask("add", 1, { wait: "5m" }).catch(({ code }: Failure) => code));
    await cluster.complete(run.result());
    return outcome;
  }

  test.for<[string, Code]>([
    ["a branch returns", (p) => p.go(drops)],
    ["a branch throws", (p) => p.go(throws).catch(ignore)],
    ["a branch loses a select", (p) => p.select({ taken: p.go(hangs), late: p.after("1m") })],
    ["a scope returns", (p) => p.scope(drops)],
    ["a scope times out", (p) => p.scope(hangs, { timeout: "1m" }).catch(ignore)],
    ["a scope stops its branch", (p) => p.scope((p) => Promise.race([p.go(hangs), p.sleep("1m")]))],
    ["an item returns", (p) => p.map([1, 2], (n, p) => (n === 1 ? drops(p) : p.sleep("1h")))],
    ["a scope drops what its branch has returned", (p) => p.scope((p) => p.go((p) => p.request("add")).then(ignore))],
  ])("the caller gets `unanswered` if %s", async ([, code]) => {
    expect(await outcomeOf(code)).toBe("unanswered");
  });

  test.for<[string, (p: Context) => PromiseLike<{ reply(sum: number): void } | undefined>]>([
    ["a scope", (p) => p.scope((p) => p.request("add"), { timeout: "1m" })],
    ["a branch, from a select", (p) => p.go((p) => p.select({ add: p.request("add") }))],
    ["an item", (p) => p.map([1], (_, p) => p.request("add")).then(([request]) => request)],
  ])("code can reply later to a request that %s has returned", async ([, take]) => {
    const code: Code = async (p) => {
      const request = await take(p);
      await p.sleep("1m");
      request?.reply(2);
    };
    expect(await outcomeOf(code)).toBe(2);
  });

  test("a branch keeps its request if the branch that has started it returns", async () => {
    const replies: Code = (p) => p.request("add").then((request) => p.sleep("1m").then(() => request.reply(2)));
    expect(
      await outcomeOf((p) =>
        p.go((p) =>
          p
            .sleep("1s")
            .then(() => void p.go(replies))
            .then(() => p.sleep("1s")),
        ),
      ),
    ).toBe(2);
  });

  test.for([
    [false, 2, []],
    [true, "unanswered", [expect.stringContaining("comes too late")]],
  ] as const)("the code after a scope replies; with a wait before that: %s", async ([waits, outcome, warned]) => {
    const code: Code = async (p) => {
      const taken: { reply(sum: number): void }[] = [];
      await p.scope(async (p) => void taken.push(await p.request("add")));
      if (waits) await p.sleep("1s");
      taken[0]?.reply(2);
    };
    expect([await outcomeOf(code), warnings]).toEqual([outcome, warned]);
  });

  test("a replay leaves a request open if the stored turn has done so", async () => {
    const replyingLater = (returnsRequest: boolean) =>
      define(async (p) => {
        const taken: { reply(sum: number): void }[] = [];
        await p.scope((p) => p.request("add").then((request) => taken.push(request) && returnsRequest && request));
        await p.sleep("1m");
        taken[0]?.reply(2);
      });
    const first = quietWorker({ workflows: [replyingLater(true)], cached });
    const run = await cluster.client.start(replyingLater(true), null);
    await cluster.complete(run.ask("add", 1, { requestId: "a" }).catch(ignore));
    await cluster.complete(first.stop());
    quietWorker({ workflows: [replyingLater(false)], cached });
    expect(await cluster.complete(run.ask("add", 1, { requestId: "a", wait: "5m" }))).toBe(2);
  });

  test("a retry replies to the request of a branch that has failed the run", async () => {
    let isDown = true;
    const job = define((p) =>
      p.go(async (p) => {
        const request = await p.request("add");
        request.reply(await p.step("add", () => (isDown ? Promise.reject(new Failure("down")) : 2)));
      }),
    );
    quietWorker({ workflows: [job], cached });
    const run = await cluster.client.start(job, null);
    const ask = () => cluster.complete(run.ask("add", 1, { requestId: "a" }).catch(({ code }: Failure) => code));
    expect(await ask()).toBe("ended");
    isDown = false;
    await run.retry();
    expect(await ask()).toBe(2);
  });
});
