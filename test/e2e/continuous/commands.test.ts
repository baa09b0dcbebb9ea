/** The continuous backup as an operator meets it: the flags of a node, `status`, `check`, `backup verify`, `restore`. */
import { randomBytes } from "node:crypto";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parseLogName } from "../../../cluster/backup/names.ts";
import { readIdentity } from "../../../cluster/disk/identity.ts";
import { inspectArchive } from "../../../cluster/snapshots/restore.ts";
import type { ClusterOut } from "../../../protocol/http/responses.ts";
import { flipBit } from "../../cluster/backup/site.ts";
import { slct } from "../cli/command.ts";
import { ProcessCluster, waitFor } from "../harness.ts";

const root = mkdtempSync(join(tmpdir(), "slct-continuous-"));
const [folder, keyFile, temporary] = [join(root, "backup"), join(root, "key"), join(root, "tmp")];
const url = `file:${folder}`;
const withKey = ["--backup-key-file", keyFile];
const nodeFlags = (dir: string) => ["--data-dir", join(root, dir), "--id", "m1", "--cluster-id", "new"];
const members = ["--members", "m1=127.0.0.1:1=http://127.0.0.1:2,m2=127.0.0.1:3=http://127.0.0.1:4"];
let cluster: ProcessCluster;
/** The index and the time of the states `first` and `second`. */
let first: { index: number; at: string };
let second: typeof first;

const run = (...args: string[]) => slct(cluster.member("n1").api, args, undefined, { TMPDIR: temporary });

/** Creates a state, and waits until the backup has it. */
async function save(id: string) {
  const { headers } = await cluster.call(`/state/${id}`, { method: "PUT", body: { Selects: [] } });
  const index = Number(headers.get("slct-index"));
  await waitFor(
    "the upload",
    async () => ((await cluster.call<ClusterOut>("/cluster")).body.Backup?.Index ?? 0) >= index,
  );
  return {
    index,
    at: new Date((await cluster.call<{ CreatedAt: number }>(`/state/${id}`)).body.CreatedAt).toISOString(),
  };
}

beforeAll(async () => {
  mkdirSync(temporary);
  writeFileSync(keyFile, `${randomBytes(32).toString("base64")}\n`);
  cluster = await ProcessCluster.open(1, ["--backup-to", url, "--backup-interval-ms", "50", ...withKey]);
  await save("early");
  first = await save("first");
  second = await save("second");
  await save("third");
});
afterAll(async () => {
  await cluster.close();
  rmSync(root, { recursive: true });
});

test("status and the metrics show the backup", async () => {
  // The node writes entries of its own, so the backup is behind for a moment now and then.
  const { code, out } = await waitFor("a status without a lag", async () => {
    const status = await run("status");
    return !status.out.includes(" s behind") && status;
  });
  expect(out).toContain(`\nEncrypted backup to ${url}: up to date, at index `);
  expect(code).toBe(0);
  const { body } = await waitFor("metrics without a lag", async () => {
    const metrics = await cluster.call<string>("/metrics");
    return /^slct_backup_lag_seconds 0$/m.test(metrics.body) && metrics;
  });
  expect(body).toMatch(/^slct_backup_index [1-9]/m);
  expect(body).toContain('slct_alarm{kind="backup_behind"} 0');
});

test("verify restores as a test, with the hash of the cluster, and leaves nothing behind", async () => {
  const { code, out } = await run("backup", "verify", url, ...withKey, "-o", "json");
  const { StateHash } = (await cluster.call<ClusterOut>("/cluster")).body.Nodes[0] ?? {};
  expect([code, JSON.parse(out)]).toMatchObject([0, { ...StateHash, Damage: [] }]);
  expect(readdirSync(temporary)).toEqual([]);
});

test("restore stops at a time or an index, and writes a file or a data directory", async () => {
  const file = join(root, "at.slctarc");
  expect((await run("restore", "--from", url, "--at", first.at, "--to", file, ...withKey)).code).toBe(0);
  expect((await inspectArchive(file)).header.index).toBe(first.index);
  expect((await run("backup", "verify", file)).out).toContain(`at index ${first.index}`);

  const flags = ["--index", `${first.index}`, ...nodeFlags("m1"), ...members, ...withKey];
  const { code, err } = await run("restore", "--from", url, ...flags);
  expect(err).toContain(`Restore them with --index ${first.index}`);
  expect(err).toMatch(/can happen again[^]*idempotency keys[^]*docs\/backup\.md/);
  expect([code, readIdentity(join(root, "m1"))?.restored?.index]).toEqual([0, first.index + 1]);
});

test("a damaged object is named, and nothing is restored", async () => {
  const copy = join(root, "damaged");
  cpSync(folder, copy, { recursive: true });
  const names = readdirSync(copy, { recursive: true, encoding: "utf8" });
  // The node writes entries of its own, so an object may have more than the entry of one request.
  const hasSecond = (name: string) => {
    const range = parseLogName(name.slice(name.indexOf("log/")));
    return range !== undefined && range.first <= second.index && second.index <= range.last;
  };
  const path = join(copy, names.find(hasSecond) ?? "");
  flipBit(path);
  for (const command of [
    ["backup", "verify"],
    ["restore", ...nodeFlags("m2"), ...members, "--from"],
  ]) {
    const { code, err } = await run(...command, `file:${copy}`, ...withKey);
    expect(err).toContain(`file:${path} is damaged`);
    const advised = Date.parse(/To restore it: --at (\S+)/.exec(err)?.[1] ?? "");
    expect(advised).toBeGreaterThanOrEqual(Date.parse(first.at));
    expect(advised).toBeLessThan(Date.parse(second.at));
    expect(code).toBe(65);
  }
  expect([existsSync(join(root, "m2")), readdirSync(temporary)]).toEqual([false, []]);
});

test.for([
  [["backup", "verify", url], 65, "is encrypted: give its key file with --backup-key-file"],
  [["backup", "verify", url, "--backup-key-file", join(root, "none")], 64, "--backup-key-file: ENOENT"],
  [["backup", "verify", `${url}-typo`], 65, "has no backup with a complete snapshot"],
  [["backup", "verify", folder], 64, `If it is a continuous backup, write ${url}`],
  [["backup", "verify", join(root, "absent")], 66, "there is no file"],
  [["restore", "--from", join(root, "absent"), ...nodeFlags("m3"), ...members], 66, "there is no file"],
  [["backup", "s3://bucket/prefix"], 64, "start the nodes with --backup-to URL"],
  [["backup", url], 64, "start the nodes with --backup-to URL"],
  [["backup", join(root, "absent", "file")], 70, "absent does not exist"],
  [["restore", "--from", url], 64, "Add --to FILE, --settings FILE, or --embedded DIR"],
  [["restore", "--from", keyFile, "--at", "1h", "--check"], 64, "--at is for a continuous backup"],
  [["serve", ...nodeFlags("m3"), "--backup-to", "/srv/backup"], 78, "--backup-to: "],
  [["serve", ...nodeFlags("m3"), "--backup-to", url, "--backup-keep", "7"], 78, "such as 36h or 7d"],
] as const)("%j names its mistake", async ([args, code, text]) => {
  const ran = await run(...args);
  expect(ran.err).toContain(text);
  expect(ran.code).toBe(code);
});

test("check tries the store, and leaves no object", async () => {
  const flags = [...nodeFlags("m4"), "--callback-slots", "0", "--port", "0", "--backup-to"];
  expect((await run("check", ...flags, `file:${root}/probe`)).out).toMatch(
    /backup +ok +can write, list, read and delete/,
  );
  expect(readdirSync(join(root, "probe"))).toEqual([]);
  const refused = await run("check", ...flags, `file:${keyFile}`);
  expect([refused.code, refused.out]).toEqual([1, expect.stringMatching(/backup +failed/)]);
});
