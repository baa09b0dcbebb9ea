/** Many calls that share an abort signal. Node.js warns of a leak when a signal has more than ten listeners. */
import { getEventListeners } from "node:events";
import { expect, test } from "vitest";
import { sleep } from "../../../sdk/client/clock.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const many = <T>(make: (n: number) => T) => Array.from({ length: 20 }, (_, n) => make(n));

test("calls and pauses have one listener together, and none when they are over", async () => {
  const { signal } = new AbortController();
  const calls = many((n) => [cluster.client.hasState(`a/${n}`, { signal }), sleep(cluster.time, n + 1, signal)]);
  expect(getEventListeners(signal, "abort")).toHaveLength(1);
  await cluster.complete(Promise.all(calls.flat()));
  expect(getEventListeners(signal, "abort")).toHaveLength(0);
});

test("an abort ends all that are open, also after others have ended", async () => {
  const stop = new AbortController();
  const { signal } = stop;
  await cluster.client.hasState("a/1", { signal });
  const waits = many((n) => cluster.client.recv(`c${n}`, { wait: "1m", signal }).catch((error: unknown) => error));
  await cluster.client.hasState("a/1", { signal });
  expect(getEventListeners(signal, "abort")).toHaveLength(1);
  stop.abort("enough");
  expect(await Promise.all(waits)).toEqual(many(() => "enough"));
});
