/**
 * Makes `embedded.tar.gz` of a release from 0.4.0 on, with the SDK, the embedded node and the command in its folder:
 *
 *     npm run build && node dist/test/e2e/released/make-embedded.js 0.4.0
 */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Client } from "../../../sdk/client.js";
import { projectDir } from "../../../src/cli/local/project.js";
import type { embed, Embedded, EmbedOptions } from "../../../src/embedded/embed.js";
import { waitFor } from "../harness.js";
import { keepTimes, largeBytes, largeText, pathsIn, reportOf, siteMark } from "./reports.js";
import type { Release } from "./shop.js";

const folder = join(projectDir, "test/released", process.argv[2] ?? "");
const release = (await import(pathToFileURL(join(folder, "build/sdk.js")).href)) as Release & { embed: typeof embed };
const report = reportOf(release, () => undefined);
const site = realpathSync(mkdtempSync(join(tmpdir(), "slct-released-")));
const { dir, endpointFile, store, keyFile, archive } = pathsIn(site);

async function withNode(options: EmbedOptions, work: (embedded: Embedded) => Promise<void>): Promise<void> {
  const embedded = await release.embed({ dir, logSegmentBytes: 1024 * 1024, ...keepTimes, ...options });
  const worker = release.worker({ workflows: [report], client: embedded.client });
  try {
    await work(embedded);
  } finally {
    await worker.stop();
    await embedded.close();
  }
}

async function begin(client: Client, key: string): Promise<string> {
  const { id } = await client.start(report, largeText(`draft of report/${key}`), { id: key });
  await client.vars(id, { until: (vars) => vars["isReady"] });
  await client.tell(id, "photo", largeBytes(`photo of ${id}`));
  return id;
}

async function complete(client: Client, key: string): Promise<void> {
  const id = await begin(client, key);
  await client.tell(id, "approval", "ada");
  await client.result(id);
}

function slct({ endpoint, token }: Embedded, ...args: string[]): string {
  const env = { ...process.env, SLCT_ENDPOINTS: endpoint, SLCT_TOKEN: token };
  return execFileSync(process.execPath, [join(folder, "build/src/main.js"), ...args], { env, encoding: "utf8" });
}

try {
  // Without a store, the large values of this run go into the embedded folder.
  await withNode({}, async (embedded) => {
    await complete(embedded.client, "first");
    slct(embedded, "run", "export", "--to", archive, "--until", "now");
  });
  writeFileSync(keyFile, `${randomBytes(32).toString("hex")}\n`, { mode: 0o600 });
  await withNode({ backupTo: store, backupKeyFile: keyFile, valuesTo: store }, async (embedded) => {
    // The backup then has the first run in its snapshot, and the others only in its log.
    await waitFor("the snapshot", () => slct(embedded, "status").includes("up to date"));
    await complete(embedded.client, "ended");
    await begin(embedded.client, "open");
  });
  writeFileSync(endpointFile, readFileSync(endpointFile, "utf8").replaceAll(site, siteMark));
  execFileSync("tar", ["-czf", join(folder, "embedded.tar.gz"), "--exclude=node.log", "-C", site, "."]);
} finally {
  rmSync(site, { recursive: true, force: true });
}
