/** The finished items of a map take little of a host's memory, also in a replay. */
import { expect, test } from "vitest";
import { hostedCluster, Scripted, type Code } from "./scripted.ts";

test.for([
  { count: 100, length: 200_000, heldBytesMax: 2 ** 24 },
  { count: 1000, length: 1, heldBytesMax: 2 ** 19 },
])("$count items with results of $length characters", async ({ count, length, heldBytesMax }) => {
  const { cluster, host } = hostedCluster({ heldBytesMax });
  const ingest: Code = function* () {
    let total = 0;
    let finish: object[] = [];
    yield { Do: "map", Op: "1", Count: count, Concurrency: 1 };
    for (let n = 1; n <= count; n++) {
      const begin = [...finish, { Do: "item", Op: `1.${n}` }, { Do: "step", Op: `1.${n}.1`, Name: "embed" }];
      total += String((yield begin as never)["Value"]).length;
      finish = [{ Do: "finish", Op: `1.${n}` }];
    }
    yield [...finish, { Do: "finish", Op: "1" }, { Do: "select", Op: "2", Cases: [{ After: 1000 }] }] as never;
    return total;
  };
  const attempt = () => ({ Value: "x".repeat(length) });
  const worker = await Scripted.open(host, { ingest }, { attempt, hello: { Cached: 0 } });
  const run = await cluster.client.start("ingest", null);
  expect(await cluster.complete(run.result())).toBe(count * length);
  expect(worker.all("attempt")).toHaveLength(count);
  expect(worker.all("turns").some(({ Replay }) => Replay)).toBe(true);
});
