import { existsSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { findIdentity, openIdentity } from "../../../cluster/disk/identity.ts";

const members = [{ id: "n1", peer: "h:1", api: "http://h" }];
const open = (clusterId = "c", nodeId = "n1") => openIdentity(dir, clusterId, nodeId, members);

const halfMember = JSON.stringify({
  clusterId: "c",
  nodeId: "n1",
  instance: "0123456789",
  epoch: 1,
  members: [{ id: "n1" }],
});

let root = "";
let dir = "";
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "slct-identity-"));
  dir = join(root, "data");
});
afterEach(() => {
  rmSync(root, { recursive: true });
});

it("reads the stored identity of a restored node", () => {
  const stored = { clusterId: "c", nodeId: "n1", instance: "i", epoch: 1, members };
  writeFileSync(
    join(root, "identity.json"),
    JSON.stringify({ ...stored, restored: { backup: "b", index: 7 }, seed: "s" }),
  );
  const { restored, seed, epoch } = openIdentity(root, "c", "n1", members);
  expect([restored?.backup, restored?.index, seed, epoch]).toEqual(["b", 7, "s", 2]);
});

it("counts the starts of a node", () => {
  expect(findIdentity(dir, "c", "n1")).toBeUndefined();
  expect(existsSync(dir)).toBe(false);
  const first = open();
  expect(first).toEqual({ clusterId: "c", nodeId: "n1", instance: first.instance, epoch: 1, members });
  expect(open()).toEqual({ ...first, epoch: 2 });
  expect(findIdentity(dir, "c", "n1")?.epoch).toBe(2);
  expect(statSync(dir).mode & 0o777).toBe(0o700);
});

it.each([
  ["node", "c", "n2"],
  ["cluster", "d", "n1"],
])("I18 refuses the directory of another %s and leaves it alone", (_, clusterId, nodeId) => {
  open();
  expect(() => open(clusterId, nodeId)).toThrow("belongs to node n1 of cluster c");
  expect(findIdentity(dir, "c", "n1")?.epoch).toBe(1);
});

it("I18 keeps its founding members", () => {
  openIdentity(dir, "c", "n1", []);
  expect(open().members).toEqual([]);
});

it("gives another directory of the same node another instance", () => {
  const { instance } = open();
  dir = join(root, "other");
  expect(open().instance).not.toBe(instance);
});

it.each(["", "{", "null", "{}", '{"clusterId":"c","nodeId":"n1","epoch":1}', halfMember])(
  "refuses a damaged file: %j",
  (text) => {
    open();
    writeFileSync(join(dir, "identity.json"), text);
    expect(() => open()).toThrow("damaged");
  },
);

it("ignores an unfinished write", () => {
  open();
  writeFileSync(join(dir, "identity.json.tmp"), "{");
  expect(open().epoch).toBe(2);
});
