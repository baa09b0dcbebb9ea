import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { Instances } from "../../../cluster/disk/instances.ts";

let dir = "";
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "slct-instances-"));
});
afterEach(() => {
  rmSync(dir, { recursive: true });
});

it("remembers the first instance of each node", () => {
  const instances = new Instances(dir);
  expect(instances.meet("n2", "first-one")).toBe(true);
  expect(instances.meet("n2", "first-one")).toBe(true);
  expect(instances.meet("n2", "second-one")).toBe(false);
  const later = new Instances(dir);
  expect(later.get("n2")).toBe("first-one");
  expect(later.meet("n2", "second-one")).toBe(false);
  expect(later.entries()).toEqual([["n2", "first-one"]]);
});

it("forgets removed ids", () => {
  const instances = new Instances(dir);
  instances.meet("n2", "first-one");
  instances.meet("n3", "third-one");
  instances.forget(["n2", "n9"]);
  expect(new Instances(dir).entries()).toEqual([["n3", "third-one"]]);
});

it.each(["", "{", "[1]", '{"n2":1}', '{"n2":"a b"}'])("refuses a damaged file: %j", (text) => {
  writeFileSync(join(dir, "instances.json"), text);
  expect(() => new Instances(dir)).toThrow("damaged");
});

it("refuses a directory whose log has become shorter, also after a restart", async () => {
  const instances = new Instances(dir);
  instances.meet("n2", "first-one");
  expect(instances.follow("n2", { lastIndex: 90, flushedIndex: 70 }, 0)).toBe(true);
  // Only the entries up to `flushedIndex` were certainly on its disk. The others may be lost.
  expect(instances.follow("n2", { lastIndex: 70, flushedIndex: 60 }, 1)).toBe(true);
  await instances.close();
  const later = new Instances(dir);
  expect(later.follow("n2", { lastIndex: 69, flushedIndex: 69 }, 2)).toBe(false);
  expect(later.meet("n2", "first-one")).toBe(false);
  expect(new Instances(dir).get("n2")).toBe("set-back-at-69");
});

it("starts without the progress of the others if its file is damaged", async () => {
  writeFileSync(join(dir, "progress.json"), '{"n2":5,"n3":"x"');
  const instances = new Instances(dir);
  expect(instances.follow("n2", { lastIndex: 1, flushedIndex: 1 }, 0)).toBe(true);
  await instances.close();
});
