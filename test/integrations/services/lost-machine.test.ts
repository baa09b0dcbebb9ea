/**
 * From one program to three nodes, with the packed package and a real S3 server: an embedded program has waiting runs,
 * its machine is lost, it is restored from the bucket, and its folder grows into a cluster.
 */
import { randomBytes } from "node:crypto";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { freeRun } from "../../../src/node/free-ports.ts";
import { needs } from "../../needs.ts";
import { endpointOf, newProject, start } from "../../e2e/embedded/folders.ts";
import { installPacked } from "../../e2e/embedded/packed.ts";
import { Seaweed } from "./seaweed.ts";

const orders = Array.from({ length: 12 }, (_, n) => `${n + 1}`);

/** It serves the workflow, starts and approves the orders that its arguments name, and prints each step. */
const shop = `
  import { setTimeout as pause } from "node:timers/promises";
  import { embed } from "slct/embedded";
  import { channel, createClient, worker, workflow } from "slct/sdk";

  const approval = (id) => channel("approval-" + id);
  const order = workflow("order", { version: 1 }, async (p, id) => {
    const stock = await p.step("reserve", () => (console.log("step reserve", id), "stock " + id));
    await p.select({ approved: p.recv(approval(id)) });
    return p.step("pay", () => (console.log("step pay", id), "paid for " + stock));
  });

  const { backup, cluster, started = [], approved = [], stays } = JSON.parse(process.argv[2]);
  const { client, close } = cluster ? { client: createClient(cluster) } : await embed(backup);
  const running = worker({ workflows: [order], client });
  for (const id of started) await client.start(order, id, { id });
  for (const id of started) while ((await client.run("order/" + id).get()).Status !== "waiting") await pause(20);
  for (const id of approved) {
    await client.send("approval-" + id, true, { wait: "30s" });
    console.log("result", await client.run(order, id).result());
  }
  const { AppliedIndex } = (await client.cluster()).Nodes.find(({ Role }) => Role === "leader");
  while (!((await client.cluster()).Backup?.Index >= AppliedIndex)) await pause(20);
  console.log("saved");
  if (!stays) await running.stop().then(close);
`;

test.runIf(needs("weed"))("runs outlive their machine, and complete in a cluster of three", async () => {
  const [seaweed, app] = await Promise.all([Seaweed.open(), installPacked()]);
  onTestFinished(() => seaweed.close().then(() => rmSync(app, { recursive: true, force: true, maxRetries: 5 })));
  const [url, keyFile] = [`${seaweed.url}/shop`, join(app, "backup-keys")];
  const backup = { backupTo: url, backupKeyFile: keyFile };
  writeFileSync(keyFile, randomBytes(32).toString("hex"));
  writeFileSync(join(app, "shop.mjs"), shop);
  const env = { ...seaweed.env, XDG_CONFIG_HOME: app };
  const programs: ReturnType<typeof start>[] = [];
  const runShop = (cwd: string, task: object) => {
    const program = start(cwd, [process.execPath, join(app, "shop.mjs"), JSON.stringify(task)], env);
    programs.push(program);
    return program;
  };
  const begin = (cwd: string, args: string[]) => start(cwd, [join(app, "node_modules/.bin/slct"), ...args], env);
  const succeed = async (program: ReturnType<typeof start>) => {
    expect([await program.ended, program.output()]).toEqual([0, expect.any(String)]);
    return program.output();
  };

  const lost = newProject(app);
  const first = runShop(lost.project, { backup, started: orders.slice(0, 10), approved: ["1"], stays: true });
  await first.printed(/saved/, 60_000);
  first.child.kill("SIGKILL");
  process.kill(endpointOf(lost.dir).pid, "SIGKILL");
  rmSync(lost.project, { recursive: true, maxRetries: 5 });

  const { project, dir } = newProject(app);
  const slct = (...args: string[]) => succeed(begin(project, args));
  await slct("restore", "--from", url, "--backup-key-file", keyFile, "--embedded", ".slct-data");
  await slct("release", "--cluster");
  await succeed(runShop(project, { backup, started: orders.slice(10), approved: ["2"] }));
  const { clusterId } = endpointOf(dir);

  const port = await freeRun(6);
  const endpoints = [0, 1, 2].map((n) => `http://127.0.0.1:${port + n}`);
  const machines = endpoints.map((api, n) => `n${n + 1}=127.0.0.1:${port + 3 + n}=${api}`);
  const advice = await slct("init", ...machines, "--from", ".slct-data", "--out", "prod");
  cpSync(dir, join(project, "data/n1"), { recursive: true });
  const [firstNode] = ["n1", "n2", "n3"].map((id) => {
    const files = ["--tokens-file", `prod/${id}/tokens`, "--peer-key-file", `prod/${id}/peer-keys`];
    return begin(project, ["serve", "--settings", `prod/${id}/slct.env`, "--data-dir", `data/${id}`, ...files]);
  });
  for (const line of advice.split("Then, here:\n")[1]?.trim().split("\n") ?? [])
    await slct(...line.trim().split(" ").slice(1));
  firstNode?.child.kill("SIGKILL");
  const token = readFileSync(join(project, "prod/admin.token"), "utf8").trim();
  await succeed(runShop(project, { cluster: { endpoints, token }, approved: orders.slice(2) }));

  const printed = (pattern: RegExp) => programs.flatMap((program) => program.output().match(pattern) ?? []).sort();
  expect(printed(/^result .*/gm)).toEqual(orders.map((id) => `result paid for stock ${id}`).sort());
  expect(printed(/^step .*/gm)).toEqual(orders.flatMap((id) => [`step reserve ${id}`, `step pay ${id}`]).sort());
  // The cluster has continued the backup of the folder.
  const verified = await slct("backup", "verify", url, "--from-cluster", clusterId, "--backup-key-file", keyFile);
  expect(verified).toContain(`A restore of ${url}/${clusterId} works`);
});
