/** What steps publish, and how readers follow it. */
import { expect, test } from "vitest";
import { encrypted, workflow } from "../../../sdk/sdk.ts";
import { explore } from "../../../src/testing/testing.ts";
import { cluster, listOf, quietWorker, start, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

test("a reader gets a value while the step runs", async () => {
  let goOn = () => {};
  const { id } = await start((p) =>
    p.step(
      "talk",
      ({ publish }) =>
        new Promise<void>((resolve) => {
          goOn = resolve;
          void publish("words", "你好");
        }),
    ),
  );
  const reader = cluster.client.subscribe(id, "words");
  expect((await reader.next()).value).toMatchObject({ offset: 0, value: "你好", attempt: 1 });
  goOn();
  expect((await reader.next()).done).toBe(true);
});

test("readers begin anywhere, before and after the end, and the stream goes with the run", async () => {
  const codec = encrypted(new Uint8Array(16));
  const client = cluster.newClient({ codec });
  const numbers = Array.from({ length: 350 }, (_, n) => n);
  const count = workflow("count", { version: 1 }, async (p) => {
    for (const part of [numbers.slice(0, 130), numbers.slice(130)]) {
      await p.step("count", ({ publish }) => part.forEach((n) => void publish("n", n)));
      await p.sleep(0);
    }
  });
  const { id } = await client.start(count);
  const offsets = [0, 99, 100, 135, 349, 350, 1000];
  const read = () =>
    Promise.all(
      offsets.map(async (from) => (await listOf(client.subscribe(id, "n", { from }))).map(({ value }) => value)),
    );
  const early = read();
  quietWorker({ workflows: [count], codec });
  expect(await early).toEqual(offsets.map((from) => numbers.slice(from)));
  expect(await read()).toEqual(await early);
  await client.deleteState(id, { force: true });
  await expect(read()).rejects.toMatchObject({ code: "not_found" });
});

test("too much at once is refused at its line", async () => {
  const options = { retry: { attempts: 1 } };
  const { result } = await start(
    (p) => p.step("talk", ({ publish }) => publish("words", "x".repeat(600_000)), options),
    { warn: () => undefined },
  );
  await expect(result()).rejects.toMatchObject({ code: "too_large" });
});

test("after a crash at any write all readers see the same, and the last attempt is whole", async () => {
  const talk = workflow("talk", { version: 1 }, (p) =>
    p.step("talk", async ({ publish }) => {
      for (const word of "abc") await publish("words", word);
    }),
  );
  await explore(talk, {
    runs: 10,
    scenario: async ({ client }) => {
      const { id } = await client.start(talk);
      const live = await listOf(client.subscribe(id, "words"));
      expect(await listOf(client.subscribe(id, "words"))).toEqual(live);
      const last = live.filter(({ attempt }) => attempt === live.at(-1)?.attempt);
      expect([...new Set(last.map(({ value }) => value))]).toEqual(["a", "b", "c"]);
    },
  });
});
