/** examples/cells between two real nodes that share nothing. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, onTestFinished, test } from "vitest";
import { billingWorkflows, ledger, shopWorkflows } from "../../../examples/cells/shop.ts";
import { createClient, worker, type Client, type Runnable } from "../../../sdk/sdk.ts";
import { builtFile } from "../../../src/cli/local/project.ts";
import { run } from "../../deploy/files.ts";
import { startSingleNode } from "../single-node.ts";

const orders = 20;
const wait = "90s";

test("each call runs once and each signal arrives once, although steps fail and workers are killed", async () => {
  const { shop, billing, urls } = await openCells();
  const books = await billing.start(ledger, null, { id: "today" });
  // The first order has no total, so its invoice fails.
  const totals = Array.from({ length: orders + 1 }, (_, n) => n);
  const runs = await Promise.all(totals.map((total) => shop.start("order", { total, day: "today" })));

  const failedSteps: string[] = [];
  const startWorker = (side: string, ...fatalStep: string[]) => {
    const program = join(import.meta.dirname, "faulty-worker.ts");
    const child = spawn(process.execPath, [program, side, ...urls, ...fatalStep], {
      stdio: ["ignore", "pipe", "ignore"],
    });
    onTestFinished(() => void child.kill("SIGKILL"));
    createInterface({ input: child.stdout }).on("line", (name) => failedSteps.push(name));
    return child;
  };
  const replaceAfter = async (side: string, steps: readonly string[]) => {
    for (const step of steps) expect(await once(startWorker(side, step), "exit")).toEqual([null, "SIGKILL"]);
    startWorker(side);
  };
  await Promise.all([replaceAfter("shop", ["call invoice", "book"]), replaceAfter("billing", ["answer"])]);

  const [failed, ...billed] = runs;
  await expect(failed?.result({ wait })).rejects.toMatchObject({ code: "bad_total", message: "cannot bill 0 EUR" });
  expect(await Promise.all(billed.map((one) => one.result({ wait })))).toEqual(
    totals.slice(1).map((total) => `invoice over ${total} EUR`),
  );
  const close = () => books.tell("entry", null, { requestId: "close" });
  await close();
  expect((await books.result({ wait })).sort()).toEqual(billed.map(({ id }) => id).sort());
  await expect(close(), "a signal that is repeated after it has ended its run").resolves.toBeUndefined();

  const wrappers = (await billing.listRuns({ type: "invoice.call" })).Runs;
  await Promise.all(wrappers.map(({ ID }) => billing.run(ID).result({ wait })));
  expect(wrappers).toHaveLength(runs.length);
  expect((await billing.listRuns({ type: "invoice" })).Runs).toHaveLength(runs.length);
  expect(new Set(failedSteps)).toEqual(new Set(["call invoice", "answer", "book"]));
});

test("a call ends with its timeout while the other cell is down or has no worker, and a wrong cell refuses it", async () => {
  const { shop, billing, urls, billingNode } = await openCells();
  const orderWith = async (client: Client, timeout: string) => {
    const running = serve(shopWorkflows(client, timeout), shop);
    const started = await shop.start("order", { total: 1, day: "today" });
    return started.result({ wait }).finally(() => running.stop());
  };
  const misdirected = createClient({ endpoints: urls[0], namespace: "billing", token: "billing" });
  await expect(orderWith(misdirected, "1h")).rejects.toMatchObject({ code: "unauthorized" });
  await expect(orderWith(billing, "500ms")).rejects.toMatchObject({ code: "timeout" });

  await billingNode.kill();
  await expect(orderWith(billing, "500ms")).rejects.toMatchObject({ code: "timeout" });

  // A call with enough time outlasts the outage.
  const late = orderWith(billing, "1h");
  await billingNode.start();
  await billing.start(ledger, null, { id: "today" });
  serve(billingWorkflows(shop), billing);
  expect(await late).toBe("invoice over 1 EUR");
});

test("the example tells what it should", async () => {
  const nodes = await Promise.all([startSingleNode(), startSingleNode()]);
  const { stdout } = await run(process.execPath, [
    builtFile("examples/run.js"),
    "cells",
    ...nodes.map(({ url }) => url),
  ]);
  expect(stdout).toBe("invoice over 30 EUR\nbad_total: cannot bill 0 EUR\nentries in the ledger: 1\n");
});

/** Each cell knows only the tokens of its own namespace. Those for the other cell have the rights of the manual. */
async function openCells() {
  const [shopNode, billingNode] = await Promise.all([
    startSingleNode({ shop: "write shop:", "billing-to-shop": "write shop:order/" }),
    startSingleNode({ billing: "write billing:", "shop-to-billing": "write billing:invoice.call/ billing:ledger/" }),
  ]);
  return {
    shop: createClient({ endpoints: shopNode.url, namespace: "shop", token: "shop" }),
    billing: createClient({ endpoints: billingNode.url, namespace: "billing", token: "billing" }),
    urls: [shopNode.url, billingNode.url] as const,
    billingNode,
  };
}

function serve(workflows: readonly Runnable[], client: Client) {
  const running = worker({ workflows, client, grace: 0, warn: () => undefined });
  onTestFinished(() => running.stop());
  return running;
}
