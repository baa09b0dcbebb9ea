/**
 * Asks a real node as KEDA's `metrics-api` scaler does, with the settings of deploy/keda.yaml. The rules of the figure:
 * test/api/http/backlog.test.ts.
 */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, onTestFinished, test } from "vitest";
import { activity, createClient, worker, workflow } from "../../../sdk/sdk.ts";
import { projectDir } from "../../../src/cli/local/project.ts";
import { manifestsIn, shipped } from "../../deploy/files.ts";
import { needs } from "../../needs.ts";
import { waitFor } from "../../e2e/harness.ts";
import { startSingleNode } from "../../e2e/single-node.ts";

interface Trigger {
  readonly type: string;
  readonly authenticationRef: { readonly name: string };
  readonly metadata: { readonly url: string; readonly valueLocation: string; readonly authMode: string };
}

const [deployment, authentication, scaled] = manifestsIn(shipped("keda.yaml"));
const { triggers } = scaled?.spec as { triggers: [Trigger] };
const [{ metadata: scaler }] = triggers;

test("the objects name each other, and an address of the map", () => {
  const { host, hostname } = new URL(scaler.url);
  expect(scaled?.spec).toMatchObject({
    scaleTargetRef: deployment?.metadata,
    triggers: [{ type: "metrics-api", authenticationRef: authentication?.metadata, metadata: { authMode: "bearer" } }],
  });
  expect(authentication?.spec).toMatchObject({ secretTargetRef: [{ parameter: "token" }] });
  expect(JSON.stringify(deployment)).toContain(`"http://${host}"`);
  const names = manifestsIn(shipped("map.yaml")).map(({ metadata }) => `${metadata.name}.${metadata.namespace}.svc`);
  expect(names).toContain(hostname);
});

test("the backlog is above zero during a long step, behind a limit and after a timer, and zero when idle", async () => {
  const { url, client, ask, backlog } = await openShop();
  let endStep: (() => void) | undefined;
  const order = workflow("order", { version: 1, concurrency: 1 }, async (p, isLong: boolean) => {
    if (isLong) await p.step("pack", () => new Promise<void>((resolve) => (endStep = resolve)));
    await p.select({ never: p.recv("never") });
  });
  const serve = () => {
    const running = worker({ workflows: [order], client });
    onTestFinished(() => running.stop());
    return running;
  };

  await client.start("invoice");
  await createClient({ endpoints: url, token: "admin", namespace: "other" }).start("order");
  expect(await backlog(), "only other deployments have work").toBe(0);
  const first = await client.start(order, true);
  expect(await backlog(), "before the first worker").toBe(1);

  const running = serve();
  const end = await waitFor("the step", () => endStep);
  const second = await client.start(order, false);
  expect(await backlog(), "during a long step").toBe(1);
  end();
  await waitFor("an idle worker", async () => (await backlog()) === 0);
  await running.stop();

  await first.terminate();
  expect(await backlog(), "behind a limit, without a worker").toBe(1);
  await second.terminate();
  expect(await backlog()).toBe(0);

  await client.start(order, false, { startAt: Date.now() + 500 });
  await waitFor("a backlog after the timer", async () => (await backlog()) === 1);
  serve();
  await waitFor("no backlog", async () => (await backlog()) === 0);

  expect((await ask("narrow")).status, "a token that lacks one of the types").toBe(403);
  expect((await ask("wrong")).status).toBe(401);
});

test.runIf(needs("python3.11"))("it counts the steps and the activities of a Python worker", async () => {
  const { url, client, backlog } = await openShop();
  const variables = { SLCT_ENDPOINTS: url, SLCT_NAMESPACE: "shop", SLCT_TOKEN: "worker" };
  const python = spawn("python3.11", [join(projectDir, "test/integrations/services/keda-worker.py")], {
    env: { ...process.env, ...variables, PYTHONPATH: join(projectDir, "python") },
    stdio: ["pipe", "pipe", "inherit"],
  });
  onTestFinished(() => void python.kill("SIGKILL"));
  const lines = createInterface({ input: python.stdout })[Symbol.asyncIterator]();

  const starts = { step: () => client.start("order"), activity: () => client.start(activity("mail", "send"), null) };
  for (const [name, start] of Object.entries(starts)) {
    const run = await start();
    expect((await lines.next()).value).toBe(name);
    expect(await backlog()).toBe(1);
    python.stdin.write("\n");
    await run.result();
    expect(await backlog()).toBe(0);
  }
});

async function openShop() {
  const rights = { admin: "admin", worker: "write shop:", keda: "read shop:", narrow: "read shop:order/" };
  const { url } = await startSingleNode(rights);
  const { pathname, search } = new URL(scaler.url);
  const ask = (token: string) => fetch(url + pathname + search, { headers: { authorization: `Bearer ${token}` } });
  const backlog = async () => {
    const response = await ask("keda");
    expect(response.status).toBe(200);
    return ((await response.json()) as Record<string, unknown>)[scaler.valueLocation];
  };
  return { url, client: createClient({ endpoints: url, token: "worker", namespace: "shop" }), ask, backlog };
}
