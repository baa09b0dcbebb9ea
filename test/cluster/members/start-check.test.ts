/**
 * What a node says when it starts with other `--members` than its directory knows.
 */
import { expect, test } from "vitest";
import { contradictionOf } from "../../../cluster/members/start-check.ts";
import type { Address } from "../../../raft/types.ts";

const at = (id: string, port = 7000): Address => ({ id, peer: `${id}.internal:${port}`, api: `http://${id}.internal` });

/** @returns undefined, or whether the node may start all the same, and what it says */
function check(flag: readonly Address[], members: readonly Address[], removed: readonly string[] = []) {
  const configuration = { members: members.map((one) => ({ ...one, voter: true })), removed };
  const found = contradictionOf({ self: "n1", dataDir: "/data", flag, founders: [at("n1")], configuration });
  return found && [found.isFatal ? "ends" : "goes on", found.message];
}

test.each([
  ["as at the first start", [at("n1")], [at("n1")], []],
  ["left out", [{ ...at("n1"), peer: "127.0.0.1:0" }], [at("n1"), at("n2")], []],
  ["from before a node was added", [at("n1")], [at("n1"), at("n2")], []],
  ["from before a node was removed", [at("n1"), at("n2")], [at("n1"), at("n3")], ["n2"]],
])("--members %s is no contradiction", (_, flag, members, removed) => {
  expect(check(flag, members, removed)).toBeUndefined();
});

test("a single node with others in its list ends and says how they are added", () => {
  const [end, message] = check([at("n1"), at("n2"), at("n3")], [at("n1")]) ?? [];
  expect(end).toBe("ends");
  expect(message).toContain("--members names n2, n3, but the cluster in /data consists of n1");
  expect(message).toContain("--join");
  expect(message).toContain(`curl -X POST http://n1.internal/cluster/members`);
  expect(message).toContain('{"ID":"n2","Peer":"n2.internal:7000","API":"http://n2.internal"}');
});

test("a cluster goes on, and says what the flag does not do", () => {
  const members = [at("n1"), at("n2"), at("n3")];
  expect(check([...members, at("n4")], members)).toEqual(["goes on", expect.stringContaining("does not add nodes")]);
  const moved = check([at("n1"), at("n2", 7001), at("n3")], members);
  expect(moved).toEqual(["goes on", expect.stringContaining("n2 at n2.internal:7001 instead of n2.internal:7000")]);
});
