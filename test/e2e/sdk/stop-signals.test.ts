/** What SIGTERM and SIGINT do to a program with workers. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";

const urlOf = (path: string) => JSON.stringify(new URL(`../../../dist/${path}`, import.meta.url).href);

/** Each step ends some time after the signal, and the interval stands for a server that keeps the program alive. */
const programOf = (code: string) => `
  import { setTimeout as sleep } from "node:timers/promises";
  import { createClient } from ${urlOf("sdk/client.js")};
  import { worker, workflow } from ${urlOf("sdk/sdk.js")};
  import { createTestCluster } from ${urlOf("src/testing/testing.js")};
  const server = setInterval(() => undefined, 1000);
  const cluster = createTestCluster();
  const client = createClient({ endpoints: "http://slct", fetch: cluster.fetch });
  const signalled = new Promise((resolve) => process.stdin.once("data", resolve).unref());
  async function busy(name, ms, options) {
    const begun = Promise.withResolvers();
    const job = workflow(name, { version: 1 }, (p) =>
      p.step("work", async () => (begun.resolve(), await signalled, await sleep(ms), console.log(name))),
    );
    const started = worker({ workflows: [job], client, linger: 0, ...options });
    await client.start(job, null);
    await begun.promise;
    return started;
  }
  const end = () => (clearInterval(server), console.log("end"), process.exit(0));
  ${code}
  console.log("ready");`;

test.each([
  ["two workers finish their steps", "SIGTERM", `await busy("a", 50); await busy("b", 600);`, "a b SIGTERM"],
  ["Ctrl-C does the same", "SIGINT", `await busy("a", 50);`, "a SIGINT"],
  [
    "a program that listens ends by itself",
    "SIGTERM",
    `process.once("SIGTERM", () => one.stopped.then(() => sleep(100)).then(end)); const one = await busy("a", 50);`,
    "a end 0",
  ],
  [
    "so does one that names the signal",
    "SIGTERM",
    `(await busy("a", 50, { stopOn: ["SIGTERM"] })).stopped.then(() => sleep(100)).then(end);`,
    "a end 0",
  ],
  ["an empty list turns the stop off", "SIGTERM", `await busy("a", 50, { stopOn: [] });`, "SIGTERM"],
  [
    "neither a stopped worker nor that of a test cluster listens",
    "SIGTERM",
    `const workflows = [workflow("a", { version: 1 }, async () => null)];
    await worker({ workflows, client }).stop();
    cluster.worker({ workflows });
    console.log(process.listenerCount("SIGTERM") + process.listenerCount("SIGINT"));`,
    "0 SIGTERM",
  ],
] as const)("%s", async (_, signal, code, expected) => {
  const child = spawn(process.execPath, ["--input-type=module", "-e", programOf(code)], { stdio: "pipe" });
  onTestFinished(() => void child.kill("SIGKILL"));
  child.stdin.on("error", () => undefined);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (output += String(chunk)));
  const closed = once(child, "close");
  await expect.poll(() => output, { timeout: 30_000 }).toContain("ready");
  child.kill(signal);
  child.stdin.end("go");
  const [status, cause] = (await closed) as [number | null, string | null];
  expect([...output.replace("ready", "").split(/\s+/).filter(Boolean), cause ?? status].join(" ")).toBe(expected);
});
