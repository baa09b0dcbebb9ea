/** The rules of `slct/embedded` that need no process: options, folders, and who keeps a node running. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { openIdentity } from "../../cluster/disk/identity.js";
import { embed } from "../../src/embedded/embed.js";
import { readEndpoint } from "../../src/embedded/endpoint-file.js";
import { isEmbedded, problemOf } from "../../src/embedded/folder.js";
import { lastLine } from "../../src/embedded/log-file.js";
import { newEmbeddedNode } from "../../src/embedded/new-node.js";
import { fingerprintOf, settingsOf } from "../../src/embedded/settings.js";
import { isWanted } from "../../src/embedded/users.js";

function folderWith(files: Readonly<Record<string, string>> = {}): string {
  const dir = mkdtempSync(join(tmpdir(), "slct-folder-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text);
  return dir;
}

describe("options", () => {
  test("become variables", () => {
    const given = { waitsMax: 5, allowHost: ["a", "b"], callbackSecretsFile: "LICENSE", port: 0, logLevel: undefined };
    expect(settingsOf(given)).toEqual({
      SLCT_WAITS_MAX: "5",
      SLCT_ALLOW_HOST: "a,b",
      SLCT_CALLBACK_SECRETS_FILE: resolve("LICENSE"),
    });
  });

  test("take a duration with a unit, or in milliseconds", () => {
    expect([settingsOf({ backupKeep: "7d" }), settingsOf({ backupKeep: 5000 })]).toEqual([
      { SLCT_BACKUP_KEEP: "7d" },
      { SLCT_BACKUP_KEEP: "5000ms" },
    ]);
  });

  test.each([
    [{ retentionMS: 1 }, "retentionMS is not an option of a node. Use retentionMs"],
    [{ codec: {} }, "codec is not an option of a node. Options of the client belong into `client`"],
    [{ host: "0.0.0.0" }, "an embedded node has no option host"],
    [{ port: 70_000, waitsMax: null }, "port must be a whole number in 0–65535; waitsMax must be a string"],
    [{ callbackSecrets: "hunter2" }, /callbackSecrets must be a list of keys(?!.*hunter2)/],
  ])("%j is refused", (given, problem) => {
    expect(() => settingsOf(given)).toThrow(problem);
  });

  test("have a fingerprint, in which credentials count only with a bucket", () => {
    const [plain, bucket] = [{ A: "1", B: "2" }, { A: "s3://bucket" }];
    const base = fingerprintOf("1.0.0", plain, {});
    expect(fingerprintOf("1.0.0", { B: "2", A: "1" }, { AWS_REGION: "x", HOME: "/" })).toBe(base);
    expect(fingerprintOf("1.0.1", plain, {})).not.toBe(base);
    expect(fingerprintOf("1.0.0", { A: "1" }, {})).not.toBe(base);
    expect(fingerprintOf("1.0.0", bucket, { AWS_REGION: "x" })).not.toBe(fingerprintOf("1.0.0", bucket, {}));
  });
});

describe("a folder", () => {
  test.each([
    [{ "cluster.json": "{}" }, /has the local cluster of npm start or slct dev.*another dir/],
    [{ "package.json": "{}" }, /has other files, such as package.json/],
    [{ "identity.json": "{" }, /identity.json is damaged/],
    [{ "endpoint.json": `{"format":2,"release":"9.0.0"}` }, /has the format of slct 9.0.0/],
  ])("with %j is refused, and stays as it is", async (files, problem) => {
    const dir = folderWith(files);
    await expect(embed({ dir })).rejects.toThrow(problem);
    expect(readdirSync(dir)).toEqual(Object.keys(files));
  });

  test("of an ordinary node is refused", async () => {
    const dir = folderWith();
    openIdentity(dir, "prod", "n1", newEmbeddedNode(dir).members);
    await expect(embed({ dir })).rejects.toThrow(/data directory of node n1 of cluster prod.*createClient/);
    expect([readdirSync(dir), isEmbedded(dir)]).toEqual([["identity.json"], false]);
  });

  test("that is a file is refused", async () => {
    await expect(embed({ dir: join(folderWith({ file: "" }), "file") })).rejects.toMatchObject({ code: "bad_request" });
  });

  test("may be a new volume", () => {
    const dir = folderWith({ ".gitkeep": "" });
    mkdirSync(join(dir, "lost+found"));
    expect([problemOf(dir), isEmbedded(dir), readEndpoint(dir)]).toEqual([undefined, false, undefined]);
  });
});

test.each([
  [[], false],
  [["owner", "other"], true],
  [["other"], false],
  [["guest"], true],
  [["guest", "other"], false],
] as const)("a node with the users %j is wanted: %s", (roles, wanted) => {
  expect(isWanted(roles)).toBe(wanted);
});

test.each([
  ["old\n", undefined],
  ["old\nthe configuration is wrong:\n  --port is missing\n", "--port is missing"],
  [`old\n{"msg":"fatal: the node stops","err":{"message":"no space left"}}\n`, "no space left"],
  [`old\n{"msg":"a file is missing"}\n`, "a file is missing"],
])("the last new line of the log %j is %j", (log, line) => {
  expect(lastLine(join(folderWith({ log }), "log"), "old\n".length)).toBe(line);
});
