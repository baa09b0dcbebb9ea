import { expect, it } from "vitest";
import { Reports } from "../../../cluster/callbacks/reports.ts";
import type { State } from "../../../select/types.ts";
import { ManualTime } from "../manual-time.ts";

function open() {
  const lines: object[] = [];
  const log = (line: object) => void lines.push(line);
  const time = new ManualTime();
  return { lines, time, reports: new Reports({ logger: { info: log, warn: log }, time }) };
}

const paused = (id: string, reason: string, uri = "http://a:1/x") =>
  ({ id, callback: { type: 1, uri }, paused: { reason }, lastError: "answered 500" }) as unknown as State;

it("paused states are one line for each host, and those that a client paused are none", async () => {
  const { lines, time, reports } = open();
  for (const id of ["1", "2", "3"]) reports.onPaused(paused(id, "attempts"));
  reports.onPaused(paused("4", "callback", "https://b/"));
  reports.onPaused(paused("5", "stock check"));
  expect(lines).toEqual([]);
  await time.pass(5000);
  const event = { event: "callbacks", error: "answered 500" };
  expect(lines).toEqual([
    { ...event, host: "a:1", states: 3, id: "1" },
    { ...event, host: "b", states: 1, id: "4" },
  ]);
});

it("what was not told yet is told at the end", () => {
  const { lines, reports } = open();
  reports.onPaused(paused("1", "attempts"));
  reports.close();
  expect(lines).toHaveLength(1);
});
