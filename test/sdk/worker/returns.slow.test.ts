/**
 * Errors that may pass: the run is released, with pauses that grow, and goes on by itself.
 */
import { beforeEach, describe, expect, test } from "vitest";
import { encrypted, workflow, type Codec } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();
let warnings: string[];
beforeEach(() => {
  warnings = [];
});
const warn = (message: string) => void warnings.push(message);

const nap = workflow("nap", { version: 1 }, async (p, n: number) => (await p.sleep("1s"), n));

/** How often workers got a state, by the minute. */
function countDeliveries(): number[] {
  const begun = cluster.time.now();
  const minutes: number[] = [];
  cluster.onRequest = ({ method, path }) => {
    if (method !== "DELETE" || !path.includes("/lock")) return;
    const minute = Math.floor((cluster.time.now() - begun) / 60_000);
    minutes[minute] = (minutes[minute] ?? 0) + 1;
  };
  return minutes;
}

describe("a codec", () => {
  const key = (fill: number) => encrypted(new Uint8Array(32).fill(fill));

  test("W29 whose key service does not respond for an hour", async () => {
    let isOut = true;
    const own = key(1);
    const codec: Codec = {
      ...own,
      decode: (bytes) => (isOut ? Promise.reject(new Error("no key service")) : own.decode(bytes)),
    };
    const deliveries = countDeliveries();
    cluster.worker({ workflows: [nap], codec, warn });
    const client = cluster.newClient({ codec: own });
    const started = await client.start(nap, 7);
    await cluster.advance("1h");
    expect(deliveries[0]).toBeGreaterThan(5);
    expect(Math.max(...deliveries.slice(2))).toBe(1);
    const line = `run ${started.id} is given back: the codec aes-gcm:1 cannot read what was stored: no key service (bad_answer)`;
    expect(warnings.slice(0, 2)).toEqual([line, `${line} (the last of 10 more like this)`]);
    expect(warnings.length).toBeLessThan(8);
    isOut = false;
    await cluster.advance("2m");
    expect(await started.result()).toBe(7);
  });

  test("that fails after a step has ended does not lose its result", async () => {
    const attempts: number[] = [];
    const own = key(1);
    let isOut = false;
    const codec: Codec = { ...own, encode: (text) => (isOut ? Promise.reject(new Error("no key")) : own.encode(text)) };
    const pay = workflow("pay", { version: 1 }, (p) =>
      p.step("charge", ({ attempt }) => void (isOut = attempts.push(attempt) === 1)),
    );
    cluster.worker({ workflows: [pay], codec, warn });
    const run = await cluster.newClient({ codec: own }).start(pay);
    await cluster.advance("2m");
    expect(warnings[0]).toMatch(/keeps its results and tries again: .*no key/);
    isOut = false;
    await cluster.complete(run.result());
    expect(attempts).toEqual([1]);
  });

  test.each<[string, Codec[]]>([
    ["with another key", [key(2)]],
    ["that is missing", []],
  ])("W13 %s, in one of two workers", async (_, codec) => {
    cluster.worker({ workflows: [nap], codec, warn });
    const client = cluster.newClient({ codec: key(1) });
    const all = await Promise.all([1, 2, 3].map((n) => client.start(nap, n)));
    await cluster.untilQuiescent();
    cluster.worker({ workflows: [nap], codec: key(1) });
    await cluster.advance("1m");
    expect(await Promise.all(all.map((one) => one.result()))).toEqual([1, 2, 3]);
    expect(warnings[0]).toMatch(/is given back: .*codec aes-gcm:1 /);
  });
});

test("W31 old and new workers side by side: a run comes to one that knows it without delay", async () => {
  const wake = workflow("wake", { version: 1 }, async (p) => {
    for (let n = 0; n < 10; n++) await p.sleep("1500ms");
    return p.now() - p.info.startedAt;
  });
  const next = workflow("wake", { version: 2 }, () => Promise.resolve(0));
  for (const one of [next, next, wake, next]) cluster.worker({ workflows: [one], linger: 0, warn });
  expect(await cluster.complete((await cluster.client.start(wake, null)).result())).toBe(15_000);
});

test("two workers that get each other's runs again and again delay none for long", async () => {
  const versions = [1, 2].map((version) =>
    workflow("cross", { version }, async (p) => {
      for (let n = 0; n < 3; n++) await p.sleep("2s");
    }),
  );
  for (const one of versions) cluster.worker({ workflows: [one], linger: 0, warn });
  for (let n = 0; n < 20; n++) for (const one of versions) await cluster.client.start(one);
  await cluster.advance("8s");
  const { States } = await cluster.client.listStates();
  expect(States.filter(({ Status }) => Status === "done")).toHaveLength(40);
});

test("W23 a reason with emoji pauses the run, however it is cut", async () => {
  const mail = (name: string) =>
    workflow("mail", { version: 1 }, async (p) => (await p.step(name, () => 1), await p.recv(`go-${p.info.key}`)));
  const before = cluster.worker({ workflows: [mail(`newsletter ${"🎉".repeat(600)}`)], warn });
  for (const id of ["a", "ab"]) await cluster.client.start(mail(""), null, { id });
  await cluster.untilQuiescent();
  before.kill();
  cluster.worker({ workflows: [mail("newsletter")], warn });
  for (const id of ["a", "ab"]) await cluster.client.send(`go-${id}`, 1);
  await cluster.advance("1m");
  const { States } = await cluster.client.listStates();
  expect(States.map(({ Status }) => Status)).toEqual(["paused", "paused"]);
});

test("W23 a run that cannot be paused now is paused later, and not delivered all the time", async () => {
  const deliveries = countDeliveries();
  const count = cluster.onRequest;
  let isRefused = true;
  cluster.onRequest = (request) => (isRefused && request.path.endsWith("/pause") ? "drop" : count(request));
  cluster.worker({ workflows: [workflow("bad", { version: 1 }, () => Promise.reject(new Error("")))], warn });
  const { id } = await cluster.client.start(nap, 1);
  const bad = await cluster.client.start({ name: "bad", version: "1" }, null);
  await cluster.advance("10m");
  expect(Math.max(...deliveries)).toBeLessThan(20);
  isRefused = false;
  await cluster.advance("2m");
  expect((await cluster.client.getState(bad.id)).PausedReason).toMatch(/^its code threw Error: \(returns\.slow\.test/);
  expect((await cluster.client.getState(id)).Status).toBe("pending");
});
