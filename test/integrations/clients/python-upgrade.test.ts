/** A Python workflow begins on the host of a released node, and continues while the node and then the worker are upgraded. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { createClient } from "../../../sdk/client.js";
import { openCluster } from "../../../src/cli/local/cluster-file.js";
import { freeRun } from "../../../src/cli/local/free-ports.js";
import { mainFile } from "../../../src/cli/local/node-process.js";
import { projectDir } from "../../../src/cli/local/project.js";
import { needs } from "../../needs.js";
import { start } from "../../e2e/embedded/folders.js";
import { ProcessCluster, waitFor } from "../../e2e/harness.js";

const released = join(projectDir, "test/released/0.4.0/build");
const program = join(projectDir, "test/e2e/released/ledger.py");

test.runIf(needs("python3.11"))("a Python workflow of 0.4.0 continues, and no step runs again", async () => {
  const cluster = ProcessCluster.over(mkdtempSync(join(tmpdir(), "slct-e2e-")), await freeRun(1), 1);
  onTestFinished(() => cluster.close());
  await openCluster(cluster.dir, { nodes: 1, port: cluster.port });
  await cluster.startBuild("n1", join(released, "src/main.js"));
  const { api } = cluster.member("n1");
  const client = createClient(api);
  const startWorker = (PYTHONPATH: string) => start(cluster.dir, ["python3.11", program, api], { PYTHONPATH });
  const untilItWaits = () => waitFor("the next wait", async () => (await client.getState(run.id)).Status === "waiting");

  const old = startWorker(join(released, "python.zip"));
  const run = await client.start({ name: "ledger", version: "1" }, "booked first");
  await old.printed(/booked first/);
  await untilItWaits();

  await cluster.stopAll();
  await cluster.startBuild("n1", mainFile);
  await client.tell(run.id, "entry", "booked second");
  await old.printed(/booked second/);
  await untilItWaits();

  old.child.kill();
  expect(await old.ended).toBe(0);
  const today = startWorker(join(projectDir, "python"));
  await client.tell(run.id, "entry", "booked third");
  expect(await client.result(run)).toEqual(["BOOKED FIRST", "BOOKED SECOND", "BOOKED THIRD"]);
  await today.printed(/booked third/);
  expect(old.output().match(/booked \w+/g)).toEqual(["booked first", "booked second"]);
  expect(today.output().match(/booked \w+/g)).toEqual(["booked third"]);
});
