/**
 * A state stores the digest of its last commit, and recognises a repetition by it. The repetition may come through a node of
 * another release, so these digests never change.
 */
import { expect, test } from "vitest";
import { defaultLimits, type Rules } from "../../../api/rules.ts";
import { readBody } from "../../../api/wire/checks.ts";
import { patchCommand, putCommand } from "../../../api/wire/commands.ts";

const target = { id: "a", given: {}, rules: { limits: defaultLimits } as Rules };
const Cases = [
  { Op: "recv", Chan: "c", NotBefore: 1_900_000_000_000 },
  { Op: "send", Chan: "d", Data: 1, Receipt: "r" },
  { Op: "time", After: "1s" },
];
const selects = [{ ID: "1", Cases, Choice: "order", Group: "g" }];
const content = {
  ...{ Data: { n: 1 }, Vars: { v: 2 }, AttemptsMax: 3, Labels: { a: "b" }, Priority: 4 },
  ...{ AtEnd: [{ Chan: "e", Value: 5 }], ResumeOn: "1", Limit: { Count: 6 } },
};
const extras = {
  ...{ Lock: "l", Hold: true, Journal: { Keep: 1, Add: [7] }, Cancel: ["2"], Make: [{ Chan: "m", Buffer: 8 }] },
  ...{ Close: ["x", { Chan: "y", Value: 9, IfOpen: true }], Own: ["o"], Disown: ["p"], Strict: true, Reopen: ["q"] },
  ...{ Replace: ["3"], Seen: ["4"], Return: ["5"], Mute: ["6"], Dropped: ["7"], Free: ["8"], Spend: ["9"] },
};
const child = { ID: "b", ...content, Own: ["b/o"], Selects: selects };
const bytesOf = (body: object) => Buffer.from(JSON.stringify(body));

test.each([
  ["content and extras", { ...content, ...extras }, "DWyi02SEC3knYtvuGC4Rod", "PlbfIBwgJ5jhgdOaQSFUHc"],
  ["children", { Lock: "l", Spawn: [child] }, "rhAAcp2HCoR4hJgVRXDEYB", "4Cg84hle0ARMLacv_tzBpS"],
  [
    "removed traits",
    { Lock: "l", Vars: null, Labels: null, Priority: null, AtEnd: [], Limit: null },
    "nrN3YO8KBHe0PTtphnq1pM",
    "QO1Ed3kDQUO9TrUOb8OtXL",
  ],
])("the digests of a PUT and a PATCH with %s", (_, body, ofPut, ofPatch) => {
  const put = readBody("PutBody", bytesOf({ ...body, Selects: selects }), defaultLimits).body;
  const patch = readBody("PatchBody", bytesOf({ ...body, Add: selects }), defaultLimits).body;
  expect([putCommand(put, target).digest, patchCommand(patch, target).digest]).toEqual([ofPut, ofPatch]);
});
