/**
 * An operator's day, with the command alone: start three machines, add one, lose one, raise the cluster version,
 * move one, back up, restore, and find out why an order hangs. Each step builds on the one before.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { newestVersion, oldestVersion } from "../../../protocol/frozen/versions.ts";
import { readSettings } from "../../../src/cli/setup/init.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { waitFor } from "../harness.ts";
import { program, slct as run } from "./command.ts";

const heldBack = ["--cluster-version-max", String(oldestVersion), "--founding", "majority"];
const dir = mkdtempSync(join(tmpdir(), "slct 运维-"));
const backup = join(dir, "daily backup");
const port = await freeRun(10);
const nodes = new Map<number, ChildProcess>();
/** The folder that `slct init` wrote. */
let site = join(dir, "prod");

const api = (n: number) => `http://127.0.0.1:${port + n}`;
const machine = (n: number, peerPort = port + 5 + n) => `n${n}=127.0.0.1:${peerPort}=${api(n)}`;
const fileOf = (n: number, name: string) => join(site, `n${n}`, name);
const own = (n: number) => ["--settings", fileOf(n, "slct.env"), "--data-dir", fileOf(n, "data")];
const secrets = (n: number) => ["--tokens-file", fileOf(n, "tokens"), "--peer-key-file", fileOf(n, "peer-keys")];
const slct = (...args: string[]) =>
  run([...nodes.keys()].map(api).join(","), ["--token-file", join(site, "admin.token"), ...args]);

async function ok(...args: string[]): Promise<string> {
  const { code, out, err } = await slct(...args);
  expect(code, `slct ${args.join(" ")}\n${out}${err}`).toBe(0);
  return out;
}

/** Each command asks a random node, and the nodes learn of each other at different times. */
async function untilAllReportHealthy(): Promise<void> {
  for (const n of nodes.keys()) await ok("wait", "--healthy", "-e", api(n));
}

/** Does what systemd does. */
function start(n: number, ...flags: string[]): void {
  const env = readSettings(fileOf(n, "slct.env")).variables;
  flags.push(...secrets(n));
  nodes.set(n, spawn(process.execPath, [program, "--data-dir", fileOf(n, "data"), ...flags], { env, stdio: "ignore" }));
}

async function stop(n: number, signal: NodeJS.Signals): Promise<void> {
  const node = nodes.get(n);
  nodes.delete(n);
  if (node?.kill(signal)) await once(node, "exit");
}

const loseAll = () => Promise.all([...nodes.keys()].map((n) => stop(n, "SIGKILL")));
afterAll(async () => {
  await loseAll();
  rmSync(dir, { recursive: true });
});

test("three machines start, and take an order", async () => {
  await ok("init", machine(1), machine(2), machine(3), "--out", site, "--cluster-id", "prod");
  for (const n of [1, 2]) start(n, ...heldBack);
  await ok("wait");
  expect(await ok("check", ...own(3), ...secrets(3))).toMatch(/disk +ok[^]*clock of n1 +ok[^]*peer port +ok/);
  start(3, ...heldBack);
  await untilAllReportHealthy();
  const status = await ok("status");
  expect(status).toMatch(/^ID +ENDPOINT.*\n(n\d .* \d+\.\d+\.\d+ .*\n){3}\nprod, /);
  expect(status).toContain(`cluster version ${oldestVersion}: healthy\n`);
  await ok("state", "put", "order/17", '{"Selects":[{"ID":"pay","Cases":[{"Op":"recv","Chan":"paid-17"}]}]}');
});

test("one is added", async () => {
  const next = await ok("init", machine(4), "--join", join(site, "n1"), "--out", site);
  expect(next).toContain(`peer-keys and tokens are copies of those in ${join(site, "n1")}`);
  expect(next).toContain(`slct member add ${machine(4)}`);
  expect(await ok("member", "add", machine(4))).toContain("n4 is added");
  start(4, ...heldBack);
  await untilAllReportHealthy();
  expect(await ok("status", "-o", "name")).toBe("n1\nn2\nn3\nn4\n");
});

test("the leader is lost", async () => {
  // On a busy machine a node may not take over in time.
  await waitFor("n1 to lead", async () => (await slct("lead", "n1")).out === "n1 is the leader\n");
  await stop(1, "SIGKILL");
  // Until the others have a leader, the advice is to keep the directory of n1.
  const { code, out } = await waitFor("another leader", async () => {
    const status = await slct("status");
    return /^n[234] +\S+ +leader /m.test(status.out) && status;
  });
  expect([code, out]).toEqual([1, expect.stringMatching(/n1 is unreachable.*slct member rm n1/)]);
  expect((await slct("wait", "--healthy", "--timeout", "0s")).code).toBe(75);
  expect(await ok("member", "rm", "n1")).toBe("n1 is removed\n");
  await ok("wait", "--healthy");
});

test("the others restart without their limit of the version while a job waits", async () => {
  const job = slct("select", "after 2h", "recv upgraded");
  for (const n of [2, 3, 4]) {
    await stop(n, "SIGINT");
    start(n);
    await ok("wait", "--healthy");
  }
  await waitFor("the new version", async () =>
    (await slct("status")).out.includes(`cluster version ${newestVersion}: healthy`),
  );
  await ok("send", "upgraded", "true");
  expect(await job).toMatchObject({ code: 1, err: "" });
  expect(await run(api(2), ["status"])).toMatchObject({ code: 77, out: "" });
});

test("one moves", async () => {
  await stop(4, "SIGINT");
  expect(await ok("member", "move", machine(4, port))).toContain("n4 is moved");
  start(4, "--members", machine(4, port), "--peer-listen", `127.0.0.1:${port}`);
  await untilAllReportHealthy();
  expect((await slct("status", "-o", "json")).out).toContain(`"Peer":"127.0.0.1:${port}"`);
});

test("a backup is taken, also without a majority", async () => {
  expect(await ok("backup", backup)).toMatch(/\d+ records of cluster prod \(n2, n3, n4\)/);
  expect(statSync(backup).mode & 0o777).toBe(0o600);
  await Promise.all([stop(2, "SIGKILL"), stop(3, "SIGKILL")]);
  await waitFor("no leader", async () => (await slct("status")).out.includes("there is no leader"));
  await ok("backup", `${backup} 2`, "--stale");
  await loseAll();
});

test("it is restored on new machines", async () => {
  site = join(dir, "new");
  await ok("init", machine(1), machine(2), machine(3), "--out", site);
  for (const n of [1, 2, 3]) {
    expect(await ok("restore", "--from", backup, ...own(n))).toContain(`node n${n} of cluster slct-`);
    start(n);
  }
  await ok("wait", "--healthy");
  const identity = readFileSync(fileOf(1, "data/identity.json"));
  expect((await slct("restore", "--from", backup, ...own(1))).code).toBe(70);
  expect(readFileSync(fileOf(1, "data/identity.json"))).toEqual(identity);
});

test("the order hangs because nobody has paid", async () => {
  expect(await ok("run", "why", "order/17")).toMatch(
    /receive from paid-17[^]*nobody has sent[^]*Next: slct send paid-17/,
  );
  await ok("send", "paid-17", "30");
  expect(await ok("state", "get", "order/17")).toMatch(/^order\/17: pending[^]*got 30/);
});
