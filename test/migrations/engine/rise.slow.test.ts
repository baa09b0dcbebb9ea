/** Nodes of today's release on the directories of an old cluster. That of 0.3.0 has version 2 and gates, and that of 0.5.0 has version 4. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import type { NodeConfig } from "../../../cluster/config.ts";
import { openPeers } from "../../../cluster/peers/mesh.ts";
import { versionIn } from "../../../select/version.ts";
import { oldestVersion } from "../../../protocol/frozen/versions.ts";
import { openCluster } from "../../../src/cli/local/cluster-file.ts";
import { freePorts } from "../../../src/node/free-ports.ts";
import { parseConfig } from "../../../src/node/config/config.ts";
import { cleanUp, onCleanUp } from "../../cluster/cleanup.ts";
import { openMember, type LocalNode } from "../../cluster/local-member.ts";
import { Network } from "../../cluster/network.ts";
import { open as openWitness } from "../../cluster/peers/peer-witness.ts";
import { needs } from "../../needs.ts";
import { unpack } from "../fixtures.ts";

const ids = ["n1", "n2", "n3"];
const patience = { timeout: 60_000, interval: 10 };
const write = { kind: "put", id: "new", digest: "", selects: [] } as const;

afterEach(cleanUp);

async function unpackCluster(release: string, network: Pick<Network, "open"> = new Network()) {
  const root = mkdtempSync(join(tmpdir(), "slct-migration-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  await unpack(release, "cluster.tar.gz", root);
  const { clusterId } = await openCluster(root, {});
  const errors: unknown[] = [];
  const start = async (id: string, config?: Partial<NodeConfig>) => {
    const onFatal = (error: unknown) => errors.push(error);
    const node = await openMember(id, { root, network, ids, onFatal, config: { clusterId, ...config } });
    onCleanUp(() => node.close());
    return node;
  };
  return { clusterId, errors, start };
}

const versionAt = ({ replica }: LocalNode) => versionIn(replica.store);

describe.runIf(needs("tar")).for([
  ["0.3.0", 2],
  ["0.5.0", 4],
] as const)("a cluster of %s", ([release, version]) => {
  test("is not ready without a majority, and rises with one", async () => {
    const { errors, start } = await unpackCluster(release);
    const first = await start("n1");
    await vi.waitUntil(() => versionAt(first) === version, patience);
    expect([first.ready(), first.clusterVersion]).toEqual([false, oldestVersion]);
    const message = expect.stringContaining("upgrading its data") as unknown;
    await expect(first.submit(write)).rejects.toMatchObject({ code: "no_leader", message });
    await expect(first.state("new", { stale: true, minIndex: 0 })).rejects.toMatchObject({ code: "no_leader" });
    expect((await first.cluster()).version).toBe(version);

    await start("n2");
    await vi.waitUntil(() => first.ready(), patience);
    await vi.waitFor(() => first.submit(write), patience);
    expect(versionAt(first)).toBe(oldestVersion);

    const last = await start("n3");
    await vi.waitUntil(() => last.ready(), patience);
    expect(versionAt(last)).toBe(oldestVersion);
    expect(errors).toEqual([]);
  });

  test("that still has an old member ends a new node with advice, and its data stays as it was", async () => {
    const { clusterId, errors, start } = await unpackCluster(release, { open: openPeers });
    const ports = await freePorts(ids.length, new Set());
    const members = ids.map((id, at) => ({ id, peer: `127.0.0.1:${ports[at]}`, api: `http://127.0.0.1:1/${id}` }));
    const alone = await start("n1", { members });
    const { log } = alone.replica;
    const before = [log.lastIndex(), log.hardState.currentTerm];

    const self = members[1] as (typeof members)[number];
    const old = await openWitness("n2", members, {
      clusterId,
      self,
      versions: () => ({ inForce: version, newest: 4 }),
    });
    await vi.waitUntil(() => errors.length > 0, patience);
    expect(String(errors[0])).toMatch(/member n2 agrees only to a cluster version below 5.*Stop all nodes/);
    await old.until(() => old.events.some((event) => event.kind === "failed" && event.reason.includes("too old")));
    expect(alone.replica.links.isUp("n2")).toBe(false);
    expect([log.lastIndex(), log.hardState.currentTerm, versionAt(alone)]).toEqual([...before, version]);
  });
});

test("a node refuses a --cluster-version-max that is no longer served", () => {
  const argv = ["--id", "n1", "--cluster-id", "c", "--data-dir", "data", "--callback-slots", "0"];
  const parse = (version: number) => parseConfig({ argv: [...argv, "--cluster-version-max", `${version}`], env: {} });
  expect(parse(oldestVersion).node.clusterVersionMax).toBe(oldestVersion);
  expect(() => parse(oldestVersion - 1)).toThrow(/--cluster-version-max.*without this option.*rises to version 5/);
});
