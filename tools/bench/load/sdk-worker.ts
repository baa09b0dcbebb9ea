/**
 * The measured worker of the SDK: `node sdk-worker.js <name> <processes> <endpoint…>`. It starts processes that do one
 * step after the other, and answers every message with its progress.
 */
import { createClient } from "../../../sdk/client.js";
import { process as durable, worker } from "../../../sdk/sdk.js";

export interface Progress {
  readonly steps: number;
  /** CPU time of this process, with all threads. */
  readonly cpuSeconds: number;
  /** Times between two steps of the same process, since the last message. */
  readonly gapsMs: readonly number[];
}

const [name = "", count = "1", ...endpoints] = process.argv.slice(2);
let steps = 0;
let gapsMs: number[] = [];

const counting = durable(name, { version: 1 }, async (p) => {
  let lastMs: number | undefined;
  const count = () => {
    const nowMs = performance.now();
    if (lastMs !== undefined) gapsMs.push(nowMs - lastMs);
    lastMs = nowMs;
    return ++steps;
  };
  await p.loop(0, async (n, inner) => {
    await inner.step("count", count);
    return n + 1;
  });
});

process.on("message", () => {
  const { user, system } = process.cpuUsage();
  process.send?.({ steps, cpuSeconds: (user + system) / 1e6, gapsMs } satisfies Progress);
  gapsMs = [];
});
process.once("disconnect", () => process.exit());

const client = createClient({ endpoints });
await Promise.all(Array.from({ length: Number(count) }, (_, n) => client.start(counting, null, { id: String(n) })));
worker({ processes: [counting], endpoints, concurrency: Number(count) });
