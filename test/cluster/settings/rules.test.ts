/** When the flags of a node count, and how they differ from the settings of its cluster. */
import { expect, test } from "vitest";
import { claimsOf, differencesOf, withFormer } from "../../../cluster/settings/rules.ts";
import type { Settings } from "../../../select/types.ts";
import { parseConfig } from "../../../src/node/config/config.ts";
import { settings as engineSettings, TestEngine } from "../../select/engine-fixture.ts";

const dayMs = 86_400_000;
const required = "--id n1 --cluster-id c --data-dir /data --callback-slots 0";
const restored = { isRestored: false, earlierValuesTo: [] };

function nodeOf(flags: string) {
  const { node } = parseConfig({ argv: `${required} ${flags}`.trim().split(" "), env: {} });
  return { settings: node.settings, given: node.given ?? {} };
}

const clusterOf = (own: Partial<Settings>): Settings => ({ ...nodeOf("").settings, ...own });

test.for<["member" | "founder" | "program", string, Partial<Settings>, Partial<Settings>]>([
  ["member", "--retention-ms 1000 --attempts-max 1 --backup-keep 30d", {}, {}],
  ["member", "", { retentionMs: 1000, backupTo: "file:/a", valuesTo: "file:/a" }, {}],
  ["member", "--backup-to= --values-to file:/b", { backupTo: "file:/a", valuesTo: "file:/a" }, {}],
  ["member", "--backup-to file:/b", {}, { backupTo: "file:/b" }],
  ["member", "--backup-to file:/b", { backupTo: "", former: { backupTo: ["file:/a"] } }, {}],
  ["founder", "--retention-ms 1000", {}, {}],
  ["founder", "", { retentionMs: 1000, attemptsMax: 1 }, { retentionMs: 7 * dayMs }],
  ["founder", "", { retentionMs: 1000, former: { retentionMs: [dayMs] } }, {}],
  ["member", "--retention-ms 1000", { isRestored: true, backupTo: "file:/a" }, restored],
  [
    "member",
    "--backup-to= --values-to file:/b",
    { isRestored: true, backupTo: "file:/a", valuesTo: "file:/a" },
    { ...restored, backupTo: "", valuesTo: "file:/b" },
  ],
  [
    "member",
    "--backup-to file:/a",
    { isRestored: true, backupTo: "file:/b", former: { backupTo: ["file:/a"] } },
    restored,
  ],
  ["program", "--retention-ms 1000 --backup-to=", { backupTo: "file:/a" }, { retentionMs: 1000, backupTo: "" }],
  ["program", "", { retentionMs: 90 * dayMs, backupTo: "file:/a" }, {}],
  ["program", "", { retentionMs: 1000, attemptsMax: 1 }, { retentionMs: 7 * dayMs, attemptsMax: 10 }],
  ["program", "", { attemptsMax: 1, former: { attemptsMax: [10] } }, {}],
  [
    "program",
    "--values-to file:/data/large-values",
    { valuesTo: "file:/a" },
    { valuesTo: "", earlierValuesTo: ["file:/a"] },
  ],
  [
    "program",
    "--values-to file:/a",
    { valuesTo: "file:/b", earlierValuesTo: ["file:/a"] },
    { valuesTo: "file:/a", earlierValuesTo: ["file:/b"] },
  ],
])("a %s with %j, in a cluster with %j, changes %j", ([kind, flags, stored, changes]) => {
  const node = { ...nodeOf(flags), isFounder: kind === "founder", isEmbedded: kind === "program" };
  expect(claimsOf(node, clusterOf(stored))).toEqual(changes);
});

test.for<[string, Partial<Settings>, string[], string[]]>([
  ["", { retentionMs: 1000, backupTo: "s3://a/b" }, [], []],
  ["--backup-to s3://a/b/ --values-to=", { backupTo: "s3://a/b" }, [], []],
  ["--retention-ms 2000", {}, ["its --retention-ms is 2s, but the cluster has retention 7d"], []],
  ["--backup-to=", { backupTo: "s3://a/b" }, ["its --backup-to is off, but the cluster has backup-to s3://a/b"], []],
  [
    "--attempts-max 3",
    { former: { attemptsMax: [3] } },
    [],
    ["its --attempts-max is 3, but the cluster has attempts-max 10"],
  ],
])("the flags %j in a cluster with %j", ([flags, stored, foreign, outdated]) => {
  expect(differencesOf(nodeOf(flags).given, clusterOf(stored))).toEqual({ foreign, outdated });
});

test("the settings keep the first value that an admin has replaced, and the last ones", () => {
  let settings = clusterOf({});
  for (const attemptsMax of [1, 2, 3, 4, 5, 6]) settings = { ...settings, ...withFormer(settings, { attemptsMax }) };
  expect(settings.former).toEqual({ attemptsMax: [10, 3, 4, 5] });
});

test("the engine refuses a change that was decided before another one", () => {
  const engine = new TestEngine();
  const change = (revision: number) =>
    engine.run({ kind: "configure", seed: new Uint8Array(16), settings: { ...engineSettings, revision } }).outcome.ok;
  expect([1, 1, 2].map(change)).toEqual([true, false, true]);
});
