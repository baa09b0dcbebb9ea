/** Opens the embedded folder of each release with today's build, with its large values, its continuous backup and its archive. */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { gunzipSync } from "node:zlib";
import { describe, expect, test } from "vitest";
import type { Client } from "../../../sdk/client.ts";
import { typed, worker, workflow } from "../../../sdk/sdk.ts";
import { freePorts } from "../../../src/node/free-ports.ts";
import { mainFile } from "../../../src/cli/local/node-process.ts";
import type { Endpoint } from "../../../src/embedded/endpoint-file.ts";
import { newestVersion } from "../../../protocol/frozen/versions.ts";
import { needs } from "../../needs.ts";
import { waitFor } from "../../e2e/harness.ts";
import { keepTimes, pathsIn, reportOf, resultOf, siteMark } from "../contents/reports.ts";
import { openedAt, setClock } from "../contents/clock.ts";
import { has, hasValuesFile, releases, unpack } from "../fixtures.ts";
import { embedded, endpointOf, newProject } from "../../e2e/embedded/folders.ts";

interface Verified {
  readonly Index: number;
  /** Of the log, behind the snapshot. */
  readonly Entries: number;
  readonly MissingValues: readonly { readonly NeededBy: readonly string[] }[];
}

setClock(openedAt);
const run = promisify(execFile);

/** The folder gets the paths of its new place, and ports that are free here. */
async function unpackSite(version: string) {
  const { project } = newProject();
  const paths = pathsIn(project);
  await unpack(version, "embedded.tar.gz", project);
  const endpoint = JSON.parse(readFileSync(paths.endpointFile, "utf8").replaceAll(siteMark, project)) as Endpoint;
  const [port, controlPort] = await freePorts(2, new Set());
  const control = { ...endpoint.control, port: controlPort };
  writeFileSync(paths.endpointFile, JSON.stringify({ ...endpoint, port, control }));
  return paths;
}

async function slct(args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
  return (await run(process.execPath, [mainFile, ...args], { env: { ...process.env, ...env } })).stdout;
}

async function verify({ store, keyFile }: ReturnType<typeof pathsIn>): Promise<Verified> {
  return JSON.parse(await slct(["backup", "verify", store, "--backup-key-file", keyFile, "-o", "json"])) as Verified;
}

/** Hashes stand for the values, because a difference between large values would fill the screen. */
function digestOf(result: unknown): string[] {
  const hashOf = (value: string | Uint8Array) => createHash("sha256").update(value).digest("hex");
  const members = Object.entries(result as Record<string, string | Uint8Array>);
  return members.map(([name, value]) => `${name}: ${value.constructor.name} ${hashOf(value)}`);
}

async function expectResult(client: Client, id: string, approver: string): Promise<void> {
  expect(digestOf(await client.run(id).result()), id).toEqual(digestOf(resultOf(id, approver)));
}

async function expectOpenRunToContinue(client: Client): Promise<void> {
  const steps: string[] = [];
  const running = worker({ workflows: [reportOf({ typed, workflow }, (name) => steps.push(name))], client });
  try {
    await client.run("report/open").tell("approval", "bob");
    await expectResult(client, "report/open", "bob");
  } finally {
    await running.stop();
  }
  expect(steps, "only the last step was left").toEqual(["print"]);
}

function archivedIds(archive: string): string[] {
  const names = readdirSync(archive, { recursive: true, encoding: "utf8" }).filter((name) =>
    name.endsWith(".jsonl.gz"),
  );
  const text = names.sort().map((name) => gunzipSync(readFileSync(join(archive, name))));
  const lines = Buffer.concat(text).toString().trimEnd().split("\n");
  return lines.map((line) => (JSON.parse(line) as { ID: string }).ID);
}

describe.runIf(needs("tar")).for(releases.filter((release) => has(release, "embedded")))("release %s", (version) => {
  test("its embedded folder continues with its options, runs, large values, backup and archive", async () => {
    const paths = await unpackSite(version);
    const { client, endpoint, token, close } = await embedded({ dir: paths.dir });
    expect(endpointOf(paths.dir).settings).toEqual({
      SLCT_RETENTION_MS: String(keepTimes.retentionMs),
      SLCT_BACKUP_KEEP: keepTimes.backupKeep,
      SLCT_VALUES_KEEP: keepTimes.valuesKeep,
      SLCT_BACKUP_TO: paths.store,
      SLCT_BACKUP_KEY_FILE: paths.keyFile,
      SLCT_VALUES_TO: paths.store,
    });
    await waitFor("the rise", async () => (await client.cluster()).ClusterVersion === newestVersion);
    await expectResult(client, "report/first", "ada");
    await expectResult(client, "report/ended", "ada");
    await expectOpenRunToContinue(client);

    expect(archivedIds(paths.archive)).toEqual(["report/first"]);
    await slct(["run", "export", "--to", paths.archive, "--until", "now"], {
      SLCT_ENDPOINTS: endpoint,
      SLCT_TOKEN: token,
    });
    expect(archivedIds(paths.archive)).toEqual(["report/first", "report/ended", "report/open"]);

    const { headers } = await fetch(`${endpoint}/state`, { headers: { authorization: `Bearer ${token}` } });
    const lastIndex = Number(headers.get("slct-index") ?? NaN);
    await close();
    expect((await verify(paths)).Index).toBeGreaterThanOrEqual(lastIndex);
  });

  test("its encrypted continuous backup names any values that it lacks, and restores the runs that are only in its log", async () => {
    const paths = await unpackSite(version);
    const { dir, store, keyFile } = paths;
    rmSync(dir, { recursive: true });
    // The check applies these entries, and compares the records with the hashes that the release has computed.
    const { code, stdout } = await verify(paths).then(
      (verified) => ({ code: 0, stdout: JSON.stringify(verified) }),
      (error: unknown) => error as { code: number; stdout: string },
    );
    const { Entries, MissingValues } = JSON.parse(stdout) as Verified;
    expect(Entries).toBeGreaterThan(20);
    // The first run had its values in the folder, and 0.4.0 did not back them up.
    const holders = new Set(MissingValues.map(({ NeededBy }) => NeededBy.at(-1)));
    expect([code, ...holders]).toEqual(has(version, "valuesInBackups") ? [0] : [65, "report/first"]);

    const restore = ["restore", "--from", store, "--backup-key-file", keyFile, "--embedded", dir];
    await slct(code === 0 ? restore : [...restore, "--allow-missing-values"]);
    const { client } = await embedded({ dir, release: true, valuesTo: store, ...keepTimes });
    expect(await client.run("report/first").get()).toMatchObject({ Status: "completed" });
    if (has(version, "valuesInBackups")) await expectResult(client, "report/first", "ada");
    await expectResult(client, "report/ended", "ada");
    await expectOpenRunToContinue(client);
  });

  if (has(version, "valuesInBackups"))
    test.for<0 | 1>(hasValuesFile(version) ? [0, 1] : [0])(
      "its backup file %i restores a run with its large values",
      async (which) => {
        const { dir, backups, store } = await unpackSite(version);
        for (const folder of [dir, store.replace("file:", "")]) rmSync(folder, { recursive: true });
        await slct(["restore", "--from", backups[which], "--embedded", dir]);
        await expectOpenRunToContinue((await embedded({ dir, release: true, ...keepTimes })).client);
      },
    );
});
