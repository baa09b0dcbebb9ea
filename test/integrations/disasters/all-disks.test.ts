/**
 * The disaster of docs/backup.md, by its commands alone. Three nodes lose all disks, including that of the large values. The
 * cluster is restored to the moment before a wrong signal, while its TypeScript and Python workers keep running.
 */
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { appendFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, onTestFailed, onTestFinished, test } from "vitest";
import { createClient, encrypted, typed, worker, workflow } from "../../../sdk/sdk.ts";
import { Site } from "../../e2e/disasters/site.ts";
import { waitFor } from "../../e2e/harness.ts";
import { needs } from "../../needs.ts";

type Payment = [run: string, amount: number, key: string];

const nodes = [1, 2, 3];
const types = ["typescript", "python"];
const scanOf = (id: string) => `scan of ${id} `.repeat(20_000);
const logger = { debug() {}, info() {}, warn() {}, error() {} };

/** Starts two workers in TypeScript and one in Python. */
function startWorkers(endpoints: string[], token: string, key: Buffer): Payment[] {
  const payments: Payment[] = [];
  const signals = { amount: typed<number>(), approve: typed<boolean>() };
  const payout = workflow("typescript", { version: 1, signals }, async (p, scan: string) => {
    const text = await p.step("read", () => scan.toUpperCase());
    const amount = await p.inbox("amount");
    await p.inbox("approve");
    await p.step("pay", ({ idempotencyKey }) => payments.push([p.info.id, amount, idempotencyKey]));
    return [amount, text];
  });
  const options = { workflows: [payout], endpoints, token, codec: encrypted(key, { covers: "all" }), logger };
  const workers = [worker(options), worker(options)];
  const env = { ...process.env, SLCT_ENDPOINTS: endpoints.join(), SLCT_TOKEN: token, RUN_KEY: key.toString("hex") };
  const python = spawn("python3.11", [join(import.meta.dirname, "payout.py")], { env });
  let log = "";
  python.stderr.on("data", (text: Buffer) => (log += text.toString()));
  createInterface(python.stdout).on("line", (line) => payments.push(JSON.parse(line) as Payment));
  onTestFailed(() => console.error(log));
  onTestFinished(async () => {
    python.kill("SIGKILL");
    await Promise.all(workers.map((one) => one.stop()));
  });
  return payments;
}

function addSettings(site: Site, lines: string): void {
  for (const n of nodes) appendFileSync(site.path(`n${n}`, "slct.env"), lines);
}

function addStores(site: Site) {
  const [backups = "", values = "", keyFile = ""] = ["backups", "values", "keys"].map((name) => join(site.dir, name));
  const url = `file:${backups}`;
  for (const dir of [backups, values]) mkdirSync(dir);
  writeFileSync(keyFile, randomBytes(32).toString("hex"));
  addSettings(site, `SLCT_BACKUP_TO=${url}\nSLCT_VALUES_TO=file:${values}\nSLCT_BACKUP_KEY_FILE=${keyFile}\n`);
  return { url, backups, values, keyFile };
}

/** The workers have polled all the time, and get no run. */
async function expectHold(site: Site, id: string): Promise<void> {
  expect((await site.ok("status")).out).toContain("The cluster is held");
  await waitFor("the problem", async () => (await site.slct("run", "why", id)).out.includes("slct release --cluster"));
}

test.runIf(needs("python3.11"))("every run finishes with the right value", { timeout: 300_000 }, async () => {
  const site = await Site.open();
  const { url, backups, values, keyFile } = addStores(site);
  await site.serve(nodes);
  await site.ok("wait", "--healthy");
  await site.ok("config", "set", "retention", "90d");

  const key = randomBytes(32);
  const endpoints = nodes.map((n) => site.api(n));
  const token = readFileSync(site.path("admin.token"), "utf8").trim();
  const payments = startWorkers(endpoints, token, key);
  const client = createClient({ endpoints, token, codec: encrypted(key, { covers: "all" }) });
  const start = (id: string) => client.start(id.replace(/\/.*/, ""), scanOf(id), { id: id.replace(/.*\//, "") });
  const waitsFor = (id: string, inbox: string) =>
    waitFor(`${id} to wait for ${inbox}`, async () => {
      const { Status, Selects } = await client.getState(id);
      return Status === "waiting" && JSON.stringify(Selects).includes(inbox);
    });
  const finish = async (id: string, amount: number) => {
    await client.run(id).tell("amount", amount);
    await waitsFor(id, "approve");
    await client.run(id).tell("approve", true);
    return client.run(id).result();
  };
  const idsOf = (...keys: string[]) => types.flatMap((type) => keys.map((one) => `${type}/${one}`));
  const [wrong, paid, lost] = [idsOf("1", "2", "3"), idsOf("paid"), idsOf("lost")];
  for (const id of [...wrong, ...paid]) await start(id);
  for (const id of [...wrong, ...paid]) await waitsFor(id, "amount");
  const moment = client.index;

  for (const id of wrong) await client.run(id).tell("amount", 1_000_000);
  for (const id of wrong) await waitsFor(id, "approve");
  for (const id of lost) await start(id);
  for (const id of [...paid, ...lost]) await finish(id, 5);
  await site.status(1, /backup to .*up to date/);
  await site.loseDisks(...nodes);
  rmSync(values, { recursive: true });
  mkdirSync(values);

  addSettings(site, "SLCT_CLUSTER_ID=restored\n");
  const file = join(site.dir, "last.slctarc");
  await site.ok("restore", "--from", url, "--index", String(moment), "--backup-key-file", keyFile, "--to", file);
  await site.restore(file, ...nodes);
  await site.serve(nodes);
  await site.ok("wait", "--healthy");
  await site.status(1, /backup to .*up to date/);
  expect((await site.ok("config")).out).toMatch(/retention +90 ?d/);
  await site.ok("backup", "remove", url, "--from-cluster", "prod", "--backup-key-file", keyFile);
  expect(readdirSync(backups)).toEqual(["restored"]);

  for (const id of lost) await start(id);
  await expectHold(site, lost[0]!);
  await site.ok("release", "--cluster");

  const all = [...wrong, ...paid, ...lost];
  const results = await Promise.all(all.map((id) => finish(id, 5)));
  expect(
    results.map((result, at) => JSON.stringify(result) === JSON.stringify([5, scanOf(all[at]!).toUpperCase()])),
  ).toEqual(all.map(() => true));
  await waitFor("all payments", () => payments.length === all.length + paid.length + lost.length);
  // A payment that the restore has repeated has its key again.
  const distinct = new Map(payments.map(([run, amount, key]) => [key, `${run} ${amount}`]));
  expect([...distinct.values()].sort()).toEqual(all.map((id) => `${id} 5`).sort());
  await site.ok("backup", "verify", url, "--backup-key-file", keyFile);
});
