/**
 * The table of features: what the API refuses at the first cluster version, and the list in docs/internals/features.md.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import {
  features,
  firstVersion,
  newestVersion,
  type FeatureRow,
  type RefusedFeature,
} from "../protocol/frozen/features.js";
import type { Meta } from "../select/types.js";
import { keys } from "../select/keys.js";
import { TokenFixture } from "./api/token-fixture.js";

const rows = Object.entries<FeatureRow>(features);

test("each cluster version after the first adds a feature, and no feature is newer than the program", () => {
  const versions = Array.from({ length: newestVersion - firstVersion }, (_, n) => firstVersion + 1 + n);
  expect(new Set(rows.map(([, { since }]) => since))).toEqual(new Set(versions));
});

describe("the API", () => {
  const api = new TokenFixture({ version: firstVersion });
  const Callback = { Type: 1, URI: "http://127.0.0.1:1/" };
  const requests = {
    journal: ["ops", "PUT /state/a", { Journal: { Keep: 0, Add: [1] } }],
    labels: ["ops", "PUT /state/a", { Spawn: [{ ID: "b", Priority: 1 }] }],
    callbackCorrection: ["ops", "POST /state/resume", { Callback }],
    callbackTokens: ["writer", "PUT /state/a", { Callback }],
    atomicChanges: ["ops", "PUT /state/a", { IfEnded: "replace" }],
    takes: ["ops", "PUT /state/a", { Limit: { Count: 1 } }],
    endTraits: ["ops", "PUT /state/a", { Spawn: [{ ID: "b", AtEnd: ["c"] }] }],
    references: ["ops", "POST /select", { Cases: [{ Op: 1, Chan: "a/1/result", OfRun: 0 }] }],
    timely: ["ops", "PUT /state/a", { Spawn: [{ ID: "b", Selects: [{ ID: "s", Choice: "timely" }] }] }],
    endedRests: ["ops", "PUT /state/a", { Rest: [{ Limit: "b", For: null }] }],
    lateSpends: ["ops", "PUT /state/a", { SpendAfter: "1s" }],
    timedCloses: ["ops", "POST /channel/a/close", { KeepFor: "1d" }],
  } satisfies Record<RefusedFeature, [token: string, request: string, body: object]>;

  test.each(Object.keys(requests) as RefusedFeature[])("refuses %s until the cluster has it", async (feature) => {
    api.use({ writer: "write a" });
    const [token, request, body] = requests[feature];
    const start = `${features[feature].refusal} when all nodes run the same release`;
    const detail = expect.stringContaining(start) as unknown;
    expect(await api.ask(token, request, body)).toMatchObject({ status: 409, body: { code: "not_ready", detail } });

    // The version has risen, and this node learns it with its next fresh read.
    const { node } = api.server;
    const { seed, settings } = node.view.get(keys.meta) as Meta;
    node.fresh = async () => {
      await node.submit({ kind: "configure", seed, settings: { ...settings, version: features[feature].since } });
    };
    expect((await api.ask(token, request, body)).status).toBeLessThan(300);
  });
});

test("the list in docs/internals/features.md is up to date (REWRITE=1 rewrites it)", () => {
  const head = "| feature | since | in an earlier cluster version |\n";
  const lines = rows.map(([name, row]) => `| \`${name}\` | ${row.since} | ${difference(row)} |\n`);
  const file = join(import.meta.dirname, "..", "docs/internals/features.md");
  const page = readFileSync(file, "utf8");
  const current = page.replace(/^\| feature \|.*\n(\|.*\n)*/m, () => `${head}|---|---|---|\n${lines.join("")}`);
  if (process.env["REWRITE"] === "1") writeFileSync(file, current);
  expect(page).toContain(head);
  expect(readFileSync(file, "utf8")).toBe(current);
});

function difference(row: FeatureRow): string {
  if (row.before === "off") return row.without;
  const fields = row.fields.map((field) => `\`${field}\``).join(", ");
  return `${row.before === "refuse" ? "Refused" : "Ignored"}: ${fields}. ${row.without ?? ""}`.trim();
}
