/** The command and an embedded folder: it finds the node, and lets the folder grow to a cluster. */
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { createClient, worker, workflow } from "../../../sdk/sdk.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { mainFile } from "../../../src/cli/local/node-process.ts";
import { embed } from "../../../src/embedded/embed.ts";
import { waitFor } from "../harness.ts";
import { embedded, endpointOf, newProject, start, startsOf } from "./folders.ts";

const begin = (cwd: string, args: readonly string[], home = cwd) =>
  start(cwd, [process.execPath, mainFile, ...args], { XDG_CONFIG_HOME: home, BROWSER: "none" });

async function slct(cwd: string, ...args: string[]): Promise<[code: unknown, output: string]> {
  const command = begin(cwd, args);
  return [await command.ended, command.output()];
}

const succeeds = (text: string) => [0, expect.stringContaining(text) as string];

test("the command starts a stopped node with its last options, from a subfolder or by its path", async () => {
  const { project, dir } = newProject();
  const node = await embedded({ dir, waitsMax: 77 });
  await node.client.makeChannel("jobs", 3);
  await node.close();
  mkdirSync(join(project, "src"));

  expect(await slct(join(project, "src"), "chan", "ls")).toEqual(succeeds("jobs"));
  expect(endpointOf(dir).settings).toEqual({ SLCT_WAITS_MAX: "77" });
  const other = newProject().project;
  expect(await slct(other, "-e", dir, "status")).toEqual(succeeds("n1"));
  await embedded({ dir, waitsMax: 77 });
  expect(startsOf(dir)).toBe(2);

  expect(await slct(other, "-e", ".", "status")).toEqual([64, expect.stringContaining(". has no embedded node")]);
  // The data directory of an ordinary node does not count, even if it is damaged.
  mkdirSync(join(other, ".slct"));
  writeFileSync(join(other, ".slct/identity.json"), "{");
  expect(await slct(other, "console")).toEqual([0, "http://127.0.0.1:8081/console\n"]);
  expect(await slct(project, "dev", "--data", dir, "--port", String(await freeRun(1)))).toEqual([
    70,
    expect.stringContaining("is the folder of an embedded node"),
  ]);
  expect(await slct(project, "context", "set", "prod", "-e", "127.0.0.1:1")).toEqual([0, ""]);
  expect(await slct(project, "console")).toEqual([0, "http://127.0.0.1:1/console\n"]);
});

test("the folder grows to three nodes with a waiting run, which completes without the first one", async () => {
  const { project, dir } = newProject();
  const steps: string[] = [];
  const refund = workflow("refund", { version: 1 }, async (p) => {
    await p.step("check", () => void steps.push("check"));
    await p.select({ ok: p.recv("approvals") });
    return p.step("pay", () => (steps.push("pay"), "paid"));
  });
  const node = await embedded({ dir, retentionMs: 123_456_789 });
  expect(await slct(project, "console")).toEqual([0, expect.stringContaining(`${node.endpoint}/console#token=`)]);
  const alone = worker({ workflows: [refund], client: node.client });
  const run = await node.client.start(refund, null, { id: "17" });
  await waitFor(
    "the run to wait",
    async () => steps.length > 0 && (await node.client.run(run.id).get())?.Status === "waiting",
  );
  await alone.stop();

  const port = await freeRun(6);
  const endpoints = [0, 1, 2].map((n) => `http://127.0.0.1:${port + n}`);
  const machines = endpoints.map((api, n) => `n${n + 1}=127.0.0.1:${port + 3 + n}=${api}`);
  const init = () => slct(project, "init", ...machines, "--from", ".slct-data", "--out", "prod");
  expect(await init()).toEqual([64, expect.stringContaining("a program still uses .slct-data")]);
  expect(existsSync(join(project, "prod"))).toBe(false);
  await node.close();
  const [code, advice] = await init();
  expect([code, advice]).toEqual(succeeds("Copy all that is in it to /var/lib/slct"));
  expect(readFileSync(join(project, "prod/n3/slct.env"), "utf8")).toContain("SLCT_RETENTION_MS=123456789\n");
  await expect(embed({ dir })).rejects.toThrow(/slct init --from has given .* createClient/);

  cpSync(dir, join(project, "data/n1"), { recursive: true });
  const nodes = ["n1", "n2", "n3"].map((id) => {
    const files = ["--tokens-file", `prod/${id}/tokens`, "--peer-key-file", `prod/${id}/peer-keys`];
    return begin(project, ["serve", "--settings", `prod/${id}/slct.env`, "--data-dir", `data/${id}`, ...files]);
  });
  const commands = advice.split("Then, here:\n")[1]?.trim().split("\n") ?? [];
  expect(commands.filter((line) => line.includes("member add"))).toHaveLength(2);
  for (const line of commands)
    expect(await slct(project, ...line.trim().split(" ").slice(1)), line).toEqual(succeeds(""));

  nodes[0]?.child.kill("SIGKILL");
  await nodes[0]?.ended;
  const client = createClient({ endpoints, token: readFileSync(join(project, "prod/admin.token"), "utf8").trim() });
  const running = worker({ workflows: [refund], client, warn: () => undefined });
  onTestFinished(() => running.stop());
  await client.send("approvals", true, { wait: "30s" });
  expect(await client.run(run.id).result()).toBe("paid");
  expect(steps).toEqual(["check", "pay"]);

  rmSync(join(project, "data/n1/moved-to-cluster"));
  for (const id of ["n1", "n2"]) {
    const grown = join(project, "data", id);
    const starts = startsOf(grown);
    await expect(embed({ dir: grown })).rejects.toThrow(new RegExp(`has become node ${id} of a cluster.*createClient`));
    expect(startsOf(grown)).toBe(starts);
  }
});
