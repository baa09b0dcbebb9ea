/**
 * `slct run why`, `history`, `findings` and `timers` against a node, also after `kill -9`.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { createClient, type Client } from "../../../sdk/client.ts";
import { object, workflow, worker, type Worker } from "../../../sdk/sdk.ts";
import type { WhyOut } from "../../../protocol/http/inspection.ts";
import { ProcessCluster, waitFor } from "../harness.ts";
import { slct as run } from "./command.ts";

const child = workflow("child", { version: 1 }, async (p, { promise }: { promise: string }) => {
  await p.run("parent/1").result();
  p.resolve(promise, 1);
});
const parent = workflow("parent", { version: 1 }, async (p) => {
  const promise = p.promise();
  p.spawn(child, { promise: promise.id }, { id: "1" });
  await promise;
});
const account = object("account", { version: 1 }, { initial: () => 0, handlers: { read: (o) => o.state } });
const nap = workflow("nap", { version: 1 }, (p) => p.sleep("3 days"));

let cluster: ProcessCluster;
let running: Worker;
let client: Client;
beforeAll(async () => {
  cluster = await ProcessCluster.open(1);
  const endpoints = cluster.member("n1").api;
  client = createClient({ endpoints, headers: { "Slct-Worker": "desk-2" } });
  running = worker({ workflows: [parent, child, nap, ...account.workflows], endpoints });
});
afterAll(async () => {
  await running.stop();
  await cluster.close();
});

const slct = (...args: string[]) => run(cluster.member("n1").api, args);
const outputOf = async (...args: string[]) => (await slct(...args)).out.replace(/\d+ s\b/g, "N s");
const until = (id: string, isSo: (why: WhyOut) => unknown) =>
  waitFor(id, async () => Boolean(isSo((await cluster.call<WhyOut>(`/state/${encodeURIComponent(id)}/why`)).body)));
const Selects = [{ ID: "1", Cases: [{ Op: 4 }] }] as const;

test("a sleeping process and an idle object are no findings", async () => {
  await client.start(nap, null, { id: "1" });
  await (await client.start(account.of("idle").read, null)).result();
  await until("nap/1", ({ Status }) => Status === "waiting");
  expect(await outputOf("run", "why", "nap/1")).toMatch(
    /^nap\/1: waiting for N s\nWaits for a timer: in \d d.*\nNext: .*\n$/,
  );
  for (const older of ["0", "1h"]) expect(await outputOf("findings", "--older", older)).toBe("None.\n");
  expect(await outputOf("timers", "--prefix", "nap/", "-o", "name")).toBe("nap/1\n");
});

test("a deadlock of a promise and a result", async () => {
  await client.start(parent, null, { id: "1" });
  await until("parent/1", ({ Circle: Deadlock }) => Deadlock);
  expect(await outputOf("run", "why", "parent/1")).toContain("parent/1 → child/1 → parent/1");
});

test("pending, running, paused and failed states", async () => {
  await client.putState("job", { Selects });
  expect(await outputOf("run", "why", "job")).toContain("no worker has taken it");
  const [{ Lock = "" } = {}] = await client.poll({ prefix: "job", lease: "1h" });
  expect(await outputOf("run", "why", "job")).toContain("It is with desk-2, attempt 1.");
  await client.pauseState("job", "bank\u001b[2J");
  expect(await outputOf("run", "why", "job")).toMatch(/paused: bank\\u001b[^]*Next: slct state resume job\n$/);
  await client.resumeState("job");
  await client.putState("job", { Lock, Failed: true, Data: { result: { error: { message: "no money" } } } });
  expect(JSON.parse(await outputOf("run", "why", "job", "-o", "json"))).toMatchObject({
    ID: "job",
    Status: "failed",
    LastError: "no money",
  });
});

test("a callback that fails", async ({ onTestFinished }) => {
  const receiver = createServer((_, res) => res.writeHead(500).end()).listen(0, "127.0.0.1");
  onTestFinished(() => void receiver.close());
  await once(receiver, "listening");
  const URI = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  await client.putState("mail", { Selects, Callback: { Type: 1, URI } });
  await until("mail", ({ LastError }) => LastError);
  expect(await outputOf("run", "why", "mail")).toMatch(/Its callback is http.*\nLast error: .*500/);
  await client.deleteState("mail", { force: true });
});

test.each([[["run", "why", "nobody"]], [["timers", "--limit", "x"]]])("%j is an error", async (args) => {
  const { code, err } = await slct(...args);
  expect(code).toBeGreaterThan(63);
  expect(err).toContain(args.at(-1));
});

test("a deadlock of plain states and their history outlive kill -9 and a restart", async () => {
  await running.stop();
  const [a, b] = ["退款 1", "ledger"] as const;
  const steps = [
    [a, 2, "x"],
    [b, 1, "x"],
    [b, 2, "y z"],
    [a, 1, "y z"],
    [a, 1, "y z"],
    [b, 1, "x"],
  ] as const;
  for (const [n, [id, Op, Chan]] of steps.entries()) {
    const [{ Lock } = {}] = await client.poll({ prefix: id });
    await client.putState(id, { ...(Lock && { Lock }), Selects: [{ ID: `${n}`, Cases: [{ Op, Chan }] }] });
  }
  const history = await outputOf("run", "history", a);
  expect(history).toMatch(/delivered +desk-2\n.*received +y z +ledger\n/);
  for (const signal of ["SIGKILL", "SIGTERM"] as const) {
    await cluster.kill("n1", signal);
    await cluster.start("n1");
  }
  expect(await outputOf("run", "history", a)).toBe(history);
  expect(await outputOf("run", "why", a)).toBe(`退款 1: waiting for N s
Waits in a cycle of 2 states. None can continue by itself.
Waits to receive from y z for N s, number 1 of 1 in line
  ledger (waiting) could send: it did so before
These wait for each other: 退款 1 → ledger → 退款 1
  退款 1 waits for ledger at y z
  ledger waits for 退款 1 at x
Next: slct send 'y z' VALUE
`);
  expect(await outputOf("findings")).toMatch(/circle +N s +ledger, 退款 1 +x, y z/);
});
