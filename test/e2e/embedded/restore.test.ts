/** The identity of an embedded folder, and a folder that a restore has made. */
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { readIdentity, unfinishedName } from "../../../cluster/disk/identity.ts";
import { inspectArchive, restoreNode } from "../../../cluster/snapshots/restore.ts";
import { mainFile } from "../../../src/cli/local/node-process.ts";
import { newEmbeddedNode } from "../../../src/embedded/new-node.ts";
import { waitFor } from "../harness.ts";
import { embedded, newProject, start } from "./folders.ts";

test("a backup is restored into a new embedded folder, which keeps its own cluster ID", async () => {
  const { project, dir } = newProject();
  const first = await embedded({ dir });
  await first.client.makeChannel("jobs", 5);
  await first.client.send("jobs", "kept");
  const response = await fetch(`${first.endpoint}/cluster/backup`, {
    headers: { authorization: `Bearer ${first.token}` },
  });
  const file = join(project, "backup");
  writeFileSync(file, Buffer.from(await response.arrayBuffer()));

  const node = newEmbeddedNode(join(project, "restored"));
  await restoreNode(await inspectArchive(file), node);
  const second = await embedded({ dir: node.dataDir });

  expect(await second.client.recv("jobs")).toMatchObject({ value: "kept" });
  expect(readIdentity(node.dataDir)).toMatchObject({ clusterId: node.clusterId, members: [{ api: second.endpoint }] });
  expect(readIdentity(dir)?.clusterId).toMatch(/^embedded-[0-9a-f]{16}$/);
  expect(readIdentity(dir)?.clusterId).not.toBe(node.clusterId);
  expect(readFileSync(join(node.dataDir, ".gitignore"), "utf8")).toBe("*\n");

  await second.close();
  writeFileSync(join(node.dataDir, unfinishedName), "");
  await expect(embedded({ dir: node.dataDir })).rejects.toThrow("has not finished. Repeat the restore");
  await expect(restoreNode(await inspectArchive(file), node)).rejects.toThrow("is not empty");
});

test("close uploads the end of the continuous backup", async () => {
  const { project, dir } = newProject();
  const store = join(project, "store");
  mkdirSync(store);
  const backupTo = pathToFileURL(store).href;
  const node = await embedded({ dir, backupTo, backupKeep: 86_400_000, backupIntervalMs: 3_600_000 });
  await node.client.makeChannel("jobs", 5);
  await node.client.send("jobs", "last");
  await node.close();

  const restore = start(project, [process.execPath, mainFile, "restore", "--from", backupTo, "--embedded", "restored"]);
  expect(await restore.ended, restore.output()).toBe(0);
  const { client } = await embedded({ dir: join(project, "restored") });
  expect(await client.recv("jobs")).toMatchObject({ value: "last" });
});

test("a restored folder with open work is held, until its program gives the option release", async () => {
  const { project, dir } = newProject();
  const calls: string[] = [];
  const receiver = createServer((request, response) => (calls.push(request.url ?? ""), response.writeHead(202).end()));
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void receiver.close());
  const URI = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/job`;
  const callbacks = { callbackSecrets: `whsec_${Buffer.alloc(32).toString("base64")}`, callbackAllow: "127.0.0.1" };
  const first = await embedded({ dir, ...callbacks });
  const Selects = [{ ID: "go", Cases: [{ Op: 1 as const, Chan: "go" }] }];
  await first.client.putState("job/1", { Selects, Callback: { Type: 1, URI } });
  await first.client.hold("other/");
  const file = join(project, "backup");
  writeFileSync(file, Buffer.from(await new Response(await first.client.backup()).arrayBuffer()));
  const restore = start(project, [process.execPath, mainFile, "restore", "--from", file, "--embedded", "restored"]);
  expect(await restore.ended, restore.output()).toBe(0);
  const restored = join(project, "restored");
  expect(restore.output()).toContain(`slct release --cluster -e ${restored}`);

  const warned = once(process, "warning");
  const { client } = await embedded({ dir: restored, ...callbacks });
  expect(String(await warned)).toContain("The cluster is held: it was restored from a backup.");
  await client.send("go", null);
  await client.makeChannel("later", 1);
  expect([(await client.getState("job/1")).Status, calls]).toEqual(["pending", []]);

  await embedded({ dir: restored, ...callbacks, release: true });
  await waitFor("the callback", () => calls.length > 0);
  expect(await client.listHolds()).toMatchObject([{ Scope: "other/" }]);
});

test("the program is warned of a backup that cannot be written, and of one that lacks its end", async () => {
  const { project, dir } = newProject();
  // A new folder does not start while its store fails.
  await (await embedded({ dir })).close();
  writeFileSync(join(project, "no-folder"), "");
  const warnings: string[] = [];
  const listener = ({ message }: Error) => warnings.push(message);
  process.on("warning", listener);
  onTestFinished(() => void process.off("warning", listener));
  const node = await embedded({ dir, backupTo: `file:${relative(".", join(project, "no-folder"))}` });
  await waitFor("the alarm", () => warnings.some((text) => text.includes(`file:${project}/no-folder`)));
  await node.close();
  await waitFor("the last warning", () => warnings.some((text) => text.endsWith("the backup lacks the last entries")));
});
