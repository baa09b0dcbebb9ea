/**
 * `slct dev`, and commands whose node goes away and comes back.
 */
import { existsSync, globSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { createCluster } from "../../../src/cli/local/cluster-file.ts";
import { freeRun, isFree } from "../../../src/node/free-ports.ts";
import { runAll } from "../console.ts";
import { waitFor } from "../harness.ts";
import { shellVariables, spawnSlct as run, type Started } from "./command.ts";
import { needs } from "../../needs.ts";

const dir = mkdtempSync(join(tmpdir(), "slct-cli-"));
const port = await freeRun(3);
const env = { ...shellVariables(dir), SLCT_ENDPOINTS: `127.0.0.1:${port}` };
afterAll(() => rmSync(dir, { recursive: true }));

function slct(...args: string[]): Started {
  const started = run(env.SLCT_ENDPOINTS, args);
  onTestFinished(async () => void (await interrupt(started)));
  return started;
}

async function interrupt(started: Started): Promise<number | null> {
  started.child.kill("SIGINT");
  return (await started).code;
}

const prints = ({ printed }: Started, text: string) => waitFor(text, () => (printed.out + printed.err).includes(text));

test.runIf(needs("bash"))("the lines of `slct dev` work, and nothing stays behind", async () => {
  const dev = slct("dev", "--nodes", "3", "--port", `${port}`);
  await prints(dev, "after 10s");
  const lines = dev.printed.out.match(/(?<=^ {2})slct .*/gm) ?? [];
  const outputs = await runAll(lines, dir, env);
  expect(outputs[2]).toContain("start a worker");
  expect(outputs[5]).toContain('"Data":{"n":1}');
  expect((await slct("status", "-o", "name")).out).toBe("n1\nn2\nn3\n");
  expect((await slct("bench", "--duration", "200ms", "--pairs", "4")).out).toMatch(/^[1-9]\d* values, \d+ a second/);
  expect((await slct("chan", "ls", "-o", "name")).out).not.toContain("bench");
  const second = await slct("dev", "--port", `${port}`);
  expect([second.code, second.err]).toEqual([64, expect.stringMatching(/in use\n.*slct dev --port/)]);

  const data = /Data: (.*?),/.exec(dev.printed.out)?.[1] ?? "";
  expect(existsSync(data)).toBe(true);
  const named = (pattern: RegExp) => readFileSync(pattern.exec(dev.printed.out)?.[1] ?? "", "utf8");
  expect(named(/callback worker: (.*)/)).toContain("# States and channels");
  expect(named(/webhookSecret in (.*)\.$/m)).toContain("whsec_");
  expect(await interrupt(dev)).toBe(0);
  expect([existsSync(data), await isFree(port)]).toEqual([false, true]);
});

test("large values need no setting, move with the data, and outlast a change of the store", async () => {
  const [first, moved, value] = [join(dir, "first"), join(dir, "moved"), "x".repeat(2_000_000)];
  // A folder of `npm start` has no store yet.
  await createCluster(first, { nodes: 3, port });
  const dev = slct("dev", "--data", first);
  await prints(dev, "slct is running");
  const run = await createClient({ endpoints: [`http://127.0.0.1:${port}`] }).start("hello", value, { id: "1" });
  const { Input } = (await (await fetch(`http://127.0.0.1:${port}/run/${encodeURIComponent(run.id)}`)).json()) as {
    Input: { $slct: string };
  };
  const read = async () => (await fetch(`http://127.0.0.1:${port + 2}/value/${Input.$slct}`)).json();
  await interrupt(dev);
  renameSync(first, moved);
  await prints(slct("dev", "--data", moved), "slct is running");
  expect(await read()).toBe(value);
  expect((await slct("config", "set", "values-to", `file:${join(dir, "store")}`, "--copy")).code).toBe(0);
  await waitFor("the copy", () => globSync(join(dir, "store/**", `*${Input.$slct.slice(-64)}*`)).length > 0);
  expect(await read()).toBe(value);
  expect([existsSync(first), (await slct("status")).code]).toEqual([false, 0]);
});

test("with a tokens file, it needs no token to see that its node is ready", async () => {
  const tokens = join(dir, "tokens");
  writeFileSync(tokens, (await slct("token", "new", "ops", "--admin")).out.split("\n")[1] ?? "", { mode: 0o600 });
  const dev = slct("dev", "--port", `${port}`, "--tokens-file", tokens);
  await prints(dev, "slct is running");
  expect((await fetch(`http://${env.SLCT_ENDPOINTS}/run`)).status).toBe(401);
  expect(await interrupt(dev)).toBe(0);
});

test.runIf(needs("bash"))(
  "--data keeps the data, and the CI job of the manual and --watch outlive an outage",
  async () => {
    const data = join(dir, "我的 data");
    const dev = slct("dev", "--data", data, "--port", `${port}`, "--log-format", "text");
    await prints(dev, "slct is running");
    const page = readFileSync(new URL("../../../docs/cli.md", import.meta.url), "utf8");
    const script = /```sh\n(chosen=0\n[^]*?)```/.exec(page)?.[1] ?? "";
    const job = runAll([`(set -e\n${script}); echo $?`], dir, { ...env, BUILD: "7" });
    await slct("chan", "make", "kept", "1");
    const watch = slct("chan", "ls", "--watch");
    await prints(watch, "approve/7");
    await interrupt(dev);
    await prints(watch, "cannot be reached");
    const log = readFileSync(join(data, "n1/node.log"), "utf8");
    expect(log).toMatch(/^\d{4}-\S+Z INFO {2}serving nodeId=n1 event=serving api=http/m);

    await prints(slct("dev", "--data", data), "slct is running");
    await slct("send", "kept", "1");
    await prints(watch, "1/1");
    await slct("close", "cancel/7");
    expect((await job)[0]).toMatch(/"Case":1.*\ncancelled\n1\n$/);
    expect(await interrupt(watch)).toBe(130);
  },
);

test.runIf(needs("bash"))("--demo opens the order that waits, and its lines finish that order", async () => {
  const [BROWSER, opened] = [join(dir, "browser"), join(dir, "opened")];
  writeFileSync(BROWSER, `#!/bin/sh\necho "$1" > ${opened}.new && mv ${opened}.new ${opened}\n`, { mode: 0o755 });
  const dev = run(env.SLCT_ENDPOINTS, ["dev", "--demo", "--port", `${port}`], undefined, { BROWSER });
  onTestFinished(async () => void (await interrupt(dev)));
  await prints(dev, "result order/1042");
  await waitFor("the browser", () => existsSync(opened));
  expect(readFileSync(opened, "utf8")).toBe(`http://127.0.0.1:${port}/console?older=0#/run/order%2F1042\n`);
  await prints(slct("run", "why", "order/1042", "--watch"), "approve");
  const [, , result, query, schedule, limits] = await runAll(
    dev.printed.out.match(/(?<=^ {2})slct .*/gm) ?? [],
    dir,
    env,
  );
  expect(result).toContain("parcel 1042");
  expect(query?.match(/order\/104\d/g)?.sort()).toEqual(["order/1042", "order/1043"]);
  // If a minute has begun meanwhile, the last run is the one that is queued behind the first.
  expect(schedule).toMatch(/^Last run +(stocktake|slct\.schedule\.queued)\/shelves-/m);
  expect(limits).toMatch(/export +concurrency +each key +2 +2 +2 +5\n/);
  expect(await interrupt(dev)).toBe(0);
});
