/**
 * Writes the fixtures of a release with its own node, worker and command. It takes a built checkout, and optionally
 * the fixtures to write:
 *
 *     node test/migrations/recorder/record.ts ../released [cluster] [node] [embedded]
 */
import { mkdirSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { recordedAt, setClock } from "../contents/clock.ts";
import { fixtureOf, has } from "../fixtures.ts";
import { recordCluster } from "./cluster.ts";
import { recordEmbedded } from "./embedded.ts";
import { recordNode } from "./node.ts";
import { openRelease } from "./release.ts";

const [checkout = "", ...wanted] = process.argv.slice(2);
setClock(recordedAt);
const release = await openRelease(checkout);
mkdirSync(fixtureOf(release.version, "."), { recursive: true });

// The cluster is last, because its worker cannot stop: it has steps that never end.
const embedded = has(release.version, "embedded") ? { embedded: recordEmbedded } : {};
for (const [name, record] of Object.entries({ node: recordNode, ...embedded, cluster: recordCluster })) {
  if (wanted.length > 0 && !wanted.includes(name)) continue;
  const dir = realpathSync(mkdtempSync(join(tmpdir(), "slct-recorder-")));
  await record(release, dir);
  rmSync(dir, { recursive: true, force: true });
}
process.exit(0);
