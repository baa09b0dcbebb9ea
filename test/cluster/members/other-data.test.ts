/** Which member with other data stops the writes and for how long, and when a node may found its cluster. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { Instances } from "../../../cluster/disk/instances.ts";
import { Refusals } from "../../../cluster/disk/refusals.ts";
import { Founding } from "../../../cluster/members/founding.ts";
import { responseMsMax, OtherData } from "../../../cluster/members/other-data.ts";
import type { Message } from "../../../raft/types.ts";

const memberOf = (id: string) => ({ id, voter: id !== "learner", peer: `${id}:1`, api: `http://${id}` });

function open() {
  const dir = mkdtempSync(join(tmpdir(), "slct-refusals-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const world = { nowMs: 0, members: ["self", "met", "unmet", "learner"].map(memberOf) };
  const instances = new Instances();
  instances.meet("met", "instance-1");
  const start = () =>
    new OtherData({
      ...{ members: () => world.members, instances, refusals: new Refusals(dir), identity: {} },
      ...{ isUp: () => false, time: { nowMs: () => world.nowMs, wallMs: () => world.nowMs } },
    });
  return { dir, world, instances, start, other: start() };
}

describe("other data", () => {
  test("of a learner or a stranger stops nothing", () => {
    const { other } = open();
    for (const id of ["learner", "stranger"]) other.onResponse(id);
    expect(other.conflicts).toEqual([]);
    expect(other.alarmOf(memberOf("learner"))?.about).toContain("--join");
  });

  test("of a voter that had another directory here counts while it responds", () => {
    const { other, world, start } = open();
    other.onResponse("met");
    expect([other.conflicts.length, start().conflicts.length]).toEqual([1, 0]);
    world.nowMs += responseMsMax;
    expect(other.conflicts).toEqual([]);
  });

  test.each(["joins", "is removed"])("of a voter that was never here counts until it %s", (end) => {
    const { other, world, instances, start } = open();
    other.onResponse("unmet");
    world.nowMs += responseMsMax;
    expect([other.conflicts.length, start().conflicts.length, other.responds("unmet")]).toEqual([1, 1, false]);
    if (end === "joins") instances.meet("unmet", "instance-2");
    else world.members = world.members.filter(({ id }) => id !== "unmet");
    expect([other.conflicts, start().conflicts]).toEqual([[], []]);
  });

  test.each(["", "null", '{"n1":"maybe"}'])("is not forgotten when the file is damaged: '%s'", (text) => {
    const { dir, start } = open();
    writeFileSync(join(dir, "refusals.json"), text);
    expect(start).toThrow("refusals.json is damaged");
  });
});

test("refusals.json is read and written in format 1", () => {
  const { dir } = open();
  const file = join(dir, "refusals.json");
  writeFileSync(file, '{"n1":"removed","n2":"instance"}\n');
  new Refusals(dir).note("n3", "other data");
  expect(readFileSync(file, "utf8")).toBe('{"n1":"removed","n2":"instance","n3":"other data"}\n');
});

describe("founding", () => {
  const restored = { backup: "b", index: 7 };
  const usual = { needsAll: true, up: ["n2"], lastIndex: 0, hasConflict: false };
  type World = typeof usual & { restored?: typeof restored };
  const foundingOf = ({ needsAll, up, lastIndex, hasConflict, ...rest }: World) =>
    new Founding({
      identity: { nodeId: "n1", members: ["n1", "n2", "n3"].map(memberOf), ...rest },
      ...{
        needsAll,
        log: { lastIndex: () => lastIndex },
        isUp: (id) => up.includes(id),
        hasConflict: () => hasConflict,
      },
      logger: { info: () => undefined },
    });

  test.each<[string, Partial<World>, boolean]>([
    ["a member is missing", {}, true],
    ["all have met", { up: ["n2", "n3"] }, false],
    ["the cluster exists", { lastIndex: 1 }, false],
    ["a majority is enough", { needsAll: false }, false],
    ["a member has refused this empty node", { needsAll: false, hasConflict: true }, true],
    ["a restored cluster has not begun", { restored, lastIndex: 7 }, true],
    ["a restored cluster has begun", { restored, lastIndex: 8 }, false],
  ])("%s", (_, world, waits) => {
    expect(foundingOf({ ...usual, ...world }).waits()).toBe(waits);
  });

  test("a node that waits votes only for a candidate that has entries", () => {
    const vote = { type: "RequestVote", from: "n2", to: "n1", term: 2, preVote: false, force: false } as const;
    const messages = [0, 1].map((last): Message => ({ ...vote, lastLogIndex: last, lastLogTerm: last }));
    expect(messages.map((message) => foundingOf(usual).isEarly(message))).toEqual([true, false]);
  });
});
