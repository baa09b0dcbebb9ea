/**
 * A cluster gets tokens node by node.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { hashOf } from "../../api/access/tokens.ts";
import { mainFile } from "../../src/cli/local/node-process.ts";
import { cleanUp } from "../cluster/cleanup.ts";
import { receive } from "../cluster/callbacks/receiver.ts";
import { ProcessCluster, waitFor } from "./harness.ts";

const dir = mkdtempSync(join(tmpdir(), "slct-tokens-"));
const file = join(dir, "tokens");
const write = (rights: Readonly<Record<string, string>>) => {
  const lines = Object.entries(rights).map(([name, right]) => `${name} ${right} ${hashOf(name)}\n`);
  writeFileSync(file, lines.join(""));
};

let cluster: ProcessCluster;
beforeAll(async () => {
  write({ ops: "admin", a: "states=2 write a: both:", b: "write b: both:" });
  vi.stubEnv("SLCT_TOKEN", "ops");
  cluster = await ProcessCluster.open(3);
});
afterAll(async () => {
  await cleanUp();
  await cluster.close();
  vi.unstubAllEnvs();
  rmSync(dir, { recursive: true });
});

async function switchOn(id: string): Promise<void> {
  await cluster.kill(id, "SIGTERM");
  await cluster.startBuild(id, mainFile, ["--tokens-file", file]);
  // It has the status of each other member.
  await waitFor("all members", async () => {
    const { body } = await cluster.call<{ Nodes: { Reachable: boolean }[] }>("/cluster", { node: id });
    return body.Nodes.every(({ Reachable }) => Reachable);
  });
}

const valuesIn = async (chan: string) => (await cluster.call<{ Values: number }>(`/channel/${chan}`)).body.Values;

async function send(token: string, chan: string, requestId: string, nodes = cluster.ids): Promise<void> {
  const headers = { authorization: `Bearer ${token}`, "request-id": requestId };
  const body = { Cases: [{ Op: "send", Chan: chan }] };
  for (const node of nodes)
    expect((await cluster.call("/select", { method: "POST", body, headers, node })).body).toMatchObject({ Chan: chan });
}

test("a retry takes effect once at any node, and teams get their own IDs", async () => {
  for (const chan of ["a:c", "b:c", "both:c"])
    await cluster.call(`/channel/${chan}`, { method: "PUT", body: { Buffer: 9 } });
  await switchOn("n3");
  await send("a", "a:c", "first without tokens", ["n1", "n3"]);
  await send("a", "a:c", "first with tokens", ["n3", "n1"]);
  await send("b", "b:c", "first with tokens", ["n3"]);
  for (const id of ["n1", "n2"]) await switchOn(id);
  await send("a", "a:c", "first without tokens");
  await send("b", "b:c", "first with tokens");
  for (const token of ["a", "b"]) await send(token, "both:c", "the same", ["n2"]);
  expect([await valuesIn("a:c"), await valuesIn("b:c"), await valuesIn("both:c")]).toEqual([2, 1, 2]);
});

test("a callback has the limit of its token, and ends with it", async () => {
  const spawning = JSON.stringify({ Selects: [], Spawn: [{ ID: "a:2" }, { ID: "a:3" }] });
  const receiver = await receive((_, response) => response.end(spawning));
  const body = { Selects: [{ ID: "go", Cases: [{ Op: "default" }] }], Callback: { Type: 1, URI: receiver.url } };
  await cluster.call("/state/a:1", { method: "PUT", body, headers: { authorization: "Bearer a" } });
  const failsWith = (text: string) =>
    waitFor(text, async () =>
      (await cluster.call<{ LastError?: string }>("/state/a:1")).body.LastError?.includes(text),
    );
  await failsWith("The token a has 2 states.");
  write({ ops: "admin" });
  await failsWith("not called");
});
