/** Changes by filter show their progress, keep their rate, and change each run once after an interruption. */
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { createClient, type Client } from "../../../sdk/client.ts";
import { Failure, worker, workflow } from "../../../sdk/sdk.ts";
import { ignoring } from "../../../sdk/values/errors.ts";
import { ProcessCluster, waitFor } from "../harness.ts";
import { slct, spawnSlct } from "./command.ts";

let cluster: ProcessCluster;
let client: Client;
let endpoints: string;
beforeAll(async () => {
  cluster = await ProcessCluster.open(3);
  endpoints = cluster.ids.map((id) => cluster.member(id).api).join();
  client = createClient({ endpoints: endpoints.split(",") });
});
afterAll(() => cluster.close());

const keys = Array.from({ length: 40 }, (_, n) => String(n));
const start = (type: string, key: string) => cluster.call(`/run/${type}%2F${key}`, { method: "PUT" });
const signalsOf = async (id: string) =>
  (await client.getChannel(`${id}/~in/go`).catch(ignoring("not_found")))?.Values ?? 0;

/** @returns the flags that the command has printed last */
async function interrupt(args: readonly string[], signal: NodeJS.Signals): Promise<string[]> {
  const command = spawnSlct(endpoints, [...args, "--rate", "10/s"]);
  await waitFor("some changed runs", () => command.printed.out.split("\n").length > 6);
  command.child.kill(signal);
  const { err, out } = await command;
  expect(err).toMatch(/2 of about 40 runs/);
  expect(out.split("\n").length).toBeLessThan(keys.length);
  return (/--request-id .*$/.exec(err.trim())?.[0] ?? "").split(" ");
}

test.each(["SIGINT", "SIGKILL"] as const)("a tell continues after %s, and leaves out newer runs", async (signal) => {
  await Promise.all(keys.map((key) => start(signal, key)));
  const args = ["run", "tell", "--type", signal, "go"];
  const flags = await interrupt(args, signal);
  await start(signal, "newer");
  expect((await slct(endpoints, [...args, ...flags])).code).toBe(0);
  expect(await Promise.all(keys.map((key) => signalsOf(`${signal}/${key}`)))).toEqual(keys.map(() => 1));
  expect(await signalsOf(`${signal}/newer`)).toBe(0);
});

test("a repeated retry leaves out the runs that have failed again, even without its cursor", async () => {
  const executed: string[] = [];
  const decline = (id: string) => (executed.push(id), Promise.reject(new Failure("declined")));
  const order = workflow("order", { version: 1 }, (p) => p.step("charge", () => decline(p.info.id)));
  const running = worker({ client, workflows: [order], warn: () => undefined });
  onTestFinished(() => running.stop());
  const untilFailed = () =>
    waitFor("all to fail", async () => (await client.listRuns({ type: "order", status: "failed" })).Runs.length === 40);
  await Promise.all(keys.map((key) => start("order", key)));
  await untilFailed();
  const args = ["run", "retry", "--type", "order"];
  const flags = await interrupt(args, "SIGKILL");
  await untilFailed();
  expect((await slct(endpoints, [...args, ...flags.slice(0, 2)])).code).toBe(0);
  await untilFailed();
  expect(executed.sort()).toEqual([...keys, ...keys].map((key) => `order/${key}`).sort());
});

test.each([
  [["--type", "a", "--rate", "50"], "Write a count and a time, such as 50/s"],
  [["--type", "a", "--rate", "0/s"], "Write a count and a time, such as 50/s"],
  [["--type", "a", "--rate", "5/M"], "minutes or months"],
  [["--type", "a", "--cursor", "1.a"], "--cursor needs --request-id"],
  [["a/1", "--rate", "5/s"], "--rate needs a filter"],
])("cancel %j is refused", async (flags, text) => {
  expect((await slct(endpoints, ["run", "cancel", ...flags])).err).toContain(text);
});

test("a change keeps its rate, and outlasts the loss of the leader", async () => {
  await Promise.all(keys.map((key) => start("mail", key)));
  const leader = await cluster.leader();
  const sizes: number[] = [];
  let killed: Promise<void> | undefined;
  const beganMs = Date.now();
  await client.changeRuns(
    "tell",
    { type: "mail" },
    {
      name: "go",
      rate: "20/s",
      onProgress: ({ Changed }) => {
        if (sizes.push(Changed.length) === 3) killed = cluster.kill(leader, "SIGKILL");
      },
    },
  );
  await killed;
  expect(Date.now() - beganMs).toBeGreaterThan(1750);
  expect(Math.max(...sizes)).toBe(4);
  expect(await Promise.all(keys.map((key) => signalsOf(`mail/${key}`)))).toEqual(keys.map(() => 1));
});
