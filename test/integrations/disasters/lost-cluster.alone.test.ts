/** Three nodes back up to a real S3 server under load, change their leader twice, and lose all disks. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import type { ClusterOut } from "../../../protocol/http/responses.ts";
import { createClient } from "../../../sdk/client.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { needs } from "../../needs.ts";
import { slct } from "../../e2e/cli/command.ts";
import { ProcessCluster, waitFor } from "../../e2e/harness.ts";
import { Seaweed } from "../services/seaweed.ts";

const restoreScript = join(import.meta.dirname, "../../../scripts/restore.ts");
const writers = 8;
const lossMsMax = 2000;

/** Creates states without a pause, and notes when each was acknowledged. */
function startWriters(cluster: ProcessCluster) {
  const client = createClient({ endpoints: cluster.ids.map((id) => cluster.member(id).api) });
  const acknowledgedMs = new Map<string, number>();
  const stop = new AbortController();
  const write = async (writer: number) => {
    for (let n = 0; ; n++) {
      const id = `load-${writer}-${n}`;
      await client.putState(id, { Data: n, Selects: [] }, { signal: stop.signal });
      acknowledgedMs.set(id, performance.now());
    }
  };
  const ended = Promise.allSettled(Array.from({ length: writers }, (_, writer) => write(writer)));
  const goOn = (ms: number) => {
    const endMs = performance.now() + ms;
    return waitFor("writes", () => ([...acknowledgedMs.values()].at(-1) ?? 0) > endMs);
  };
  return { acknowledgedMs, goOn, stop: () => (stop.abort(), ended) };
}

async function statesOf(cluster: ProcessCluster): Promise<Set<string>> {
  const ids = new Set<string>();
  for (let cursor: string | null = ""; cursor !== null;) {
    const path: string = `/state?limit=1000${cursor && `&cursor=${encodeURIComponent(cursor)}`}`;
    const { body } = await cluster.call<{ States: { ID: string }[]; Cursor: string | null }>(path);
    for (const { ID } of body.States) ids.add(ID);
    cursor = body.Cursor;
  }
  return ids;
}

async function open(size: number, url: string): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.open(size, ["--backup-to", url]);
  onTestFinished(() => cluster.close());
  return cluster;
}

describe.runIf(needs("weed"))("with SeaweedFS", () => {
  let seaweed: Seaweed;
  beforeAll(async () => {
    seaweed = await Seaweed.open();
    for (const [name, value] of Object.entries(seaweed.env)) vi.stubEnv(name, value);
  });
  afterAll(async () => {
    vi.unstubAllEnvs();
    await seaweed.close();
  });

  test("the restore lacks no write that is older than two seconds", async () => {
    const url = `${seaweed.url}/prod backups/ü`;
    const cluster = await open(3, url);
    const load = startWriters(cluster);
    for (let changes = 0; changes < 2; changes++) {
      await load.goOn(1500);
      const leader = await cluster.leader();
      await cluster.kill(leader, "SIGKILL");
      await cluster.start(leader, ["--backup-to", url]);
    }
    await load.goOn(2500);
    const lostMs = performance.now();
    await Promise.all(cluster.ids.map((id) => cluster.kill(id, "SIGKILL")));
    await load.stop();
    await cluster.close();

    const root = mkdtempSync(join(tmpdir(), "slct-lost-"));
    const [file, dir, port] = [join(root, "archive"), join(root, "new"), await freeRun(1)];
    const restored = ProcessCluster.over(dir, port, 1);
    onTestFinished(() => restored.close().then(() => rmSync(root, { recursive: true })));
    // Credentials that may only read are enough.
    const fetched = await slct("", ["restore", "--from", url, "--to", file], undefined, seaweed.readerEnv);
    expect([fetched.err, fetched.code]).toEqual(["", 0]);
    const flags = ["--from", file, "--data", dir, "--nodes", "1", "--port", `${port}`];
    await promisify(execFile)(process.execPath, [restoreScript, ...flags]);
    await restored.startAll();
    const kept = await statesOf(restored);
    const lost = [...load.acknowledgedMs].filter(([id]) => !kept.has(id));
    const lossMs = lostMs - Math.min(lostMs, ...lost.map(([, ms]) => ms));
    console.log(`lost ${lost.length} of ${load.acknowledgedMs.size} writes, from the last ${Math.round(lossMs)} ms`);
    expect(lossMs).toBeLessThan(lossMsMax);
  });

  test("a store that hangs fails no write, and the backup catches up by itself", async () => {
    const cluster = await open(1, `${seaweed.url}/hanging`);
    const backup = async () => (await cluster.call<ClusterOut>("/cluster")).body.Backup;
    await waitFor("the first snapshot", async () => ((await backup())?.Index ?? 0) > 0);
    seaweed.freeze();
    onTestFinished(() => seaweed.thaw());
    const load = startWriters(cluster);
    await waitFor("a lag", async () => ((await backup())?.LagMs ?? 0) > 3000);
    await load.goOn(100);
    const ends = await load.stop();
    expect(ends.map((end) => end.status === "rejected" && (end.reason as Error).name)).toEqual(
      Array.from({ length: writers }, () => "AbortError"),
    );
    seaweed.thaw();
    await waitFor("the backup to catch up", async () => (await backup())?.LagMs === 0);
  });

  test.for([
    ["a missing bucket", "s3://no-such-bucket", {}, /no-such-bucket.*(does not exist|no bucket)/i],
    ["a wrong secret", "", { AWS_SECRET_ACCESS_KEY: "wrong-secret" }, /AWS_SECRET_ACCESS_KEY/],
  ] as const)("%s is named by the alarm and by verify", async ([, given, variables, cause]) => {
    const [url, env] = [given || `${seaweed.url}/refused`, { ...seaweed.env, ...variables }];
    for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
    const { api } = (await open(1, url)).member("n1");
    const status = await waitFor("the alarm", async () => {
      const { code, out } = await slct(api, ["status"]);
      return code === 1 && out;
    });
    const verified = await slct("", ["backup", "verify", url], undefined, env);
    for (const text of [status, verified.err]) {
      expect(text).toMatch(cause);
      expect(text).not.toContain(env["AWS_SECRET_ACCESS_KEY"]);
    }
    expect(status).toContain("n1 has the alarm backup_behind");
  });
});
