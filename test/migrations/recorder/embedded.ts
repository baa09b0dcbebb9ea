/** Writes `embedded.tar.gz`: an embedded folder, its continuous backup, its archive and backup files, with large values. */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Client } from "../../../sdk/client.ts";
import type { embed, Embedded, EmbedOptions } from "../../../src/embedded/embed.ts";
import { waitFor } from "../../e2e/harness.ts";
import { keepTimes, largeBytes, largeText, pathsIn, reportOf, siteMark } from "../contents/reports.ts";
import { has, hasValuesFile } from "../fixtures.ts";
import type { Release } from "./release.ts";

type Slct = (...args: string[]) => string;

export async function recordEmbedded(release: Release, site: string): Promise<void> {
  const { dir, endpointFile, store, keyFile, archive, backups } = pathsIn(site);
  // Without a store, the large values of this run go into the embedded folder.
  await withNode(release, { dir }, async (client, slct) => {
    await complete(client, "first");
    slct("run", "export", "--to", archive, "--until", "now");
  });
  writeFileSync(keyFile, `${randomBytes(32).toString("hex")}\n`, { mode: 0o600 });
  await withNode(release, { dir, backupTo: store, backupKeyFile: keyFile, valuesTo: store }, async (client, slct) => {
    // The backup then has the first run in its snapshot, and the others only in its log.
    await waitFor("the snapshot", () => slct("status").includes("up to date"));
    await complete(client, "ended");
    await begin(client, "open");
    if (has(release.version, "valuesInBackups")) slct("backup", backups[0]);
  });
  if (hasValuesFile(release.version)) {
    const other = join(site, "other");
    // Below cluster version 4, the command writes the large values into a second file.
    await withNode(release, { dir: other, clusterVersionMax: 3 }, async (client, slct) => {
      await begin(client, "open");
      slct("backup", backups[1]);
    });
    rmSync(other, { recursive: true });
  }
  writeFileSync(endpointFile, readFileSync(endpointFile, "utf8").replaceAll(site, siteMark));
  release.save("embedded.tar.gz", site);
}

async function withNode(
  { sdk, main, load }: Release,
  options: EmbedOptions,
  work: (client: Client, slct: Slct) => Promise<void>,
): Promise<void> {
  const own = await load<{ embed: typeof embed }>("src/embedded/embed.js");
  const { client, endpoint, token, close }: Embedded = await own.embed({
    logSegmentBytes: 1024 * 1024,
    ...keepTimes,
    ...options,
  });
  const worker = sdk.worker({ workflows: [reportOf(sdk, () => undefined)], client });
  const env = { ...process.env, SLCT_ENDPOINTS: endpoint, SLCT_TOKEN: token };
  try {
    await work(client, (...args) => execFileSync(process.execPath, [main, ...args], { env, encoding: "utf8" }));
  } finally {
    await worker.stop();
    await close();
  }
}

async function begin(client: Client, key: string) {
  const run = await client.start({ name: "report", version: "1" }, largeText(`draft of report/${key}`), { id: key });
  await run.vars({ until: (vars) => vars["isReady"] });
  await run.tell("photo", largeBytes(`photo of ${run.id}`));
  return run;
}

async function complete(client: Client, key: string): Promise<void> {
  const run = await begin(client, key);
  await run.tell("approval", "ada");
  await run.result();
}
