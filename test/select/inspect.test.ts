/** The stored form of a history, and the bounds of the memory of traffic. */
import { expect, test } from "vitest";
import { changesOf } from "../../select/states/history.ts";
import { groupOf, namesMax, Traffic } from "../../cluster/inspect/traffic.ts";
import type { State } from "../../select/types.ts";

test("a stored history is read", () => {
  const page = `["created",5,1,null,null]\n${'["changed",6,2]\n'.repeat(7)}`;
  const state = { id: "a", history: { count: 9, tail: '["sent",7,3,"1","b","x"]\n' } } as State;
  const changes = changesOf(new Map([["h\0a\u00000", page]]), state);
  expect(changes[0]).toEqual(["sent", 7, 3, "1", "b", "x"]);
  expect(changes.slice(8)).toEqual([["created", 5, 1, null, null]]);
});

test("traffic forgets quiet channels, and says from when on it knows all", () => {
  const traffic = new Traffic(0);
  const times = Array.from({ length: 5 * namesMax }, (_, n) => n * 1000);
  for (const ms of times)
    for (const chan of ["busy", `c${ms}`])
      traffic.add({ kind: "moved", chan, side: "recv", state: `s${ms}`, other: undefined, waitedMs: 0 }, ms);
  const kept = times.filter((ms) => traffic.chans.get(`c${ms}`));
  expect(kept.length).toBeLessThanOrEqual(2 * namesMax);
  expect(kept).toEqual(times.filter((ms) => ms >= traffic.chans.sinceMs));
  const bounded = { handOvers: { length: 50 }, minutes: { length: 60 }, recv: { users: { length: 8 } } };
  expect(traffic.chans.get("busy")).toMatchObject({ sinceMs: 0, ...bounded });
});

test.each([
  ["paid-17", "paid-*"],
  ["订单17", "订单*"],
  ["shop/jobs", "shop/jobs"],
  ["order/ann/result", "order/*/result"],
  ["job-9f86d081-884c-7d65", "job-*"],
])("the channel %s is one of %s", (name, group) => expect(groupOf(name)).toBe(group));
