/**
 * Measures searches in one store of growing size, without HTTP and Raft: `node dist/tools/bench/search.js 10000 1000000`.
 * Each size adds 100 failed states with a label, spread among waiting ones.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { StateQuery } from "../../cluster/node.js";
import { listStates } from "../../cluster/requests/queries.js";
import { LevelStore } from "../../cluster/store/level-store.js";
import { keys } from "../../select/keys.js";
import { mix } from "../random.js";

const searches: Readonly<Record<string, Partial<StateQuery>>> = {
  failed: { status: "failed" },
  label: { labels: ["tenant=acme"] },
  longest: { prefix: "order/", status: "waiting", order: "oldest" },
  counts: { counts: true, limit: 1 },
};
const dir = mkdtempSync(join(tmpdir(), "slct-search-"));
const store = await LevelStore.open({ dir, overlayBytesMax: 16 << 20, onError: console.error });
for (const size of process.argv.slice(2).map(Number)) {
  for (let n = store.appliedIndex + 1; n <= size; n++) {
    const [id, nowMs] = [`order/${mix(1, n)}`, Date.now()];
    const kind = n % (size / 100) === 0 ? { status: "failed", labels: ["tenant=acme"] } : { status: "waiting" };
    store.put(keys.state(id), { id, selects: [], data: null, createdAtMs: nowMs, updatedAtMs: nowMs, ...kind });
    store.advance(n, 1);
    if (n % 10_000 === 0) await store.flush();
  }
  const times: string[] = [];
  for (const [name, query] of Object.entries(searches)) {
    const beganMs = performance.now();
    await listStates(store, { prefix: "", limit: 100, ...query }, Date.now());
    times.push(`${name} ${(performance.now() - beganMs).toFixed(1)} ms`);
  }
  console.log(`${size} states: ${times.join(", ")}; heap ${process.memoryUsage().heapUsed >> 20} MiB`);
}
await store.close();
rmSync(dir, { recursive: true });
