/**
 * CI plays fixed seeds, so a statement or an action that none of them draws would never be tested.
 */
import { expect, test } from "vitest";
import { drawChannelCase } from "../../tools/ledger/draw/channels.ts";
import { drawCase } from "../../tools/ledger/draw/draw.ts";

const cases = Array.from({ length: 300 }, (_, at) => JSON.stringify(drawCase(at + 1)));

function drawn(member: string): string {
  const found = cases.join("").matchAll(new RegExp(`"${member}":"(\\w+)"`, "g"));
  return [...new Set(Array.from(found, ([, name]) => name))].sort().join(" ");
}

test("a seed always draws the same case, and no other seed draws it", () => {
  expect(JSON.stringify(drawCase(7))).toBe(cases[6]);
  expect(new Set(cases).size).toBe(cases.length);
});

test("the seeds of CI draw every kind of statement and of action", () => {
  expect(drawn("kind")).toMatchInlineSnapshot(
    `"activity all approval ask bug call catch change charge clock collect finally go listen loop map message race request scope signal since sleep spawn take try uuid"`,
  );
  expect(drawn("unawaited")).toBe("helper step");
  for (const flag of ["hasTally", "hasDeposit", "collects"]) expect(cases.join()).toContain(`"${flag}":true`);
  expect(drawn("do")).toMatchInlineSnapshot(
    `"approve ask cancel crash deploy fork lose outage repeat reset restart retention retry schedule send settle start tell terminate"`,
  );
});

test("the seeds with channels draw every kind of offer and of interruption", () => {
  const all = Array.from({ length: 60 }, (_, at) => JSON.stringify(drawChannelCase(at + 1))).join();
  const fields = ["isAdded", "renamedTo", "isStrict", "hasReceipt", "isPlain", "hears", "priority", "isPatient"];
  const values = [
    "branches",
    "timeout",
    "defer",
    "map",
    "loop",
    "bug",
    "close",
    "cancel",
    "terminate",
    "outage",
    "toggle pause",
  ];
  expect([...fields, ...values].filter((word) => !all.includes(`"${word}"`))).toEqual([]);
});
