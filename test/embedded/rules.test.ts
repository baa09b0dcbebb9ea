/** The rules of `slct/embedded` that need no process: options, folders, and who keeps a node running. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { openIdentity } from "../../cluster/disk/identity.ts";
import { claimOf } from "../../src/embedded/claim.ts";
import { embed } from "../../src/embedded/embed.ts";
import { readEndpoint } from "../../src/embedded/endpoint-file.ts";
import { fingerprintOf, type Recipe } from "../../src/embedded/fingerprint.ts";
import { isEmbedded, problemOf } from "../../src/embedded/folder.ts";
import { lastLine } from "../../src/embedded/log-file.ts";
import { newEmbeddedNode } from "../../src/embedded/new-node.ts";
import { environmentOf, settingsOf, type Settings } from "../../src/embedded/settings.ts";
import { isWanted } from "../../src/embedded/users.ts";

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
});

describe("a running node", () => {
  const bucket = { SLCT_BACKUP_TO: "s3://bucket" };
  const keys = { AWS_ACCESS_KEY_ID: "server" };

  /** A node that reads a file of each kind. */
  function stage() {
    const dir = folderWith({ main: "code", other: "code", backup: "1", secrets: "1", ca: "1", profiles: "1" });
    const [backup, secrets] = [join(dir, "backup"), join(dir, "secrets")];
    const guards = { ...bucket, SLCT_BACKUP_KEY_FILE: backup };
    const recipe: Recipe = {
      installation: { release: "1.0.0", main: join(dir, "main") },
      settings: { ...guards, SLCT_CALLBACK_SECRETS_FILE: secrets },
      env: { NODE_EXTRA_CA_CERTS: join(dir, "ca"), AWS_SHARED_CREDENTIALS_FILE: join(dir, "profiles") },
    };
    const node = { settings: recipe.settings, salt: "salt", fingerprint: fingerprintOf(recipe, "salt") };
    const roleOf = (named: Settings | undefined, own: Partial<Recipe> = {}, taken?: Settings) => {
      const claim = claimOf({ dir, ...recipe, settings: { ...guards, ...named }, named, taken, ...own }, node);
      if (claim === undefined) return "guest";
      return claim === node.fingerprint ? "owner" : "other";
    };
    return { dir, recipe, node, roleOf };
  }

  test.each(["main", "backup", "secrets", "ca", "profiles"])("is stale when its file %s changes", (name) => {
    const { dir, recipe, roleOf } = stage();
    expect(roleOf(recipe.settings)).toBe("owner");
    writeFileSync(join(dir, name), "2");
    expect(roleOf(recipe.settings)).toBe("other");
    expect(roleOf({})).toBe(["ca", "profiles"].includes(name) ? "guest" : "other");
    expect(roleOf(undefined)).toBe("guest");
  });

  test("is taken or not, by the options, the credentials and the installation of a program", () => {
    const { dir, recipe, roleOf } = stage();
    const { settings, installation, env } = recipe;
    const withoutBucket = { SLCT_CALLBACK_SECRETS_FILE: join(dir, "secrets") };
    expect({
      otherVariables: roleOf(settings, { env: { ...env, LANG: "C" } }),
      otherCredentials: roleOf(settings, { env: keys }),
      otherCredentialsWithoutBucket: roleOf(withoutBucket, { env: keys }),
      otherOptions: roleOf({ ...settings, SLCT_PORT: "1" }),
      otherRelease: roleOf(settings, { installation: { ...installation, release: "1.0.1" } }),
      otherFolder: roleOf(settings, { installation: { ...installation, main: join(dir, "other") } }),
      noOptions: roleOf({}, { env: keys }),
      noOptionsAfterAnotherNode: roleOf({}, {}, {}),
    }).toEqual({
      otherVariables: "owner",
      otherCredentials: "other",
      otherCredentialsWithoutBucket: "guest",
      otherOptions: "other",
      otherRelease: "other",
      otherFolder: "other",
      noOptions: "guest",
      noOptionsAfterAnotherNode: "other",
    });
  });

  test("has a fingerprint that needs its salt, and in which credentials count only with a bucket", () => {
    const { recipe, node } = stage();
    for (const part of fingerprintOf(recipe, "guess").split(".")) expect(node.fingerprint).not.toContain(part);
    const plain = { ...recipe, settings: {} };
    expect(fingerprintOf({ ...plain, env: keys }, "salt")).toBe(fingerprintOf(plain, "salt"));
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
  [
    "old\n  throw x;\n\nError [ERR_X]: no package\n    at f (a.js:1:1)\n\nNode.js v26.0.0\n",
    "Error [ERR_X]: no package",
  ],
])("the last new line of the log %j is %j", (log, line) => {
  expect(lastLine(join(folderWith({ log }), "log"), "old\n".length)).toBe(line);
});

test.each([
  ["--inspect --import tsx", undefined],
  ["--require /app/.pnp.cjs --import tsx", "--require /app/.pnp.cjs"],
  [
    '--inspect --require "/a b/.pnp.cjs" --experimental-loader file:///a%20b/.pnp.loader.mjs',
    '--require "/a b/.pnp.cjs" --experimental-loader file:///a%20b/.pnp.loader.mjs',
  ],
])("of the NODE_OPTIONS %j, a node gets %j", (NODE_OPTIONS, kept) => {
  expect(environmentOf({}, { NODE_OPTIONS })["NODE_OPTIONS"]).toBe(kept);
});
