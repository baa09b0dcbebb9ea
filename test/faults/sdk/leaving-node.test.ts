/** A node that is stopped ends its streams. Their readers do not notice. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { createClient } from "../../../sdk/client.js";
import { ProcessCluster } from "../../e2e/harness.js";

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.open(3, ["--drain-ms", "0"]);
});
afterAll(() => cluster.close());

test("W27 a stream of events goes on at another node, with each event once", async () => {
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
  await cluster.kill(leaving, "SIGTERM");
  await writer.putState("order-2", waiting);
  expect((await next).value).toMatchObject({ Type: "state.created", ID: "order-2" });
  over.abort();
});
