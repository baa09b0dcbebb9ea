/** An operator loses a cluster together with its store of large values, restores it, and removes what is left of it. */
import { createHash, randomBytes } from "node:crypto";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { unfinishedName } from "../../../cluster/disk/identity.ts";
import { scratchPrefix, thisProcess } from "../../../cluster/disk/scratch.ts";
import { openObjectStore } from "../../../cluster/object-store/open.ts";
import type { ClusterOut } from "../../../protocol/http/responses.ts";
import type { SweepOut, ValueKeyOut } from "../../../protocol/large-values.ts";
import { freePorts } from "../../../src/node/free-ports.ts";
import { spawnSlct, type Started } from "../cli/command.ts";
import { waitFor } from "../harness.ts";

const root = mkdtempSync(join(tmpdir(), "slct-values-"));
const at = (...names: string[]) => join(root, ...names);
const url = `file:${at("backup")}`;
const withKey = ["--backup-key-file", at("key")];
const content = randomBytes(300_000);
/** No process has this number. */
const deadProcess = thisProcess.replace(/\d+$/, "99999999");
let api: string;
let peer: string;
let node: Started;
let key: string;

const run = (...args: string[]) =>
  spawnSlct(api, args, undefined, { TMPDIR: at("tmp"), XDG_CONFIG_HOME: at("config") });
const namesOf = (id: string, dir = id) => [
  "--id",
  "n1",
  "--cluster-id",
  id,
  "--data-dir",
  at(dir),
  "--members",
  `n1=${peer}=${api}`,
];
const json = async <T>(path: string, init?: RequestInit) => (await (await fetch(api + path, init)).json()) as T;
const filesIn = (dir: string) =>
  readdirSync(dir, { recursive: true, withFileTypes: true })
    .filter((one) => one.isFile())
    .map((one) => join(one.parentPath, one.name));

async function serve(id: string, ...flags: string[]): Promise<void> {
  const values = flags.includes("--values-to") ? [] : ["--values-to", `file:${at("values")}`];
  const backup = flags.includes("--backup-to") ? [] : ["--backup-to", url];
  const stores = [...backup, "--backup-interval-ms", "50", ...values];
  node = run("serve", ...namesOf(id), "--port", new URL(api).port, "--callback-slots", "0", ...stores, ...flags);
  await waitFor("the node", () =>
    fetch(`${api}/readyz`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
}

async function kill(): Promise<void> {
  node.child.kill("SIGKILL");
  await node;
}

function upload(): Promise<Response> {
  return fetch(`${api}/value/${createHash("sha256").update(content).digest("hex")}`, { method: "PUT", body: content });
}

/** Writes a state, and waits until the backup has it. */
async function save(id: string, Data: unknown): Promise<void> {
  const headers = { "content-type": "application/json" };
  const put = await fetch(`${api}/state/${id}`, {
    method: "PUT",
    headers,
    body: JSON.stringify({ Data, Selects: [] }),
  });
  const index = Number(put.headers.get("slct-index"));
  await waitFor("the upload", async () => ((await json<ClusterOut>("/cluster")).Backup?.Index ?? 0) >= index);
}

beforeAll(async () => {
  const [apiPort, peerPort] = await freePorts(2, new Set());
  api = `http://127.0.0.1:${apiPort}`;
  peer = `127.0.0.1:${peerPort}`;
  mkdirSync(at("tmp"));
  writeFileSync(at("key"), randomBytes(32).toString("hex"));
  // The first snapshot does not name the store of the values.
  await serve("old", ...withKey, "--backup-keep", "30d", "--values-to", "");
  await save("first", null);
  await run("backup", at("earlier"));
  await kill();
  await serve("old", ...withKey);
  key = ((await (await upload()).json()) as ValueKeyOut).Key;
  await save("order", { $slct: key, bytes: content.length });
});
afterAll(async () => {
  await kill();
  rmSync(root, { recursive: true });
});

test("the backup of an idle cluster is not removed", async () => {
  const { code, err } = await run("backup", "remove", url, "--from-cluster", "old", "--force", ...withKey);
  expect([code, err]).toEqual([65, expect.stringContaining("cluster old still runs")]);
});

test("a backup without its values fails, and the earlier file stays", async () => {
  expect(await run("backup", at("hourly"))).toMatchObject({ code: 0 });
  const good = readFileSync(at("hourly"));
  const outcomeOf = async (...args: string[]) => {
    const { code, err } = await run(...args);
    return [code, err.includes("was not replaced"), readFileSync(at("hourly")).equals(good)];
  };
  const file = filesIn(at("values")).find((one) => one.endsWith(key)) ?? "";
  renameSync(file, at("value"));
  expect(await outcomeOf("backup", at("hourly"))).toEqual([65, true, true]);
  const allowed = await run("backup", at("lacking"), "--allow-missing-values");
  expect([allowed.code, allowed.err]).toEqual([0, expect.stringContaining(`order: ${key} is missing`)]);
  const restore = ["restore", "--from", at("lacking"), ...namesOf("lacks")];
  expect(await run(...restore)).toMatchObject({ code: 65 });
  expect(readdirSync(at("lacks"))).toEqual([]);
  expect(await run(...restore, "--allow-missing-values")).toMatchObject({ code: 0 });
  renameSync(at("value"), file);
  // The file is not whole, although the store has the value again.
  expect(await run("backup", "verify", at("lacking"))).toMatchObject({ code: 65 });
  expect(await run("backup", "verify", at("lacking"), "--values-to", `file:${at("values")}`)).toMatchObject({
    code: 0,
  });
  renameSync(at("values"), at("unmounted"));
  expect(await outcomeOf("backup", at("hourly"), "--allow-missing-values")).toEqual([74, true, true]);
  renameSync(at("unmounted"), at("values"));
});

test("an export stops before a value that it cannot read, and fails if it has lost one", async () => {
  const headers = { "content-type": "application/json" };
  const end = async (id: string, $slct: string) => {
    const body = JSON.stringify({ Input: { $slct, bytes: content.length } });
    await fetch(`${api}/run/scan%2F${id}`, { method: "PUT", headers, body });
    expect(await run("run", "terminate", `scan/${id}`)).toMatchObject({ code: 0 });
  };
  const exportRuns = () => run("run", "export", "--to", at("archive"), "--until", "now");
  await end("1", key);
  renameSync(at("values"), at("unmounted"));
  const stopped = await exportRuns();
  expect([stopped.code, existsSync(at("archive/runs"))]).toEqual([75, false]);
  renameSync(at("unmounted"), at("values"));
  expect(await exportRuns()).toMatchObject({ code: 0 });
  expect(readFileSync(at("archive/values", key)).equals(content)).toBe(true);
  await end("lost", key.replace(/[0-9a-f]{64}$/, "0".repeat(64)));
  const lossy = await exportRuns();
  expect([lossy.code, lossy.err]).toEqual([65, expect.stringContaining("lacks a large value of scan/lost")]);
  expect(await exportRuns()).toMatchObject({ code: 0 });
  expect(await run("state", "rm", "scan/1", "scan/lost")).toMatchObject({ code: 0, err: "" });
  await save("exported", null);
});

test("a file has the values, and a copy in the backup is encrypted", async () => {
  expect(await run("backup", at("whole"))).toMatchObject({ code: 0, err: "" });
  expect(await run("backup", at("bare"), "--without-values")).toMatchObject({ code: 0, err: "" });
  await kill();
  rmSync(at("old"), { recursive: true });
  renameSync(at("values"), at("lost values"));
  expect(await run("backup", "verify", at("whole"))).toMatchObject({ code: 0, err: "" });
  const bare = await run("backup", "verify", at("bare"));
  expect([bare.code, bare.err]).toEqual([65, expect.stringContaining(`order: ${key} is missing`)]);
  expect(filesIn(at("backup")).filter((file) => readFileSync(file).includes(content.subarray(0, 32)))).toEqual([]);
});

test("verify names a damaged value, and removes what a killed command has left", async () => {
  cpSync(at("backup"), at("spoiled"), { recursive: true });
  for (const file of filesIn(at("spoiled/old/copies"))) writeFileSync(file, "");
  mkdirSync(at("tmp", `${scratchPrefix}${deadProcess}-abcdef`));
  const { code, out } = await run("backup", "verify", `file:${at("spoiled")}`, ...withKey, "-o", "json");
  const MissingValues = [{ Key: key, NeededBy: ["order"], Problem: "damaged" }];
  expect([code, JSON.parse(out), readdirSync(at("tmp"))]).toMatchObject([65, { MissingValues }, []]);
});

test("a restore replaces a killed one, and the new cluster has the value, the times and the need for a key", async () => {
  mkdirSync(at("new/store"), { recursive: true });
  writeFileSync(at("new", unfinishedName), deadProcess);
  const { code, err } = await run("restore", "--from", url, ...withKey, ...namesOf("new"));
  expect([code, err]).toEqual([0, expect.stringMatching(/--backup-to[^]*--backup-key-file[^]*--values-to/)]);
  renameSync(at("key"), at("key away"));
  await serve("new");
  await waitFor("the alarm", () => node.printed.err.includes("the backup of this data is encrypted"));
  renameSync(at("key away"), at("key"));
  await save("later", null);
  expect(await json<SweepOut>("/value/sweep", { method: "POST" })).toMatchObject({
    Needed: { Count: 1 },
    KeepMs: 31 * 86_400_000,
  });
  expect(content.equals(Buffer.from(await (await fetch(`${api}/value/${key}`)).arrayBuffer()))).toBe(true);
  // The kill can come right after the value is deleted, and leave its empty folders.
  const restored = openObjectStore(`file:${at("new/large-values")}`, {});
  await waitFor("the takeover", async () => (await restored.list("")[Symbol.asyncIterator]().next()).done === true);
});

test("a restore refuses the ID of another cluster that has a backup, and warns about the same one", async () => {
  writeFileSync(at("slct.env"), `SLCT_BACKUP_TO=${url}\n`);
  const target = (dir: string) => [...namesOf("new", dir), "--settings", at("slct.env")];
  const other = await run("restore", "--from", at("earlier"), ...target("other"));
  expect([other.code, other.err]).toEqual([78, expect.stringContaining("is the backup of another cluster")]);
  const same = await run("restore", "--from", url, "--from-cluster", "old", ...withKey, ...target("same"));
  expect([same.code, same.err]).toEqual([0, expect.stringContaining("has run before")]);
});

test("a backup from which no other one was restored is not removed", async () => {
  await kill();
  const { code, err } = await run("backup", "remove", url, "--from-cluster", "new", ...withKey);
  expect([code, err]).toEqual([
    65,
    expect.stringContaining("no other backup at this URL was restored from cluster new"),
  ]);
});

test("a removal asks for the key of a backup that it cannot read", async () => {
  const { code, err } = await run("backup", "remove", url, "--from-cluster", "old");
  expect([code, err.includes("--backup-key-file"), err.includes("--force")]).toEqual([65, true, false]);
});

test("the backup of the dead cluster is removed, and the new one is whole without it", async () => {
  renameSync(at("lost values/old"), at("values/old"));
  const { code: removed, out: said, err } = await run("backup", "remove", url, "--from-cluster", "old", ...withKey);
  expect([removed, said, err]).toEqual([0, expect.stringContaining("and 1 large value."), ""]);
  expect(existsSync(at("backup/old"))).toBe(false);
  const { code, out } = await run("backup", "verify", url, ...withKey);
  expect([code, out]).toEqual([0, expect.stringMatching(/works\..* It has 1 large value\./)]);
});

test("unmounted folders are refused at a start, and used again when they are back", async () => {
  await kill();
  for (const name of ["backup", "values"]) {
    renameSync(at(name), at(`${name} away`));
    mkdirSync(at(name));
  }
  await serve("new", ...withKey);
  await waitFor("the alarm", () => /"alarm".*Is its disk unmounted/.test(node.printed.err));
  expect((await upload()).status).toBe(503);
  // A rename replaces only an empty folder.
  for (const name of ["backup", "values"]) renameSync(at(`${name} away`), at(name));
  expect((await upload()).status).toBe(201);
  await save("mounted", null);
});

test("a forced removal keeps the values of a stopped cluster, unless it names their store", async () => {
  await kill();
  const removal = ["backup", "remove", url, "--from-cluster", "new", "--force", ...withKey];
  const hasValue = () => filesIn(at("values")).some((file) => file.endsWith(key));
  const { code, err } = await run(...removal);
  expect([code, err, hasValue()]).toEqual([0, expect.stringContaining("may only be stopped"), true]);
  expect(await run(...removal, "--values-to", `file:${at("values")}`)).toMatchObject({ code: 0, err: "" });
  expect(hasValue()).toBe(false);
});

test("values at the URL of an encrypted backup are encrypted, and outlive its key and two restores", async () => {
  await kill();
  const shared = `file:${at("shared")}`;
  const open = (id: string, ...flags: string[]) => serve(id, "--backup-to", shared, "--values-to", shared, ...flags);
  const plainFiles = () => filesIn(at("shared")).filter((file) => readFileSync(file).includes(content.subarray(0, 32)));
  const keep = async (id: string) => {
    const { Key } = (await (await upload()).json()) as ValueKeyOut;
    await save(id, { $slct: Key, bytes: content.length });
    return Key;
  };
  await open("a");
  const earlier = await keep("earlier");
  await kill();
  await open("a", ...withKey);
  const later = await keep("later");
  expect(plainFiles()).toEqual([expect.stringContaining(earlier)]);

  writeFileSync(at("new key"), randomBytes(32).toString("hex"));
  const withNewKey = ["--backup-key-file", at("new key")];
  for (const [from, to, keys] of [
    ["a", "b", withKey],
    ["b", "c", withNewKey],
  ] as const) {
    await kill();
    const restored = await run("restore", "--from", shared, "--from-cluster", from, ...keys, ...namesOf(to));
    expect(restored.code, restored.err).toBe(0);
    await open(to, ...withNewKey);
    await waitFor("the takeover", () => filesIn(at(to, "large-values")).length === 0);
    await save(to, null);
    for (const one of [earlier, later])
      expect(content.equals(Buffer.from(await (await fetch(`${api}/value/${one}`)).arrayBuffer()))).toBe(true);
  }
  expect(plainFiles()).toEqual([expect.stringContaining(join("a", "values"))]);
});
