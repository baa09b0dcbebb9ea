/** An operator changes the settings of a node with `slct config`, forgets its flags, loses its disk, and restores it. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { freePorts } from "../../../src/node/free-ports.ts";
import { invoke } from "../../cli/invoke.ts";
import { spawnSlct, type Started } from "../cli/command.ts";
import { waitFor } from "../harness.ts";

const root = mkdtempSync(join(tmpdir(), "slct-settings-"));
const backup = `file:${join(root, "backup")}`;
let api: string;
let peer: string;
let node: Started;

const slct = (...args: string[]) => invoke(["-e", api, ...args]);
const namesOf = (id: string) => [
  ...["--id", "n1", "--cluster-id", id],
  ...["--data-dir", join(root, id), "--members", `n1=${peer}=${api}`],
];
const start = (id: string, ...flags: string[]) =>
  spawnSlct(api, ["serve", ...namesOf(id), "--port", new URL(api).port, "--callback-slots", "0", ...flags]);
const untilBackedUp = () => waitFor("the backup", async () => (await slct("status")).out.includes("up to date"));

async function serve(id: string, ...flags: string[]): Promise<void> {
  node = start(id, ...flags);
  expect(await slct("wait")).toMatchObject({ code: 0 });
}

async function stop(): Promise<void> {
  node.child.kill("SIGINT");
  await node;
}

function put(id: string, Selects: object[] = []): Promise<Response> {
  const headers = { "content-type": "application/json" };
  return fetch(`${api}/state/${id}`, { method: "PUT", headers, body: JSON.stringify({ Selects }) });
}

beforeAll(async () => {
  const [apiPort, peerPort] = await freePorts(2, new Set());
  api = `http://127.0.0.1:${apiPort}`;
  peer = `127.0.0.1:${peerPort}`;
  await serve("old", "--retention-ms", "86400000", "--selects-max", "1");
});
afterAll(async () => {
  await stop();
  rmSync(root, { recursive: true });
});

test.for([
  ["retention 30", 64, "with a unit"],
  ["retention 1M", 64, "minutes or months"],
  ["retension 1d", 64, "Its settings are retention"],
  ["attempts-max 0", 65, "from 1 to 1000000"],
  ["callback-lease 2s", 65, "--callback-timeout-ms"],
  ["backup-to file:here", 65, "absolute path"],
  [`backup-to file:${root}/old/backup`, 65, "inside --data-dir"],
  [`backup-key-file ${root}/absent`, 65, "no such file"],
] as const)("slct config set %s is refused", async ([words, code, text]) => {
  expect(await slct("config", "set", ...words.split(" "))).toMatchObject({
    code,
    err: expect.stringContaining(text) as string,
  });
});

test("a shorter retention time deletes what its dry run has named, and the replaced flag is only a note", async () => {
  await put("ended");
  const { out } = await slct("config", "set", "retention", "0s", "--dry-run");
  expect(out).toMatch(/^Would change retention from 1d to 0ms.\nWould delete 1 run .*such as ended/);
  expect((await slct("config", "get", "retention")).out).toBe("1d\n");
  await slct("config", "set", "retention", "0s");
  await waitFor("the deletion", async () => (await fetch(`${api}/state/ended`)).status === 404);
  await slct("config", "set", "retention", "30d");
  expect(await slct("status")).toMatchObject({
    code: 0,
    out: expect.stringContaining("its --retention-ms is 1d") as string,
  });
});

test("the API follows the number of selects", async () => {
  const selects = ["a", "b"].map((ID) => ({ ID, Cases: [{ Op: "recv", Chan: ID }] }));
  expect(await (await put("two", selects)).json()).toMatchObject({ code: "too_many" });
  await slct("config", "set", "selects-max", "2");
  expect((await put("two", selects)).status).toBe(201);
});

test("a node that lacks a flag continues the backup, and one with another flag has an alarm", async () => {
  expect(await slct("config", "set", "backup-to", backup)).toMatchObject({ code: 0 });
  await stop();
  await serve("old", "--retention-ms", "1000");
  await untilBackedUp();
  expect(await slct("status")).toMatchObject({
    code: 1,
    out: expect.stringMatching(/settings_differ.*is 1s.*30d/) as string,
  });
});

test("an empty node does not start next to its backup, and the restored cluster has the settings", async () => {
  const before = await slct("config");
  await stop();
  rmSync(join(root, "old"), { recursive: true });
  expect(await start("old", "--backup-to", backup)).toMatchObject({
    code: 78,
    err: expect.stringContaining("slct restore") as string,
  });
  expect(await spawnSlct(api, ["restore", "--from", backup, ...namesOf("new")])).toMatchObject({ code: 0 });
  await serve("new", "--retention-ms", "86400000");
  await untilBackedUp();
  expect(await slct("config")).toEqual(before);
  expect(await slct("wait", "--healthy")).toMatchObject({ code: 0 });
});
