/**
 * Two applications with the same names, each with a token for its namespace only: the service refuses any name that
 * lacks the prefix.
 */
import { afterEach, beforeEach, expect, test } from "vitest";
import { TokenList } from "../../../api/access/token-list.ts";
import { hashOf, parseTokens } from "../../../api/access/tokens.ts";
import { createClient, recv, type Client } from "../../../sdk/client.ts";
import { workflow, worker } from "../../../sdk/sdk.ts";
import { startLocalServer, type LocalServer } from "../../api/local-server.ts";

let server: LocalServer;
let shop: Client;
let bank: Client;
const connect = (namespace: string, token = namespace) => createClient({ endpoints: server.url, namespace, token });
beforeEach(async () => {
  const tokens = new TokenList();
  tokens.use(parseTokens(["shop1", "bank"].map((name) => `${name} write ${name}: ${hashOf(name)}`).join("\n")));
  server = await startLocalServer({ tokens });
  [shop, bank] = [connect("shop1"), connect("bank")];
});
afterEach(() => server.close());

test("states, polls, lists and events stay apart, and values stay as they are", async () => {
  const Data = { ID: "shop1:x", Chan: "y" };
  const Selects = [
    { ID: "shop1:s", Cases: [{ Op: 3, Chan: "1763683200" }, { Op: 2, Chan: "c", Data }, { Op: 4 }] },
  ] as const;
  const state = { ID: "订单/1", Data, Vars: Data, Labels: Data, Selects };
  await bank.putState("订单/2", {});
  await shop.putState(state.ID, state);
  expect(await bank.poll()).toEqual([]);
  expect(await shop.poll()).toMatchObject([state]);
  expect(await shop.listStates({ type: "订单", counts: true })).toMatchObject({ States: [state], Counts: { done: 0 } });
  const events = shop.events({ after: 0 });
  expect((await events.next()).value).toMatchObject({ ID: state.ID, Type: "state.created" });
  await events.return(undefined);
  await shop.pauseState(state.ID, "check");
  expect(await bank.resumeStates({ reason: "check" })).toBe(0);
  expect(await shop.resumeStates({ reason: "check" })).toBe(1);
  await expect(connect("shop1", "bank").countStates()).rejects.toMatchObject({ code: "forbidden" });
  expect(() => connect("a:b")).toThrow("A namespace has");
});

test("channels and request IDs stay apart", async () => {
  const options = { wait: 0, requestId: "1" };
  for (const [value, client] of [shop, bank].entries()) {
    await client.makeChannel("jobs", value + 1);
    await client.send("jobs", value);
    expect(await client.select({ job: recv("jobs") }, options)).toMatchObject({ value });
    expect((await client.listChannels()).Channels).toMatchObject([{ Chan: "jobs" }]);
    await expect(client.makeChannel("jobs", 9)).rejects.toMatchObject({ details: { Chan: "jobs" } });
  }
});

test("why finds a deadlock through a promise and a result", async () => {
  const child = workflow<string, unknown>("child", { version: 1 }, (p) => p.run("parent/1").result());
  const parent = workflow("parent", { version: 1 }, async (p) => {
    const response = p.promise();
    p.spawn(child, response.id, { id: "1" });
    await response;
  });
  const running = worker({ workflows: [parent, child], client: shop });
  await shop.start(parent, null, { id: "1" });
  await expect
    .poll(() => shop.why("parent/1"), { timeout: 20_000 })
    .toMatchObject({ Circle: { Members: expect.arrayContaining(["child/1", "parent/1"]) as unknown } });
  expect(await shop.listWaits()).toMatchObject({ Groups: [{ States: "child/*" }, { States: "parent/*" }] });
  expect(await bank.listFindings()).toMatchObject({ Findings: [] });
  await running.stop();
});
