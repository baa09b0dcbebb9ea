/**
 * `slct bench`: pairs of clients pass values through channels without a buffer, so no channel or value stays behind.
 */
import { createHistogram } from "node:perf_hooks";
import { durationMs, type ResultOut } from "../../sdk/client.ts";
import { channelPath } from "../../sdk/client/states/channels.ts";
import { randomHex } from "../../sdk/client/http/request.ts";
import type { Shell } from "./shell.ts";

const partnerMs = 10_000;

export async function bench(
  { client, requester, out, signal }: Shell,
  { duration, pairs, bytes }: { readonly duration: string; readonly pairs: number; readonly bytes: number },
): Promise<void> {
  await client.health({ ready: true, signal });
  const post = (path: string, body?: object) =>
    requester.call<ResultOut>("POST", path, { signal }, { body, waitMs: partnerMs });
  const microseconds = createHistogram();
  const beganMs = performance.now();
  const endMs = beganMs + durationMs(duration);
  const pair = async () => {
    const path = channelPath(`bench/${randomHex(8)}`);
    do {
      const sentMs = performance.now();
      const Data = String(microseconds.count).padStart(bytes, "0");
      const [got] = await Promise.all([post(`${path}/recv`), post(`${path}/send`, { Data })]);
      if (got.Data !== Data) throw new Error(`${path} gave a value that was not sent`);
      microseconds.record(Math.ceil((performance.now() - sentMs) * 1000));
    } while (performance.now() < endMs);
  };
  await Promise.all(Array.from({ length: pairs }, pair));
  const Values = microseconds.count;
  const PerSecond = Math.round((Values * 1000) / (performance.now() - beganMs));
  const [P50Ms, P99Ms, MaxMs] = [50, 99, 100].map((share) => Math.round(microseconds.percentile(share) / 100) / 10);
  const text = `${Values} values, ${PerSecond} a second. Latency: p50 ${P50Ms} ms, p99 ${P99Ms} ms, max ${MaxMs} ms`;
  await out.done({ Values, PerSecond, P50Ms, P99Ms, MaxMs }, text);
}
