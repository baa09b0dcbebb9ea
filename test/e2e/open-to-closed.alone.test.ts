/** A cluster under load gets tokens and encrypted links, as docs/security.md describes it. */
import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { hashOf } from "../../api/access/tokens.ts";
import { openCluster } from "../../src/cli/local/cluster-file.ts";
import { freeRun } from "../../src/node/free-ports.ts";
import { mainFile } from "../../src/cli/local/node-process.ts";
import { cleanUp } from "../cluster/cleanup.ts";
import { exchange, head, hello } from "../cluster/peers/peer-dialer.ts";
import { ProcessCluster, waitFor } from "./harness.ts";
import { Load } from "./load.ts";

const ids = ["n1", "n2", "n3"];
/** What a client sees of a node that has ended. It repeats the request at another node. */
const isAway = /ECONNREFUSED|ECONNRESET|UND_ERR_SOCKET/;

/** How often a node has read changed keys. */
const readings = (id: string) =>
  readFileSync(join(cluster.dir, id, "node.log"), "utf8").split("--peer-key-file was read again").length - 1;

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = ProcessCluster.over(mkdtempSync(join(tmpdir(), "slct-peer-tls-")), await freeRun(3), 3);
  await openCluster(cluster.dir, { nodes: 3, port: cluster.port });
  await Promise.all(ids.map((id) => cluster.startBuild(id, mainFile)));
});
afterAll(async () => {
  await cleanUp();
  await cluster.close();
});

test("a cluster under load goes from open to closed and changes its key, and no request fails", async () => {
  const file = join(cluster.dir, "peer-keys");
  const [old, next] = [randomBytes(32).toString("hex"), randomBytes(32).toString("hex")];
  writeFileSync(file, old);
  const [tokens, token] = [join(cluster.dir, "tokens"), randomBytes(32).toString("hex")];
  writeFileSync(tokens, `load admin ${hashOf(token)}`);
  process.env["SLCT_TOKEN"] = token;
  const load = new Load(cluster, 4);
  const isServing = async (id: string) => {
    const { count } = load;
    while (load.count < count + 50) await cluster.call("/cluster", { node: id });
  };
  for (const mode of ["allow", "require"]) {
    for (const id of ids) {
      await cluster.kill(id, "SIGTERM");
      await cluster.startBuild(id, mainFile, ["--peer-key-file", file, "--peer-tls", mode, "--tokens-file", tokens]);
      await isServing(id);
    }
  }
  for (const [n, keys] of [[old, next], [next, old], [next]].entries()) {
    writeFileSync(file, keys.join("\n"));
    await waitFor("the new keys", () => ids.every((id) => readings(id) === n + 1));
  }
  await Promise.all(ids.map(isServing));
  const { failures } = await load.stop();
  expect([...failures.keys()].filter((failure) => !isAway.test(failure))).toEqual([]);
  expect(await load.missing()).toEqual([]);
  for (const id of ids) expect((await fetch(`${cluster.member(id).api}/cluster`)).status).toBe(401);
  const { members } = await openCluster(cluster.dir, {});
  for (const { peerPort } of members)
    expect((await exchange(peerPort, head(hello()))).response).toMatch(/^HTTP\/1\.1 403 /);
});
