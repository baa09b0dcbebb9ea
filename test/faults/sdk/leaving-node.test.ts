/** A node that is stopped ends its streams and its waits. Their clients do not notice. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { ProcessCluster, waitFor } from "../../e2e/harness.ts";

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.open(3, ["--drain-ms", "0"]);
});
afterAll(() => cluster.close());

test("W27 a stream of events goes on at another node, with each event once. So does a receive", async () => {
  const leader = await cluster.leader();
  const [leaving = "", other = ""] = cluster.ids.filter((id) => id !== leader);
  const writer = createClient(cluster.member(leader).api);
  const reader = createClient({ endpoints: [leaving, other].map((id) => cluster.member(id).api), random: () => 0 });
  const over = new AbortController();
  const events = reader.events({ prefix: "order", signal: over.signal, after: 0 });
  const waiting = { Selects: [{ ID: "pay", Cases: [{ Op: "recv" as const, Chan: "paid" }] }] };
  await writer.putState("order-1", waiting);
  expect((await events.next()).value).toMatchObject({ ID: "order-1" });

  const next = events.next();
  const receiver = createClient({ endpoints: [leaving, other].map((id) => cluster.member(id).api), random: () => 0 });
  const received = receiver.recv("late", { wait: "20s" });
  await waitFor("the receiver", async () => (await writer.listChannels({ prefix: "late" })).Channels.length > 0);
  await cluster.kill(leaving, "SIGTERM");
  const [{ value }] = await Promise.all([received, writer.send("late", 1, { wait: "20s" })]);
  expect(value).toBe(1);
  await writer.putState("order-2", waiting);
  expect((await next).value).toMatchObject({ Type: "state.created", ID: "order-2" });
  over.abort();
});
