/**
 * Files of a node hang, as those of a network file system do without their server. Named pipes stand in for them, because
 * opening one blocks in the kernel.
 */
import { execFileSync } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { ValueKeyOut } from "../../../protocol/large-values.ts";
import type { ClusterOut } from "../../../protocol/http/responses.ts";
import { freePorts } from "../../../src/node/free-ports.ts";
import { spawnSlct } from "../../e2e/cli/command.ts";
import { waitFor } from "../../e2e/harness.ts";

const content = randomBytes(300_000);

async function start() {
  const root = mkdtempSync(join(tmpdir(), "slct-hanging-"));
  const [apiPort, peerPort] = await freePorts(2, new Set());
  const api = `http://127.0.0.1:${apiPort}`;
  const folder = join(root, "values");
  const keyFile = join(root, "peer-keys");
  writeFileSync(keyFile, randomBytes(32).toString("hex"));
  const node = spawnSlct(api, [
    ...["serve", "--id", "n1", "--cluster-id", "prod", "--data-dir", join(root, "data"), "--port", String(apiPort)],
    ...["--members", `n1=127.0.0.1:${peerPort}=${api}`, "--values-to", `file:${folder}`, "--peer-key-file", keyFile],
    ...["--callback-slots", "0"],
  ]);
  onTestFinished(async () => {
    node.child.kill("SIGKILL");
    await node;
    rmSync(root, { recursive: true });
  });
  await waitFor("the node", async () => (await fetch(`${api}/readyz`).catch(() => undefined))?.ok === true);
  const alarm = async (kind: string) => {
    const { Nodes } = (await (await fetch(`${api}/cluster`)).json()) as ClusterOut;
    return Nodes[0]?.Alarms.find(({ Kind }) => Kind === kind)?.About;
  };
  return { root, api, folder, keyFile, node, alarm };
}

/** @returns the function that ends the hang */
function hang(file: string): () => void {
  renameSync(file, `${file}-kept`);
  execFileSync("mkfifo", [file]);
  return () => renameSync(`${file}-kept`, file);
}

test("files that hang raise alarms, and block neither other requests nor the stop", { timeout: 90_000 }, async () => {
  const { api, folder, keyFile, node, alarm } = await start();
  const sha256 = createHash("sha256").update(content).digest("hex");
  const upload = () => fetch(`${api}/value/${sha256}`, { method: "PUT", body: content });
  const { Key } = (await (await upload()).json()) as ValueKeyOut;
  const name = readdirSync(folder, { recursive: true, encoding: "utf8" }).find((one) => one.includes(sha256));
  const file = join(folder, name ?? "");
  const download = () => fetch(`${api}/value/${Key}`);
  const heal = hang(file);
  hang(keyFile);

  let ended = 0;
  const downloads = Array.from({ length: 16 }, () => download().finally(() => ended++));
  for (const id of ["a", "b", "c"]) {
    const init = { method: "PUT", headers: { "content-type": "application/json" }, body: '{"Selects":[]}' };
    expect((await fetch(`${api}/state/${id}`, init)).status).toBe(201);
  }
  expect(ended).toBe(0);
  expect(new Set((await Promise.all(downloads)).map(({ status }) => status))).toEqual(new Set([503]));
  const about = await waitFor("the alarm", () => alarm("store_failing"));
  expect(about).toContain(`--values-to, file:${folder}, hangs`);
  expect(about).not.toContain(sha256);
  expect(await (await upload()).json()).toMatchObject({ code: "no_store", reason: "unreachable" });
  expect(await waitFor("the alarm about the keys", () => alarm("bad_file"))).toContain("a file system hangs");

  heal();
  await waitFor("the end of the alarm", async () => (await alarm("store_failing")) === undefined, 30_000);
  expect(content.equals(Buffer.from(await (await download()).arrayBuffer()))).toBe(true);

  hang(file);
  const last = download().catch(() => undefined);
  await alarm("store_failing");
  node.child.kill("SIGTERM");
  const [{ code, err }] = await Promise.all([node, last]);
  expect([code, err.includes("forced")]).toEqual([0, false]);
});

test("a store of values that fails raises the alarm until it works", async () => {
  const { root, api, folder, alarm } = await start();
  const path = `${api}/value/${createHash("sha256").update(content).digest("hex")}`;
  expect((await fetch(path, { method: "PUT", body: content })).status).toBe(201);
  renameSync(folder, join(root, "unmounted"));
  expect((await fetch(path, { method: "PUT", body: content })).status).toBe(503);
  expect(await waitFor("the alarm", () => alarm("store_failing"))).toContain("Is its disk unmounted?");
  renameSync(join(root, "unmounted"), folder);
  await waitFor("the end of the alarm", async () => (await alarm("store_failing")) === undefined);
});
