/** Batches whose requests share log entries, on real nodes. */
import { expect, onTestFinished, test } from "vitest";
import { ProcessCluster, waitFor } from "./harness.ts";
import { agreedHash } from "./replicas.ts";

interface TestResponse {
  readonly Status: number;
  readonly Index: number;
  readonly Body: { readonly Data?: number };
}

const numbers = Array.from({ length: 300 }, (_, n) => n);
const sends = (chan: string) => [
  { Method: "PUT", Path: `/channel/${chan}`, Body: { Buffer: 1000 } },
  ...numbers.map((Data) => ({ Method: "POST", Path: `/channel/${chan}/send`, Body: { Data } })),
];
const entriesOf = (responses: readonly TestResponse[]) => new Set(responses.map(({ Index }) => Index)).size;

async function open(size: number) {
  const cluster = await ProcessCluster.open(size);
  onTestFinished(() => cluster.close());
  const batch = (id: string, Requests: readonly object[], ShareIndex = true) =>
    waitFor("all responses", async () => {
      const call = { method: "POST", headers: { "request-id": id }, body: { Requests, ShareIndex } };
      const { Answers } = (await cluster.call<{ Answers: TestResponse[] }>("/batch", call)).body;
      return Answers.every(({ Status }) => Status < 500) && Answers;
    });
  return { cluster, batch };
}

test("each value is there once after a killed leader, a restart of all nodes and a repetition", async () => {
  const { cluster, batch } = await open(3);
  let tries = 0;
  await waitFor("shared entries", async () => entriesOf(await batch(`${++tries}`, sends(`${tries}`))) < 30);
  const chans = [..."abcdef"];
  const leader = await cluster.leader();
  const sending = chans.map((chan) => batch(chan, sends(chan)));
  await Promise.race(sending);
  await cluster.kill(leader, "SIGKILL");
  await Promise.all(sending);
  for (const id of cluster.ids) if (id !== leader) await cluster.kill(id, "SIGKILL");
  await cluster.startAll();
  for (const chan of chans) {
    await batch(chan, sends(chan));
    const recv = { Method: "POST", Path: `/channel/${chan}/recv` };
    const responses = await batch(`from-${chan}`, Array<object>(numbers.length + 1).fill(recv));
    expect(responses.pop()?.Status).toBe(409);
    expect(new Set(responses.map(({ Body }) => Body.Data))).toEqual(new Set(numbers));
  }
  await agreedHash(cluster);
});

test("entries are shared only on request", async () => {
  const { batch } = await open(1);
  expect(entriesOf(await batch("a", sends("a"), false))).toBe(301);
  expect(entriesOf(await batch("b", sends("b")))).toBeLessThan(150);
});
