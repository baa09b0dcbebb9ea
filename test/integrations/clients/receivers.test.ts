/**
 * The receiver in docs/states.md, as it stands there, continues a state that the commands of the page create.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { freeRun } from "../../../src/node/free-ports.ts";
import { atPort, runAll } from "../../e2e/console.ts";
import { ProcessCluster, waitFor } from "../../e2e/harness.ts";
import { needs } from "../../needs.ts";

const page = readFileSync(join(import.meta.dirname, "../../../docs/states.md"), "utf8");
const block = (language: string) => new RegExp(`^\`\`\`${language}\n([^]*?)^\`\`\`$`, "m").exec(page)?.[1] ?? "";

let cluster: ProcessCluster;
let port = 0;
beforeAll(async () => {
  cluster = await ProcessCluster.open(1);
  port = await freeRun(1);
});
afterAll(() => cluster.close());

test.runIf(needs("python3", "bash", "curl"))("the receiver in Python", async () => {
  // The port of the node is inserted last, because it can contain 3000.
  const here = (text: string) => atPort(text.replaceAll("3000", String(port)), cluster.port);
  const file = join(cluster.dir, "receiver.py");
  writeFileSync(file, here(block("python")));
  const { webhookSecret: SECRET } = JSON.parse(readFileSync(join(cluster.dir, "cluster.json"), "utf8")) as {
    webhookSecret: string;
  };
  const receiver = spawn("python3", [file], { env: { ...process.env, SECRET }, stdio: "ignore" });
  const ended = once(receiver, "exit");
  try {
    const unsigned = { method: "POST", headers: { "webhook-timestamp": "0" } };
    const refusal = () => fetch(`http://127.0.0.1:${port}`, unsigned).catch(() => undefined);
    expect(await waitFor("the receiver", refusal)).toMatchObject({ status: 401 });
    await runAll([here(block("sh")).replaceAll("curl", "curl -s")], cluster.dir);
    const { body } = await cluster.call("/state/invoice-18?until=done&wait=30");
    expect(body).toMatchObject({ Status: "done", Data: { total: 30, paid: "30 EUR" } });
  } finally {
    receiver.kill();
    await ended;
  }
});
