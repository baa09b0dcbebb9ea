/**
 * What tokens with their log of changes cost, and what encrypted links cost, for small creates.
 *
 * A closed and an open cluster run at the same time, because the machine varies more from second to second than they differ.
 */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { hashOf } from "../../../api/access/tokens.js";
import type { Found, Values } from "../figures.js";
import { median } from "../load/statistics.js";
import { create } from "../load/workloads.js";
import { measure } from "../measure.js";
import { isChosen, type BenchOptions } from "../options.js";
import { SlctCluster } from "../slct.js";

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
  const on = (cluster: SlctCluster) => measure(cluster, create("create 256 B", 256, connections), options);
  for (const [name, closing] of Object.entries(closings)) {
    if (!isChosen(name, options.only)) continue;
    const rounds: { closed: Values; open: Values }[] = [];
    for (let round = 0; round < options.rounds; round++) {
      const clusters = [
        await SlctCluster.open({ dir: join(dir, `${name}-${round}`), ...closing }),
        await SlctCluster.open({ dir: join(dir, `without-${name}-${round}`) }),
      ] as const;
      try {
        const [closed, open] = await Promise.all([on(clusters[0]), on(clusters[1])]);
        rounds.push({ closed, open });
      } finally {
        await Promise.all(clusters.map((cluster) => cluster.stop()));
      }
    }
    const ratios = (value: string) => rounds.map(({ closed, open }) => Number(closed[value]) / Number(open[value]));
    const [rates, cpus] = [ratios("perSecond"), ratios("cpuMicrosPerOp")];
    found(`${name}, c=${connections}`, { ratio: median(rates), cpuRatio: median(cpus), rates, cpus });
  }
}
