/**
 * Runs with a long journal: it moves to the journal of the state, and only what is new is sent.
 */
import { expect, test } from "vitest";
import { encrypted, type JournalEntry } from "../../../sdk/client.ts";
import { workflow, replay } from "../../../sdk/sdk.ts";
import type { SentRequest } from "../../../src/testing/testing.ts";
import { cluster, start, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const page = (at: number) => `${at} ${"x".repeat(4096)}`;
const steps = 30;
/** Bytes of commits. */
let sent: number[] = [];
let begun: number[] = [];

function watch(fault: (request: SentRequest) => "drop" | "lose" | "kill" | undefined = () => undefined): void {
  [sent, begun] = [[], []];
  cluster.onRequest = (request) => {
    if (request.method === "PATCH") sent.push(request.body?.length ?? 0);
    return fault(request);
  };
}

const pages = workflow("pages", { version: 1 }, async (p) => {
  const read: string[] = [];
  for (let at = 0; at < steps; at++) {
    read.push(await p.step("page", () => (begun.push(at), page(at))));
  }
  const answer = await p.recv<string>("go on");
  return [...read, answer, await p.step("last", () => "end"), await p.step("after it", () => "over")];
});
const expected = [...Array.from({ length: steps }, (_, at) => page(at)), "now", "end", "over"];

test("W18 each commit sends only the new steps, and another worker continues", async () => {
  watch();
  const first = cluster.worker({ workflows: [pages] });
  const { id } = await cluster.client.start(pages);
  await cluster.untilQuiescent();
  expect(Math.max(...sent.slice(10))).toBeLessThan(2 * 4096);
  const state = await cluster.client.getState(id);
  expect(JSON.stringify(state.Data).length).toBeLessThan(1024);
  expect(state.Journal).toHaveLength(state.JournalLength ?? 0);
  expect((await replay(pages, state)).trace).toHaveLength(steps + 1);
  await expect(replay(pages, { ...state, Journal: [] })).rejects.toMatchObject({ code: "bad_request" });
  first.kill();
  cluster.worker({ workflows: [pages] });
  await cluster.client.send("go on", "now");
  expect(await cluster.client.run(id).result()).toEqual(expected);
  expect(begun).toHaveLength(steps);
  expect(await cluster.client.getState(id)).toHaveProperty("JournalLength", steps + 4);
});

test.each(["drop", "lose", "kill"] as const)(
  "no step is lost or recorded twice when requests fail: %s",
  async (fault) => {
    let count = 0;
    watch(({ method, worker }) => {
      if (method !== "PATCH" || worker === undefined || ++count % 4 !== 0) return undefined;
      if (fault === "kill") cluster.worker({ workflows: [pages] });
      return fault;
    });
    cluster.worker({ workflows: [pages] });
    const { id } = await cluster.client.start(pages);
    const told = cluster.client.send("go on", "now", { wait: "1 day" });
    await cluster.advance("1h");
    await told;
    expect(await cluster.client.run(id).result()).toEqual(expected);
  },
);

test("a loop drops the entries of its iterations", async () => {
  watch();
  const { id } = await start(async (p) => {
    await p.step("before", () => page(0));
    await p.loop(0, async (n, p) => {
      for (let at = 0; at < 6; at++) await p.step("page", () => page(at));
      if (n === 3) await p.recv("never");
      return n + 1;
    });
  });
  await cluster.untilQuiescent();
  const { Journal = [] } = await cluster.client.getState(id);
  const ops = (Journal as unknown as readonly JournalEntry[]).map(({ op }) => op);
  expect(ops).toEqual(["start", "1", ...[1, 2, 3, 4, 5, 6].map((at) => `2@3.${at}`)]);
  expect(Math.max(...sent.slice(8))).toBeLessThan(2 * 4096);
});

test("a codec encodes the entries", async () => {
  watch();
  const codec = encrypted(new Uint8Array(16));
  const client = cluster.newClient({ codec });
  cluster.worker({ workflows: [pages], codec, cached: 0 });
  const { id } = await client.start(pages);
  await cluster.untilQuiescent();
  const state = await client.getState(id);
  expect(JSON.stringify(state)).not.toContain("x".repeat(20));
  expect((await replay(pages, state, { codec })).trace).toHaveLength(steps + 1);
  await client.send("go on", "now");
  expect(await client.run(id).result()).toEqual(expected);
});
