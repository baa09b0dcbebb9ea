/** A worker that is dead or frozen loses its processes within seconds. One that is alive keeps them. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { build } from "esbuild";
import { afterAll, beforeAll, expect, test, type TestContext } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { workflow, worker } from "../../../sdk/sdk.ts";
import { ProcessCluster, waitFor } from "../../e2e/harness.ts";
import { gauge } from "../../e2e/vitals.ts";

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.open(3, ["--callback-slots", "0"]);
});
afterAll(() => cluster.close());

const built = "test/e2e/sdk/heartbeat-worker.ts";
let count = 0;

/** A first worker has begun the step, and a second one would take it. */
async function begun(
  { onTestFinished }: TestContext,
  action: string,
  { nodes = cluster.ids, lease = "", program = built } = {},
) {
  const job = workflow<string, string>(`job${++count}`, { version: 1 }, (p) => p.step("work", () => "second worker"));
  const client = createClient(cluster.member(await cluster.leader()).api);
  const started = await client.start(job, action);
  const endpoints = nodes.map((id) => cluster.member(id).api).join();
  const first = spawn(process.execPath, [program, endpoints, job.name, lease]);
  onTestFinished(() => void first.kill("SIGKILL"));
  await once(first.stdout, "data");
  const rival = () => {
    const second = worker({ workflows: [job], client });
    onTestFinished(() => second.stop());
  };
  return { client, job, first, rival, result: (wait: number) => started.result({ wait }) };
}

test.concurrent.for(["SIGKILL", "SIGSTOP"])(
  "after %s another worker goes on long before the lease is over",
  async (signal, context) => {
    const { rival, result } = await begun(context, signal);
    rival();
    expect(await result(15_000)).toBe("second worker");
  },
);

test.concurrent("also if the worker is bundled and minified", async (context) => {
  const program = join(cluster.dir, "worker.cjs");
  await build({
    entryPoints: [built],
    outfile: program,
    platform: "node",
    bundle: true,
    minify: true,
    keepNames: true,
  });
  const { rival, result } = await begun(context, "SIGKILL", { program });
  rival();
  expect(await result(15_000)).toBe("second worker");
});

test.concurrent("a lease that the program has chosen lasts for its whole time", async (context) => {
  const { rival, result } = await begun(context, "SIGKILL", { lease: "12000" });
  rival();
  await expect(result(6000)).rejects.toMatchObject({ code: "not_ready" });
  expect(await result(20_000)).toBe("second worker");
});

test.concurrent("a step that blocks the event loop is not repeated", async (context) => {
  const { rival, result } = await begun(context, "block");
  rival();
  expect(await result(20_000)).toBe("first worker");
});

test.for([1, 3])(
  "a worker with %i endpoints keeps its step while its node is frozen, and after",
  async (known, context) => {
    const leader = await cluster.leader();
    const nodes = [...cluster.ids.filter((id) => id !== leader), leader].slice(0, known);
    const { first, rival, result } = await begun(context, "wait", { nodes });
    rival();
    for (const signal of ["SIGSTOP", "SIGCONT"] as const) {
      await cluster.kill(nodes[0] ?? "", signal);
      await expect(result(5000)).rejects.toMatchObject({ code: "not_ready" });
    }
    first.stdin.write("go");
    expect(await result(20_000)).toBe("first worker");
  },
);

test("a worker that wakes up does not begin what it was handed while it was frozen, and can stop", async (context) => {
  const { client, job, first, rival, result } = await begun(context, "end");
  await result(20_000);
  await waitFor("its poll", async () => (await gauge(cluster, "n1", "slct_demands")) === 1);
  first.kill("SIGSTOP");
  const next = await client.start(job, "SIGKILL");
  rival();
  expect(await next.result({ wait: 15_000 })).toBe("second worker");
  const exit = once(first, "exit");
  first.kill("SIGCONT");
  await Promise.race([once(first.stderr, "data"), exit]);
  first.kill("SIGTERM");
  expect(await exit).toEqual([0, null]);
});
