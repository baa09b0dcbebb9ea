/** A run takes a request in a select, and its caller gets one answer or the reason why there is none. */
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { encrypted, Failure, typed, workflow } from "../../../sdk/sdk.ts";
import { explore } from "../../../src/testing/testing.ts";
import { ask, run } from "../../api/run-fixture.ts";
import { cluster, dataOf, failureOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

const requests = { add: { input: z.number(), output: typed<number>() } };
const counter = workflow("counter", { version: 1, requests, signals: { stop: z.null() } }, (p) =>
  p.loop<number, number>(0, async (sum, p) => {
    const r = await p.select({ add: p.request("add"), stop: p.inbox("stop"), idle: p.after("30 days") });
    if (r.tag !== "add") return p.done(sum);
    if (r.value === 0) return sum;
    if (r.value === 100) await p.sleep("2 days");
    if (r.value < 0) r.refuse("it only grows", "negative");
    else r.reply(sum + r.value);
    return sum + Math.max(0, r.value);
  }),
);
const asker = workflow("asker", { version: 1 }, async (p, n: number) => {
  await p.step("begin", () => null);
  return p.run(counter, "1").ask("add", n);
});

async function started() {
  quietWorker({ workflows: [counter, asker] });
  const handle = await cluster.client.start(counter, null, { id: "1" });
  await cluster.untilQuiescent();
  return handle;
}

const codeOf = async (asked: Promise<unknown>) => (await failureOf(cluster.complete(asked))).code;
const post = (Data: unknown, headers = {}) =>
  cluster.complete(ask(`POST ${run("counter/1")}/ask`, { Name: "add", Data }, { headers }));

describe("with plain data", () => {
  useTestCluster({ namespace: "shop" });

  test.for([
    [2, 200, { ID: "shop:counter/1", Name: "add", Data: 2 }],
    [-1, 422, { code: "refused", reason: "negative", detail: "it only grows" }],
    ["two", 422, { code: "invalid_value", detail: expect.stringContaining("the request add") as string }],
    [0, 409, { code: "unanswered" }],
    [100, 504, { code: "timeout", reason: "taken" }],
  ] as const)("the value %s gets %i, and so does its repetition", async ([value, status, body]) => {
    await started();
    expect(await post(value, { "request-id": "a" })).toMatchObject({ status, body });
    expect(await post(value, { "request-id": "a" })).toMatchObject({ status, body });
  });

  test("a request that was not taken has no effect, and one that was taken has it once, however late it is repeated", async () => {
    const one = await started();
    expect(await codeOf(one.ask("add", 100, { requestId: "slow" }))).toBe("timeout");
    expect(await codeOf(one.ask("add", 5, { wait: "2m" }))).toBe("not_ready");
    await cluster.advance("30h");
    expect(await codeOf(one.ask("add", 100, { requestId: "slow" }))).toBe("timeout");
    await cluster.advance("1 day");
    await one.tell("stop", null);
    expect(await one.result()).toBe(100);
    expect(await one.ask("add", 100, { requestId: "slow" })).toBe(100);
    expect(await codeOf(one.ask("add", 1))).toBe("ended");
    expect(await codeOf(cluster.client.run(counter, "2").ask("add", 1))).toBe("not_found");
  });

  test.for([
    ["ends the run", "ended", 1],
    ["is caught", "unanswered", "unanswered"],
    ["ends the run after a wait", "unanswered", "unanswered"],
  ] as const)("a failure in a loop that %s gives %s, and after a retry %s", async ([way, first, second]) => {
    let isBroken = true;
    const fragile = workflow("fragile", { version: 1, requests }, async (p) => {
      try {
        await p.loop<null, null>(null, async (_, p) => {
          const r = await p.request("add");
          r.reply(await p.step("add", () => (isBroken ? Promise.reject(new Failure("broken")) : r.value)));
          return p.done(null);
        });
      } catch (error) {
        if (way !== "ends the run") await p.sleep("1m");
        if (way !== "is caught") throw error;
      }
    });
    quietWorker({ workflows: [fragile] });
    const one = await cluster.client.start(fragile, null);
    const outcome = () => cluster.complete(one.ask("add", 1, { requestId: "a" }).catch(({ code }: Failure) => code));
    expect(await outcome()).toBe(first);
    await cluster.advance("2m");
    isBroken = false;
    await one.retry();
    expect(await outcome()).toBe(second);
    await cluster.complete(one.result());
  });

  test.for(["client", "HTTP"])("a request by %s reaches a sleeping run of a version that lacks it", async (way) => {
    const before = workflow("counter", { version: 0 }, (p) =>
      p.loop(5, (sum, p) => p.sleep("30 days").then(() => sum)),
    );
    const old = quietWorker({ workflows: [before] });
    await cluster.client.start(before, null, { id: "1" });
    await cluster.advance("1 day");
    await cluster.complete(old.stop());
    quietWorker({ workflows: [workflow("counter", { version: 1, migrate: true, requests }, counter.run)] });
    await cluster.untilQuiescent();
    if (way === "HTTP") expect((await post(2)).body).toMatchObject({ Data: 7 });
    else expect(await cluster.complete(cluster.client.run(counter, "1").ask("add", 2))).toBe(7);
  });

  test("a request that an earlier run has taken does not reach the next one", async () => {
    const one = await started();
    await one.ask("add", 1, { requestId: "a" });
    await one.terminate();
    await cluster.advance("1s");
    await cluster.client.start(counter, null, { id: "1", ifEnded: "restart" });
    expect(await codeOf(one.ask("add", 1, { requestId: "a" }))).toBe("ended");
  });

  test("the retry of a workflow whose request was dropped sends a new one", async () => {
    const one = await started();
    const caller = await cluster.client.start(asker, 100);
    await cluster.advance("5s");
    await one.reset("start");
    expect(await codeOf(caller.result())).toBe("unanswered");
    await caller.retry();
    await cluster.advance("3 days");
    expect(await caller.result()).toBe(100);
  });

  test("a termination ends the wait for an answer", async () => {
    const one = await started();
    const asked = failureOf(one.ask("add", 100));
    await cluster.advance("1s");
    await one.terminate();
    expect((await asked).code).toBe("ended");
  });

  test("bad values move no timer and are not kept", async () => {
    const one = await started();
    await cluster.advance("29 days");
    await post("secret");
    await cluster.client.run("counter/1").tell("stop", "secret");
    await cluster.client.send("counter/1/~in/?add", 5, { wait: "1s" });
    await cluster.untilQuiescent();
    expect(JSON.stringify(await dataOf(one.id))).not.toContain("secret");
    const { Records } = await cluster.client.getTimeline(one);
    const refused = Records.filter(({ Status }) => Status === "refused").map(({ Kind, Name }) => `${Kind} ${Name}`);
    expect(refused).toEqual(["request add", "answer add", "message stop", "request add"]);
    await cluster.advance("25h");
    expect(await one.result({ wait: 0 })).toBe(0);
  });

  test("answers leave no channel while the run continues", async () => {
    const one = await started();
    expect(await Promise.all([1, 1, 1].map((n) => one.ask("add", n)))).toEqual([1, 2, 3]);
    await post(100);
    await cluster.advance("20 days");
    expect((await cluster.client.listChannels({ prefix: "counter/1/~re/" })).Channels).toEqual([]);
    expect(await one.ask("add", 1)).toBe(104);
  });

  test("a workflow asks, is refused, and asks again after a retry or in a fork", async () => {
    await started();
    const start = (n: number) => cluster.client.start(asker, n);
    expect(await failureOf((await start(-1)).result())).toBeInstanceOf(Failure);
    const slow = await start(100);
    await cluster.untilQuiescent();
    const late = await start(1);
    expect(await codeOf(late.result())).toBe("not_ready");
    await cluster.advance("2 days");
    await late.retry();
    expect([await slow.result(), await late.result()]).toEqual([100, 101]);
    expect(await cluster.client.run((await cluster.client.fork(late, { from: "begin" })).id).result()).toBe(102);
  });
});

describe("with a codec", () => {
  useTestCluster({ namespace: "shop" });

  test("requests and answers are encoded, and a caller without the codec changes nothing", async () => {
    const codec = encrypted(new Uint8Array(16));
    const client = cluster.newClient({ codec });
    quietWorker({ workflows: [counter, asker], codec });
    const one = await client.start(counter, null, { id: "1" });
    await cluster.untilQuiescent();
    expect((await post(1)).body.code).toBe("encoded");
    await codeOf(one.ask("add", 100, { wait: 0 }));
    await cluster.advance(48 * 3_600_000 - 5000);
    const waiting = await client.start(asker, 2);
    await cluster.untilQuiescent();
    const cases = (await cluster.client.getState(waiting.id)).Selects.flatMap(({ Cases }) => Cases);
    expect(cases.find(({ Op }) => Op === 2)?.Data).toHaveProperty("value.base64");
    expect(await cluster.complete(waiting.result())).toBe(102);
    const [answer] = (await cluster.client.listChannels({ prefix: "counter/1/~re/" })).Channels;
    const { body } = await ask("POST /select", { Cases: [{ Op: 1, Chan: `shop:${answer?.Chan}` }] });
    expect(body).toHaveProperty("Data.value.base64");
  });
});

test("under faults, a request beside a step is applied once or, with not_ready, never", async () => {
  const racing = workflow("racing", { version: 1, requests }, async (p) => {
    let sum = 0;
    for (const round of [1, 2, 3]) {
      const other = round < 3 ? p.step("work", () => null) : p.after("1h");
      const r = await p.select({ add: p.request("add"), other });
      if (r.tag === "add") r.reply((sum += r.value));
    }
    await p.sleep("1h");
    return sum;
  });
  await explore(racing, {
    runs: 10,
    async scenario({ client }) {
      const one = await client.start(racing);
      const applied = (n: number): Promise<number> =>
        one.ask("add", n, { requestId: `${n}` }).then(
          () => n,
          ({ code }: Failure) => (code === "timeout" ? applied(n) : (expect(code).toBe("not_ready"), 0)),
        );
      const all = await Promise.all([1, 2, 4, 8].map(applied));
      expect(await one.result()).toBe(all.reduce((sum, n) => sum + n));
    },
  });
});
