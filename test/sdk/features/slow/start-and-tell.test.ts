/** A message that starts its run if there is none. Over HTTP: test/api/slow/runs.test.ts. */
import { describe, expect, test } from "vitest";
import { newestVersion } from "../../../../protocol/frozen/features.js";
import type { Client, createClient } from "../../../../sdk/client.js";
import * as sdk from "../../../../sdk/sdk.js";
import { explore, type TestCluster } from "../../../../src/testing/testing.js";
import { cluster, failureOf, quietWorker, useTestCluster } from "../../cluster-fixture.js";

type Released = typeof sdk & { readonly createClient: typeof createClient };
const released = (await import(new URL("../../../released/0.2.0/build/sdk.js", import.meta.url).href)) as Released;

/** Takes messages until none waits. Its runs outlive their ID, in the list that `log` makes. */
const log = sdk.process("log", { version: 1 }, (_, items: string[]) => Promise.resolve(items));
const session = sdk.process("session", { version: 1 }, async (p) => {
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
  return Promise.all(States.map(({ ID }) => client.result<string[]>(ID)));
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
    const worker = quietWorker({ processes: workflows });
    await cluster.complete(cluster.client.result(await put(cluster.client, "old")));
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

interface Path {
  readonly clusterVersion: number;
  /** For each of `befores`: the requests after which a call stalls. */
  readonly stalls: Record<string, number[]>;
  readonly restartStalls: number[];
  readonly workers: [string, typeof sdk][];
}

const upTo = (last: number) => Array.from({ length: last }, (_, at) => at + 1);

/** Today a call asks for the cluster version, reads the run and writes one entry. In version 2 it needs many requests. */
const paths: Path[] = [
  {
    clusterVersion: newestVersion,
    stalls: { "does not exist": [2, 3], "has no inbox yet": [2, 3], "has ended": [2, 3] },
    restartStalls: [2, 3],
    workers: [
      ["0.2.0", released],
      ["today", sdk],
    ],
  },
  {
    clusterVersion: 2,
    stalls: { "does not exist": upTo(8), "has no inbox yet": upTo(8), "has ended": upTo(13) },
    restartStalls: [4, 5, 6, 7, 8, 9],
    workers: [["0.2.0", released]],
  },
];

describe.for(paths)("in cluster version $clusterVersion", ({ clusterVersion, stalls, restartStalls, workers }) => {
  useTestCluster({ namespace: undefined, clusterVersion });
  const rows = Object.entries(stalls).flatMap(([before, lasts]) => lasts.map((last) => [before, last] as const));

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
      quietWorker({ processes: workflows });
      await cluster.advance("1m");
      await put(cluster.client, "a");
      await cluster.client.deleteState("session/1", { force: true });
      for (const item of "ab") await put(cluster.client, item);
      expect((await failureOf(cluster.client.getRun("session/1"))).code).toBe("not_found");
      const { States } = await cluster.client.listStates({ type: "log" });
      const all = await Promise.all(States.map(({ ID }) => cluster.client.result<string[]>(ID)));
      expect(all.flat().sort()).toEqual(["a", "b", ...(old ?? [])]);
    },
  );

  test.each(restartStalls)("a restart that stalls after request %i deletes no message of others", async (last) => {
    await befores["has ended"]?.();
    const { client, goOn } = stalling(last);
    const first = put(client, "a");
    await cluster.untilQuiescent();
    quietWorker({ processes: workflows });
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
    const warnings: string[] = [];
    const deaf = sdk.process("deaf", { version: 1 }, () => Promise.resolve());
    cluster.worker({ processes: [deaf], warn: (text) => warnings.push(text) });
    const tell = () => cluster.client.startAndTell(deaf, null, "item", 1, { id: "1" });
    await tell();
    await cluster.advance("1s");
    expect(warnings).toEqual([expect.stringContaining("1 in inbox item")]);
    expect((await failureOf(tell())).code).toBe("ended");
    expect((await failureOf(cluster.client.startAndTell(deaf, null, "item", 1, {} as never))).code).toBe("bad_request");
  });

  // In version 2, only released workers begin runs that have limits.
  test.each(workers)(
    "a worker of %s gets the messages, encrypted and behind a limit",
    async (_, { process, worker, encrypted }) => {
      const key = new Uint8Array(16);
      const pair = process("pair", { version: 1, concurrency: 1 }, async (p) => [
        await p.inbox("a"),
        await p.inbox("a"),
      ]);
      const client = cluster.newClient({ codec: sdk.encrypted(key) });
      const tell = (id: string, text: string) =>
        client.startAndTell({ name: "pair", version: "1" }, null, "a", text, { id });
      for (const id of "12") await tell(id, "secret");
      expect(JSON.stringify(await cluster.client.getState("pair/1"))).not.toContain("secret");
      const options = { endpoints: "http://memory", fetch: cluster.fetch, clock: cluster.time, codec: encrypted(key) };
      const retry = { timeoutMs: Infinity, attemptTimeoutMs: Infinity };
      const own = worker === sdk.worker ? client : released.createClient({ ...options, retry });
      const running = worker({ client: own, clock: cluster.time, processes: [pair], codec: options.codec });
      for (const id of "12") await tell(id, id);
      for (const id of "12") expect(await client.run(`pair/${id}`).result()).toEqual(["secret", id]);
      await running.stop();
    },
  );
});
