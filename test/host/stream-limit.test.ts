/** A limit that workflow code exceeds is a bug, so it pauses the run. */
import { expect, test } from "vitest";
import { waitFor } from "../e2e/harness.ts";
import { hostedCluster, Scripted, type Code } from "./scripted.ts";

test("a step of a host that publishes to a 101st stream gives its code no Failure", async () => {
  const { cluster, host } = hostedCluster();
  const oneStep: Code = function* () {
    const retry = { attempts: 1, exhausted: "pause" };
    return (yield { Do: "step", Name: "slct.publish", Options: { retry } })["Error"];
  };
  const worker = await Scripted.open(host, { oneStep }, { attempt: () => undefined });
  const run = await cluster.client.start("oneStep", null);
  const { N } = await waitFor("the attempt", () => worker.all("attempt")[0]);
  for (let n = 0; n <= 100; n++) worker.send({ Is: "publish", N, Stream: `s${n}`, WithResult: true });
  worker.send({ Is: "ended", N });
  const status = await waitFor("the end or the pause", async () => {
    const { Status } = await run.get();
    return Status === "completed" || Status === "paused" ? Status : undefined;
  });
  expect(status).toBe("paused");
});
