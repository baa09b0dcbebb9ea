/** Messages to a run, and waits for its variables. */
import { expect, test } from "vitest";
import { channel, encrypted, workflow, type StandardSchema } from "../../../sdk/sdk.ts";
import { explore } from "../../../src/testing/testing.ts";
import { cluster, failureOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const validate = (value: unknown) => (typeof value === "number" ? { value } : { issues: [{ message: "no number" }] });
const number: StandardSchema<number> = { "~standard": { version: 1, vendor: "test", validate } };
const votes = channel("投 票", number);
const poll = workflow("poll", { version: 1 }, async (p) => {
  const first = await p.inbox(votes);
  p.vars["first"] = first;
  const r = await p.select({ vote: p.inbox(votes), late: p.after("1h") });
  return [first, r.tag === "vote" ? r.value : 0];
});
const codeOf = async (call: Promise<unknown>) => (await failureOf(call)).code;

test("W43 messages wait in order without a worker, encrypted, and a repeated one counts once", async () => {
  const codec = encrypted(new Uint8Array(16));
  const client = cluster.newClient({ codec });
  const { id } = await client.start(poll);
  for (const n of [1, 1, 2]) await client.run(id).tell(votes, n, { requestId: `vote-${n}` });
  expect(JSON.stringify(await client.listValues(`${id}/~in/投 票`))).toContain("aes-gcm");
  quietWorker({ workflows: [poll], codec });
  expect(await client.run(id).result()).toEqual([1, 2]);
});

test("W43 the sender learns what is wrong, and a new run finds no old messages", async () => {
  const { client } = cluster;
  quietWorker({ workflows: [poll] });
  expect(await codeOf(client.run("poll/1").tell(votes, 1))).toBe("not_found");
  await client.start(poll, null, { id: "1", startAt: cluster.time.now() + 1000 });
  expect(await codeOf(client.run("poll/1").tell(votes, "x" as never))).toBe("invalid_value");
  for (const n of [1, 2, 3]) await client.run("poll/1").tell(votes, n);
  await cluster.advance("1s");
  expect(await codeOf(client.run("poll/1").tell(votes, 4))).toBe("ended");
  await client.start(poll, null, { id: "1", ifEnded: "restart" });
  await client.run("poll/1").tell(votes, 5);
  expect(await cluster.complete(client.run("poll/1").result())).toEqual([5, 0]);
});

test("a wait for variables ends with its time, or with the run", async () => {
  const { client } = cluster;
  quietWorker({ workflows: [poll] });
  const { id } = await client.start(poll);
  const until = () => false;
  const late = codeOf(client.run(id).vars({ until, wait: "2m" }));
  await cluster.advance("2m");
  expect(await late).toBe("not_ready");
  const waiting = codeOf(client.run(id).vars({ until }));
  await client.run(id).cancel();
  expect(await waiting).toBe("ended");
});

test("a crash at any write delivers each message once", async () => {
  const voter = workflow("voter", { version: 1 }, (p, id: string) => p.run(id).tell(votes, 1));
  await explore([poll, voter], {
    runs: 5,
    scenario: async ({ client }) => {
      const { id } = await client.start(poll);
      await client.start(voter, id);
      expect(await client.run(id).vars({ until: (vars) => vars["first"] })).toEqual({ first: 1 });
      await client.run(id).tell(votes, 2);
      expect(await client.run(id).result()).toEqual([1, 2]);
      expect(await codeOf((await client.start(voter, id)).result())).toBe("ended");
    },
  });
});

const early = workflow("early", { version: 1 }, (p, id: string) => p.run(id).tell(votes, 1));
const slow = workflow("slow", { version: 1 }, async (p) => {
  await p.sleep("30 days");
  return (await p.select({ vote: p.inbox(votes), none: p.after("1s") })).tag;
});
const parent = workflow("parent", { version: 1 }, (p) => p.call(slow, null, { id: "1" }));

test.for([
  ["reaches a run that starts within the retention time, however late that reads it", ["6 days"], slow, "vote"],
  ["reaches such a child", ["6 days"], parent, "vote"],
  ["waits as long as further ones come", ["6 days", "6 days"], slow, "vote"],
  ["is deleted after the retention time", ["8 days"], slow, "none"],
] as const)("a signal for no run %s", async ([, pauses, started, expected]) => {
  const { client } = cluster;
  quietWorker({ workflows: [early, slow, parent] });
  for (const pause of pauses) {
    // The signal does not depend on its sender.
    const { id } = await client.start(early, "slow/1");
    await client
      .run(id)
      .result()
      .then(() => client.deleteState(id, { force: true }));
    await cluster.advance(pause);
  }
  const { id } = await client.start(started, null, { id: "1" });
  expect(await cluster.complete(client.run(id).result())).toBe(expected);
  await cluster.advance("15 days");
  expect([(await client.listStates()).States, (await client.listChannels()).Channels]).toEqual([[], []]);
});

test("more senders than a channel has owners signal a run before its start", async () => {
  const { client } = cluster;
  quietWorker({ workflows: [early, poll] });
  const senders = await Promise.all(Array.from({ length: 110 }, () => client.start(early, "poll/1")));
  await cluster.complete(Promise.all(senders.map((one) => one.result())));
  expect(await cluster.complete((await client.start(poll, null, { id: "1" })).result())).toEqual([1, 1]);
});

test("an inbox that was never read goes with its run, and a request ID counts for one inbox", async () => {
  const { client } = cluster;
  const ids = [(await client.start(poll)).id, (await client.start(poll)).id];
  for (const id of ids) {
    await client.run(id).tell("other", 1, { requestId: "same" });
    expect((await client.getChannel(`${id}/~in/other`)).Values).toBe(1);
    await client.deleteState(id, { force: true });
    expect(await codeOf(client.getChannel(`${id}/~in/other`))).toBe("not_found");
  }
});

test("W43 a send that nobody takes names its channel and its wait", async () => {
  await expect(cluster.client.send("approve-17", true)).rejects.toThrow(/wait of 0 ms: send approve-17.*`wait`/);
});
