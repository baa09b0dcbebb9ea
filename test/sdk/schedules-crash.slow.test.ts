/** Schedules while workers die. */
import { expect, test } from "vitest";
import { workflow } from "../../sdk/sdk.ts";
import { schedules, scheduler } from "../../sdk/schedules.ts";
import { explore } from "../../src/testing/testing.ts";

test("a crash at any write starts each run once", async () => {
  const told = workflow("told", { version: 1 }, (p) => p.send("runs", p.info.id));
  await explore([told, ...scheduler.workflows], {
    runs: 0,
    scenario: async ({ client }) => {
      await schedules(client).set("s", told, null, { every: "10m", overlap: "allow" });
      const runs = [];
      while (runs.length < 2) runs.push(await client.recv<string>("runs", { wait: "1 day" }));
      const expected = [10, 20].map((minute) => ({ ok: true, value: `told/s-2030-01-01T00:${minute}:00.000Z` }));
      expect(runs).toMatchObject(expected);
    },
  });
});

test("a crash at any write keeps queued runs apart", async () => {
  const slow = workflow("slow", { version: 1 }, async (p) => {
    await p.send("runs", "begins");
    await p.sleep("15m");
    await p.send("runs", "ends");
  });
  await explore([slow, ...scheduler.workflows], {
    runs: 0,
    scenario: async ({ client }) => {
      await schedules(client).set("s", slow, null, { every: "10m", overlap: "queue" });
      const events = [];
      while (events.length < 3) events.push((await client.recv<string>("runs", { wait: "1 day" })).value);
      expect(events).toEqual(["begins", "ends", "begins"]);
    },
  });
});
