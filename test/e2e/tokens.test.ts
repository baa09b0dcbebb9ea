/**
 * A cluster with tokens: programs of the SDK, callbacks, and a file that changes while the nodes run.
 */
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { env } from "node:process";
import { afterAll, beforeAll, expect, test } from "vitest";
import { hashOf } from "../../api/access/tokens.ts";
import { createClient, isSlctError } from "../../sdk/client.ts";
import { object, workflow, worker } from "../../sdk/sdk.ts";
import { ProcessCluster, waitFor } from "./harness.ts";

const dir = mkdtempSync(join(tmpdir(), "slct-tokens-"));
const file = join(dir, "tokens");
const write = (...lines: readonly (readonly [token: string, rights: string])[]) =>
  writeFileSync(file, lines.map(([token, rights]) => `${token} ${rights} ${hashOf(token)}\n`).join(""));

let cluster: ProcessCluster;
const clientOf = (token: string) =>
  createClient({ endpoints: cluster.ids.map((id) => cluster.member(id).api), token, retry: { timeoutMs: 20_000 } });

beforeAll(async () => {
  write(["shop", "write order/ account/ account.message/"], ["boss", "admin"]);
  // The script that starts the nodes asks them, too.
  env["SLCT_TOKEN"] = "boss";
  cluster = await ProcessCluster.open(3, ["--tokens-file", file]);
});
afterAll(async () => {
  await cluster.close();
  rmSync(dir, { recursive: true });
});

test("processes and objects need their own names only", async () => {
  const account = object(
    "account",
    { version: 1 },
    { initial: () => 0, handlers: { add: (o, n: number) => (o.state += n) } },
  );
  const order = workflow<number, number>("order", { version: 1 }, async (p, n) => {
    const given = p.promise<number>();
    await p.step("give", () => client.resolve(given.id, n));
    const chan = p.chan<number>(1);
    await p.send(chan, await given);
    return p.call(account.of("ann").add, await p.recv(chan));
  });
  const client = clientOf("shop");
  const running = worker({ client, workflows: [order, ...account.workflows] });
  expect(await (await client.start(order, 7)).result()).toBe(7);
  await running.stop();
  await expect(client.getState("other")).rejects.toSatisfy((error) => isSlctError(error, "forbidden"));
  await expect(clientOf("wrong").getState("order/1")).rejects.toSatisfy((error) => isSlctError(error, "unauthorized"));
});

test("the response of a callback has the rights of the token that has set it", async () => {
  const receiver = createServer((request, response) => {
    request.resume();
    const spawned = request.url === "/inside" ? "order/spawned" : "payment/1";
    response.setHeader("content-type", "application/json");
    response.end(JSON.stringify({ Data: 1, Selects: [], Spawn: [{ ID: spawned, Selects: [] }] }));
  });
  receiver.listen(0, "127.0.0.1");
  await once(receiver, "listening");
  const { port } = receiver.address() as AddressInfo;
  const [shop, boss] = [clientOf("shop"), clientOf("boss")];
  const put = (client: typeof shop, id: string, path: string) =>
    client.putState(id, {
      Selects: [{ ID: "1", Cases: [{ Op: 4 }] }],
      Callback: { Type: 1, URI: `http://127.0.0.1:${port}${path}` },
    });
  await put(shop, "order/inside", "/inside");
  await put(shop, "order/outside", "/outside");
  await put(boss, "order/boss", "/outside");
  await waitFor(
    "both ends",
    async () =>
      (await boss.getState("order/inside")).Status === "done" && (await boss.getState("order/boss")).Status === "done",
  );
  const refused = await waitFor("the refusal", async () => {
    const state = await boss.getState("order/outside");
    // The state keeps its last error while the next callback runs.
    return state.LastError !== undefined && state.Status !== "running" && state;
  });
  expect(refused).toMatchObject({
    Status: "pending",
    LastError: expect.stringContaining("The token shop may not write") as unknown,
  });
  expect((await boss.getState("payment/1")).Status).toBe("done");
  receiver.close();
  receiver.closeAllConnections();
});

test("the file is read again when it changes", async () => {
  const statuses = (token: string) =>
    Promise.all(
      cluster.ids.map(async (id) => {
        const headers = { authorization: `Bearer ${token}` };
        return (await fetch(`${cluster.member(id).api}/state?prefix=order/`, { headers })).status;
      }),
    );
  expect([await statuses("boss"), await statuses("new")]).toEqual([
    [200, 200, 200],
    [401, 401, 401],
  ]);
  writeFileSync(file, "shop write order/");
  write(["new", "read order/"]);
  await waitFor("the new token", async () => (await statuses("new")).every((status) => status === 200));
  expect(await statuses("boss")).toEqual([401, 401, 401]);
});
