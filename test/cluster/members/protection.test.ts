/** What becomes of the options that protect data when a node lacks them. */
import { expect, test } from "vitest";
import { absentStores, changedStores, withProtection, withStoredKeep } from "../../../cluster/members/protection.js";
import { parseConfig } from "../../../src/node/config.js";

const dayMs = 86_400_000;
const required = "--id n1 --cluster-id c --data-dir /data --callback-slots 0";
const configOf = (flags: string) => parseConfig({ argv: `${required} ${flags}`.trim().split(" "), env: {} });

test.for([
  ["", { retentionMs: 90 * dayMs }, { retentionMs: 90 * dayMs }],
  ["", { retentionMs: 1000 }, { retentionMs: 7 * dayMs }],
  ["", { requestMemoryMs: 9 * dayMs }, { requestMemoryMs: 9 * dayMs }],
  ["--retention-ms 1000", { retentionMs: 90 * dayMs }, { retentionMs: 1000 }],
  ["", { backupKeepMs: dayMs, restoredFrom: "a~0" }, { backupKeepMs: dayMs, restoredFrom: "a~0" }],
  ["--values-keep 1d --backup-to=", { valuesKeepMs: 1, backupTo: "file:/a" }, { valuesKeepMs: dayMs, backupTo: "" }],
  ["--values-to file:/data/large-values", { valuesTo: "file:/a" }, { valuesTo: "" }],
] as const)("a leader with %j changes %j to %j", ([flags, stored, wanted]) => {
  const { settings, protection } = configOf(flags).node;
  expect(withProtection(settings, protection, stored)).toMatchObject(wanted);
});

test.for([
  ["", 30, 30],
  ["", 1, 7],
  ["--backup-keep 2d", 30, 2],
] as const)("with %j, a backup that had %i days keeps %i", ([flags, storedDays, days]) => {
  const { node, backup = { keepMs: NaN } } = configOf(`--backup-to file:/backup ${flags}`);
  const store = { get: () => ({ settings: { backupKeepMs: storedDays * dayMs } }) };
  expect(withStoredKeep(backup, "backupKeepMs", { given: node.protection, store }).keepMs).toBe(days * dayMs);
});

test("a node names the stores that it lacks, unless it has switched them off", () => {
  const stored = { backupTo: "s3://backups/a", valuesTo: "s3://values/a" };
  expect(absentStores({ valuesTo: "" }, stored)).toEqual([expect.stringMatching(/--backup-to.*s3:\/\/backups\/a/)]);
});

test("a node warns if its large values are in another store than those of the cluster", () => {
  const stored = { valuesTo: "s3://values/a" };
  expect(changedStores({ valuesTo: "s3://values/b" }, stored)).toEqual([expect.stringMatching(/values\/b.*values\/a/)]);
  expect(changedStores(stored, stored)).toEqual([]);
});
