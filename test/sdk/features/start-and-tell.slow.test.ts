/** A message that starts its run if there is none. Over HTTP: test/api/runs.slow.test.ts. */
import { describe, expect, test } from "vitest";
import { define } from "../../../sdk/workflow/definition.ts";
import type { Client } from "../../../sdk/client.ts";
import * as sdk from "../../../sdk/sdk.ts";
import { explore, type TestCluster } from "../../../src/testing/testing.ts";
import { cluster, failureOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

/** Takes messages until none waits. Its runs outlive their ID, in the list that `log` makes. */
const log = define("log", { version: 1 }, (_, items: string[]) => Promise.resolve(items));
const session = define("session", { version: 1 }, async (p) => {
  const items: string[] = [];
  for (;;) {
    const r = await p.select({ item: p.inbox<string>("item"), quiet: p.idle("1s") });
    if (r.tag === "quiet") return void p.spawn(log, items);
    items.push(r.value);
  }
});
const workflows = [session, log];

const put = (client: Client, item: string) =>
  client.startAndTell(session, null, "item", item, { id: "1", ifEnded: "restart", requestId: item });

/** The messages of each run, when all have ended. */
async function sessionsOf({ client }: TestCluster): Promise<string[][]> {
  await client.run("session/1").result();
  const { States } = await client.listStates({ type: "log", order: "oldest" });
  return Promise.all(States.map(({ ID }) => client.run<string[]>(ID).result()));
}

test("callers at the same moment get one run, each message once and in their order", async () => {
  await explore(workflows, {
    runs: 10,
    scenario: async (own) => {
      const caller = async (name: string) => {
        const client = own.newClient();
        return [await put(client, `${name}1`), await put(client, `${name}2`)];
      };
      const started = (await Promise.all(["a", "b"].map(caller))).flat();
      const sessions = await sessionsOf(own);
      expect(started.filter(({ created }) => created)).toHaveLength(sessions.length);
      for (const name of "ab")
        expect(sessions.flat().filter((one) => one[0] === name)).toEqual([1, 2].map((n) => name + n));
    },
  });
});

const befores: Record<string, () => Promise<string[]>> = {
  "does not exist": () => Promise.resolve([]),
  "has no inbox yet": () => cluster.client.start(session, null, { id: "1" }).then(() => []),
  "has ended": async () => {
    const worker = quietWorker({ workflows });
    await cluster.complete((await put(cluster.client, "old")).result());
    await worker.stop();
    return ["old"];
  },
};

/** A client that stands still after its request number `last`, until `goOn` is called. */
function stalling(last: number) {
  let [requests, goOn] = [0, (): void => undefined];
  const stall = new Promise<void>((resolve) => (goOn = resolve));
  const client = cluster.newClient({
    fetch: async (url, init) => {
      const answer = await cluster.fetch(url, init);
      if (++requests === last) await stall;
      return answer;
    },
  });
  return { client, goOn };
}

/** Lets the lease of a stalled client end, if it has one. */
async function putBeside(item: string) {
  const call = { isOver: false };
  const started = put(cluster.client, item).finally(() => (call.isOver = true));
  await cluster.untilQuiescent();
  while (!call.isOver) await cluster.advance("1s");
  return started;
}

/** A call asks for the cluster version, reads the run and writes one entry. It stalls after one of the last two. */
const stalls = [2, 3];

describe("startAndTell", () => {
  useTestCluster({ namespace: undefined });
  const rows = Object.keys(befores).flatMap((before) => stalls.map((last) => [before, last] as const));

  test.each(rows)(
    "the run %s, and a try stalls after request %i: all tries store one message",
    async (before, last) => {
      const old = await befores[before]?.();
      const { client, goOn } = stalling(last);
      const first = put(client, "a");
      await cluster.untilQuiescent();
      const { created } = await putBeside("a");
      await put(cluster.client, "b");
      goOn();
      expect((await cluster.complete(first)).created).toBe(created);
      quietWorker({ workflows });
      await cluster.advance("1m");
      await put(cluster.client, "a");
      await cluster.client.deleteState("session/1", { force: true });
      for (const item of "ab") await put(cluster.client, item);
      expect((await failureOf(cluster.client.run("session/1").get())).code).toBe("not_found");
      const { States } = await cluster.client.listStates({ type: "log" });
      const all = await Promise.all(States.map(({ ID }) => cluster.client.run<string[]>(ID).result()));
      expect(all.flat().sort()).toEqual(["a", "b", ...(old ?? [])]);
    },
  );

  test.each(stalls)("a restart that stalls after request %i deletes no message of others", async (last) => {
    await befores["has ended"]?.();
    const { client, goOn } = stalling(last);
    const first = put(client, "a");
    await cluster.untilQuiescent();
    quietWorker({ workflows });
    await putBeside("b");
    await cluster.untilQuiescent();
    goOn();
    await cluster.complete(first);
    expect((await cluster.complete(sessionsOf(cluster))).flat().sort()).toEqual(["a", "b", "old"]);
  });

  test("an inbox that waits for its run does not take the place of the start", async () => {
    await cluster.client.makeChannel("session/1/~in/item", 10_000);
    expect((await put(cluster.client, "a")).created).toBe(true);
  });

  test("a run that ends without its first message is reported, and refuses the next", async () => {
    const deaf = define("deaf", { version: 1 }, () => Promise.resolve());
    cluster.worker({ workflows: [deaf] });
    const tell = () => cluster.client.startAndTell(deaf, null, "item", 1, { id: "1" });
    await tell();
    await cluster.advance("1h");
    expect((await cluster.client.listFindings()).Findings).toMatchObject([{ Kind: "unread", Members: ["deaf/1"] }]);
    expect((await failureOf(tell())).code).toBe("ended");
    expect((await failureOf(cluster.client.startAndTell(deaf, null, "item", 1, {} as never))).code).toBe("bad_request");
  });

  test("a worker gets the messages, encrypted and behind a limit", async () => {
    const key = new Uint8Array(16);
    const pair = define("pair", { version: 1, concurrency: 1 }, async (p) => [await p.inbox("a"), await p.inbox("a")]);
    const client = cluster.newClient({ codec: sdk.encrypted(key) });
    const tell = (id: string, text: string) =>
      client.startAndTell({ name: "pair", version: "1" }, null, "a", text, { id });
    for (const id of "12") await tell(id, "secret");
    expect(JSON.stringify(await cluster.client.getState("pair/1"))).not.toContain("secret");
    quietWorker({ workflows: [pair], codec: sdk.encrypted(key) });
    for (const id of "12") await tell(id, id);
    for (const id of "12") expect(await client.run(`pair/${id}`).result()).toEqual(["secret", id]);
  });
});
