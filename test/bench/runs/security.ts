/** What tokens with their log of changes cost, and what encrypted links cost: small creates, alternately with an open cluster. */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { hashOf } from "../../../api/access/tokens.js";
import type { Found } from "../figures.js";
import { create } from "../load/workloads.js";
import { measure } from "../measure.js";
import { isChosen, type BenchOptions } from "../options.js";
import { SlctCluster } from "../slct.js";
import { measureInTurns } from "../turns.js";

export async function security(dir: string, options: BenchOptions, found: Found): Promise<void> {
  const secret = randomBytes(32).toString("hex");
  const file = (name: string, text: string) => {
    writeFileSync(join(dir, name), text, { mode: 0o600 });
    return join(dir, name);
  };
  const closings = {
    tokens: { flags: ["--tokens-file", file("hashes", `load metrics write * ${hashOf(secret)}`)], token: secret },
    links: { flags: ["--peer-key-file", file("keys", secret), "--peer-tls", "require"] },
  };
  const [connections = 64] = options.connections;
  const on = (cluster: SlctCluster) => () => measure(cluster, create("create 256 B", 256, connections), options);
  for (const [name, closing] of Object.entries(closings)) {
    if (!isChosen(name, options.only)) continue;
    // Both are new, because a cluster that holds more states is slower.
    const open = await SlctCluster.open({ dir: join(dir, `without-${name}`) });
    const closed = await SlctCluster.open({ dir: join(dir, name), ...closing });
    try {
      found(`${name}, c=${connections}`, await measureInTurns({ ours: on(closed), peers: on(open) }, options.rounds));
    } finally {
      await Promise.all([open.stop(), closed.stop()]);
    }
  }
}
