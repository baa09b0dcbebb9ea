/**
 * Optional cases and lists of cases, in a workflow and in a client.
 */
import { describe, expect, expectTypeOf, test } from "vitest";
import { after, channel, otherwise, recv, send, take } from "../../../sdk/client.ts";
import type { Failure, RunContext } from "../../../sdk/sdk.ts";
import { cluster, start as startLoudly, startAndSettle as start, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const [numbers, words] = [channel<number>("numbers"), channel<string>("words")];

describe("in a workflow", () => {
  test("false, null and undefined are left out", async () => {
    const { id, result } = await start((p) => p.select({ a: false, b: null, c: undefined, d: p.send("d", 1) }));
    expect((await cluster.client.run(id).get()).Now).toMatchObject([{ Cases: [{ Op: "send", Chan: "d" }] }]);
    await cluster.client.recv("d");
    expect(await result()).toEqual({ tag: "d", ok: true });
  });

  test("a list gives the index as it was written, also in a replay", async () => {
    const { result } = await start(async (p) => {
      const fleet = ["bike", "", "van"].map((name) => name !== "" && p.send(name, "job"));
      const r = await p.select({ none: [], fleet, late: p.after("1h") });
      await p.sleep("1h");
      return [r, await p.select({ fleet: [p.recv("bike")], late: p.after("1h") })];
    });
    await cluster.client.recv("van");
    await cluster.advance("3h");
    const [sent, late] = await result();
    expect(sent).toEqual({ tag: "fleet", index: 2, ok: true });
    expect(late).toEqual({ tag: "late", ok: true, at: expect.any(Number) as number });
    await expect(cluster.client.recv("bike")).rejects.toMatchObject({ code: "not_ready" });
  });

  test("a list can have steps and branches, and its losers are aborted", async () => {
    const steps: string[] = [];
    const { result } = await start(async (p) => {
      const slow = p.go(async (p) => p.sleep("1h").then(() => p.step("never", () => steps.push("never"))));
      const r = await p.select({ quote: [slow, undefined, p.step("ask", () => 7)] });
      await p.sleep("2h");
      return r;
    });
    await cluster.advance("3h");
    expect(await result()).toEqual({ tag: "quote", index: 2, ok: true, value: 7 });
    expect(steps).toEqual([]);
  });

  test("the order is that of the tags, and then that of each list", async () => {
    for (const name of ["b", "c", "d"]) await cluster.client.closeChannel(name);
    const { result } = await start((p) =>
      p.select({ 1: ["a", "b", "c"].map((name) => p.recv(name)), 2: p.recv("d") }, { choice: "order" }),
    );
    expect(await result()).toMatchObject({ tag: "1", index: 1 });
  });

  test("a select whose cases are all left out pauses the run", async () => {
    const { id } = await startLoudly((p) => p.select({ tip: false, fleet: [] }), { warn: () => undefined });
    await cluster.untilQuiescent();
    const { Problem } = await cluster.client.run(id).get();
    expect(Problem?.Message).toContain("all cases of the select are left out (tip, fleet)");
  });
});

describe("in a client", () => {
  test("cases can be optional or in a list", async () => {
    await cluster.client.makeChannel("van", 1);
    const fleet = [send("bike", 1), null, send("van", 1)];
    expect(await cluster.client.select({ no: false, fleet })).toEqual({ tag: "fleet", index: 2, ok: true });
  });

  test("a list can have a take", async () => {
    await cluster.client.putLimit("db", 1);
    const r = await cluster.client.select({ no: undefined, some: [recv("never"), take("db")] }, { wait: "1s" });
    expect(r).toMatchObject({ tag: "some", index: 1 });
  });

  test.each([
    [{ tip: false, fleet: [null] }, "all cases of the select are left out (tip, fleet)"],
    [{ tip: 0, now: otherwise() }, "tip is no case of a select"],
    [{ fleet: [after(1), [after(1)]] }, "fleet[1] is no case of a select"],
  ])("%j is refused", async (cases, message) => {
    await expect(cluster.client.select(cases as never)).rejects.toThrow(message);
  });
});

/** It is only compiled. */
export async function exactTypes(p: RunContext, may: boolean, names: readonly string[]): Promise<void> {
  const r = await p.select({
    fleet: names.map((name) => may && p.send(name, 1)),
    pair: [p.recv(numbers), may ? p.recv(words) : null, p.step("ask", () => true)],
    maybe: may && p.recv(words),
    never: undefined,
    ...(may && { spread: p.recv(numbers) }),
    ...(may ? { other: p.after("1h") } : {}),
  });
  expectTypeOf(r.tag).toEqualTypeOf<"fleet" | "pair" | "maybe" | "spread" | "other">();
  if (r.tag === "fleet") expectTypeOf(r.index).toEqualTypeOf<number>();
  if (r.tag === "pair") expectTypeOf(r.index).toEqualTypeOf<0 | 1 | 2>();
  if (r.tag === "pair" && r.index === 0 && r.ok) expectTypeOf(r.value).toEqualTypeOf<number>();
  if (r.tag === "pair" && r.index === 1 && r.ok) expectTypeOf(r.value).toEqualTypeOf<string>();
  if (r.tag === "pair" && r.index === 2 && !r.ok) expectTypeOf(r.error).toEqualTypeOf<Failure>();
  if (r.tag === "maybe" && r.ok) expectTypeOf(r.value).toEqualTypeOf<string>();
  if (r.tag === "maybe") expectTypeOf(r).not.toHaveProperty("index");
  if (r.tag === "spread" && r.ok) expectTypeOf(r.value).toEqualTypeOf<number>();
  if (r.tag === "other") expectTypeOf(r.at).toEqualTypeOf<number>();

  const mixed = await cluster.client.select({ all: [...names.map(() => recv(numbers)), recv(words)], no: false });
  expectTypeOf(mixed.tag).toEqualTypeOf<"all">();
  expectTypeOf(mixed.index).toEqualTypeOf<number>();
  if (mixed.ok) expectTypeOf(mixed.value).toEqualTypeOf<number | string>();

  // @ts-expect-error a number is no case
  await p.select({ some: names.length && p.recv(words) });
  // @ts-expect-error a list cannot have lists
  await p.select({ some: [[p.recv(words)]] });
}
