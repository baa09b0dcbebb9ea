/**
 * The test cluster itself: nothing in it goes on for ever.
 */
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { workflow } from "../../../sdk/sdk.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";

const greet = workflow("greet", { version: 1 }, async (p, name: string) => {
  await p.sleep("3 days");
  return `Hello ${name}`;
});

test("time passes when the test says so", async () => {
  const cluster = createTestCluster();
  cluster.worker({ workflows: [greet] });
  const started = await cluster.client.start(greet, "you");
  await expect(started.result({ wait: 0 })).rejects.toMatchObject({ code: "not_ready" });
  await cluster.advance("3 days");
  expect(await started.result({ wait: 0 })).toBe("Hello you");
  await cluster.close();
});

test("who waits for a cluster that is closed is told", async () => {
  const cluster = createTestCluster();
  const waiting = cluster.client.recv("never", { wait: Infinity }).then(null, (error: unknown) => error);
  await cluster.untilQuiescent();
  await cluster.close();
  expect(await waiting).toMatchObject({ code: "unreachable", message: "the test cluster is closed" });
  await expect(cluster.client.send("x", 1)).rejects.toMatchObject({ code: "unreachable" });
});

test.each(["drop", "lose"] as const)("a client whose requests all %s gives up", async (fault) => {
  const cluster = createTestCluster();
  cluster.onRequest = () => fault;
  await expect(cluster.client.makeChannel("a", 1)).rejects.toMatchObject({ code: "unreachable" });
  cluster.onRequest = () => undefined;
  await cluster.client.makeChannel("a", 1);
  await cluster.close();
});

test("a worker that is killed takes nothing with it", async () => {
  const cluster = createTestCluster();
  const first = cluster.worker({ workflows: [greet] });
  const started = await cluster.client.start(greet, "you");
  await cluster.untilQuiescent();
  first.kill();
  cluster.worker({ workflows: [greet] });
  await cluster.advance("4 days");
  expect(await started.result()).toBe("Hello you");
  await cluster.close();
});

test("time moves on by itself until something is complete, and what waits for nothing is told", async () => {
  const cluster = createTestCluster({ alwaysReplay: true });
  cluster.worker({ workflows: [greet] });
  const { client } = cluster;
  const begin = cluster.time.now();
  const greeting = (async () => {
    const started = await client.start(greet, "you");
    await cluster.advance("1 day");
    expect(cluster.time.now() - begin).toBe(86_400_000);
    return started.result();
  })();
  expect(await cluster.complete(greeting)).toBe("Hello you");
  const waiting = workflow("waiting", { version: 1 }, (p) => p.select({ word: p.recv("word"), go: p.send("go", 1) }));
  cluster.worker({ workflows: [waiting] });
  const { id } = await client.start(waiting, null, { id: "1" });
  await expect(cluster.complete(client.run(id).result())).rejects.toThrow(
    "nothing more happens within 365 days: waiting/1 is waiting on recv word | send go",
  );
  await client.start({ name: "nap", version: "1" }, null, { id: "1" });
  await expect(cluster.complete(client.run("nap/1").result())).rejects.toThrow(
    "nap/1 is pending: no worker runs nap; ",
  );
  await expect(cluster.complete(client.recv("never", { wait: Infinity }), { within: "1h" })).rejects.toThrow(
    "within 1h",
  );
  await cluster.close();
});

test("W41 it works in a test that has faked the timers of the machine", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const cluster = createTestCluster();
  cluster.worker({ workflows: [greet] });
  const started = await cluster.client.start(greet, "you");
  await cluster.advance("3 days");
  expect(await started.result()).toBe("Hello you");
  await cluster.close();
});

/** Takes many turns of the event loop, as WebCrypto does on a busy machine. */
class SlowCodec {
  name = "slow";
  #turns = 100;
  encode(text: string) {
    return this.#later(new TextEncoder().encode(text));
  }
  decode(bytes: Uint8Array) {
    return this.#later(new TextDecoder().decode(bytes));
  }
  async #later<T>(value: T) {
    for (let turn = 0; turn < this.#turns; turn++) await setImmediate();
    return value;
  }
}

test.each([new SlowCodec(), [new SlowCodec()]].map((codec) => ({ codec })))(
  "time stands still while a codec works: $codec",
  async ({ codec }) => {
    const cluster = createTestCluster();
    onTestFinished(() => cluster.close());
    cluster.worker({ workflows: [greet], codec });
    cluster.time.every(86_400_000, () => undefined);
    const client = cluster.newClient({ codec });
    const begin = cluster.time.now();
    const started = await cluster.complete(client.start(greet, "you"));
    expect(cluster.time.now()).toBe(begin);
    expect(await cluster.complete(started.result())).toBe("Hello you");
    expect(cluster.time.now() - begin).toBe(3 * 86_400_000);
  },
);

test("advance lets a start arrive first that is still being encoded", async () => {
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  const codec = new SlowCodec();
  cluster.worker({ workflows: [greet], codec });
  const client = cluster.newClient({ codec });
  const starting = client.start(greet, "you");
  await cluster.advance("3 days");
  expect(await (await starting).result({ wait: 0 })).toBe("Hello you");
});

test.each(["at once", "while its run sleeps", "after its run has ended"])("a worker stops %s", async (when) => {
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  const worker = cluster.worker({ workflows: [greet] });
  await cluster.client.start(greet, "you");
  if (when !== "at once") await cluster.advance(when === "while its run sleeps" ? 0 : "3 days");
  const before = cluster.time.now();
  await worker.stop();
  expect([worker.running, cluster.time.now()]).toEqual([0, before]);
});
