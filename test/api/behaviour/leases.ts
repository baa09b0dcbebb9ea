/**
 * `GET /leases`: what a worker holds.
 */
import { describe, expect, test } from "vitest";
import type { LeasesOut } from "../../../protocol/http/responses.ts";
import { expectProblem, http, ready, unique, type Body } from "./client.ts";

const as = (worker: string) => ({ headers: { "slct-worker": Buffer.from(worker).toString("latin1") } });

async function take(id: string, worker: string) {
  await http.put(id, { Selects: [ready("1")] });
  const [state] = (await http.get(`/state/poll?prefix=${id}`, as(worker))).body as readonly Body[];
  return { ID: id, Lock: state?.Lock, LockUntil: state?.LockUntil };
}

const list = async (query: string, worker: string) =>
  (await http.get(`/leases?${query}`, as(worker))).body as LeasesOut;

describe("the leases of a worker", () => {
  test("are those of its name and under the prefix, until they end", async () => {
    const prefix = unique("订单");
    const own = await take(`${prefix}/a`, "工人 1");
    await take(`${prefix}/b`, "工人 10");
    await take(unique("other"), "工人 1");
    expect(await list(`prefix=${prefix}`, "工人 1")).toEqual({ Leases: [own], Cursor: null });
    await http.put(own.ID, { Lock: own.Lock });
    expect(await list(`prefix=${prefix}`, "工人 1")).toEqual({ Leases: [], Cursor: null });
  });

  test("can come after an empty page", async () => {
    const prefix = unique("paged");
    await take(`${prefix}/a`, "other");
    const own = await take(`${prefix}/b`, "own");
    const { Leases, Cursor } = await list(`prefix=${prefix}&limit=1`, "own");
    expect(Leases).toEqual([]);
    expect(await list(`prefix=${prefix}&limit=1&cursor=${Cursor}`, "own")).toMatchObject({ Leases: [own] });
  });

  test("need its name", async () => {
    expectProblem(await http.get("/leases"), 400, "bad_request");
  });
});
