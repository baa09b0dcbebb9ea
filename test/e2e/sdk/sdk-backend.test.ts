/**
 * The service as what keeps processes: started by one command, on an empty directory, and killed in the middle.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { afterEach, expect, test } from "vitest";
import { mainFile } from "../../../src/cli/local/node-process.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { createClient } from "../../../sdk/client.ts";
import { workflow, worker, type Worker } from "../../../sdk/sdk.ts";
import { ProcessCluster, waitFor } from "../harness.ts";

const resultWithinMs = 60_000;

const children: ChildProcess[] = [];
const workers: Worker[] = [];
afterEach(async () => {
  for (const one of workers.splice(0)) await one.stop();
  for (const child of children.splice(0)) {
    if (child.exitCode === null && child.kill("SIGTERM")) await once(child, "exit");
  }
});

const greet = workflow("backend-greet", { version: 1 }, async (p, name: string) => {
  p.vars["name"] = await p.step("name", () => name.toUpperCase());
  await p.sleep("2s");
  return `Hello ${await p.recv<string>(`backend-${name}`)}`;
});

function startWorker(endpoints: readonly string[]): Worker {
  const one = worker({ workflows: [greet], endpoints, lease: "2s", grace: "1s" });
  workers.push(one);
  return one;
}

test("P2 one command starts the service, and nothing has to be made before it is used", async () => {
  const port = await freeRun(1);
  const child = spawn(process.execPath, [mainFile, "dev", "--port", String(port)], { stdio: "ignore" });
  children.push(child);
  const endpoints = [`http://127.0.0.1:${port}`];
  const client = createClient({ endpoints, retry: { timeoutMs: resultWithinMs } });
  await waitFor("the node", () => client.ready().then(() => true));
  startWorker(endpoints);
  const started = await client.start(greet, "ada");
  await client.send("backend-ada", "Ada", { wait: "30s" });
  expect(await started.result({ wait: resultWithinMs })).toBe("Hello Ada");
});

test("P1 P4 the service keeps processes, timers and results: in a directory that was empty, over its own death", async () => {
  const cluster = await ProcessCluster.open(1);
  try {
    const endpoints = [cluster.member("n1").api];
    const client = createClient({ endpoints, retry: { timeoutMs: resultWithinMs } });
    const first = startWorker(endpoints);
    const started = await client.start(greet, "bob", { id: "bob" });
    await waitFor("the step", async () => (await client.run(started.id).vars())["name"] === "BOB");
    await first.stop();
    await cluster.kill("n1", "SIGKILL");
    await cluster.start("n1");
    expect(await client.run(started.id).vars()).toEqual({ name: "BOB" });
    startWorker(endpoints);
    await client.send("backend-bob", "Bob", { wait: "30s" });
    expect(await started.result({ wait: resultWithinMs })).toBe("Hello Bob");
    await cluster.kill("n1", "SIGKILL");
    await cluster.start("n1");
    expect(await client.run(started.id).result({ wait: 0 })).toBe("Hello Bob");
    expect(await client.start(greet, "bob", { id: "bob" })).toEqual({ id: started.id, created: false });
  } finally {
    for (const one of workers.splice(0)) await one.stop();
    await cluster.close();
  }
});
