/**
 * 16 clients do 500 random operations on 20 channels, through all nodes. Every value that was sent is then received
 * exactly once, by a client or from a buffer at the end. Values of withdrawn sends are nowhere.
 *
 * Three of four clients share the upgraded connections, and the others use plain HTTP.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { Cutoff } from "../../sdk/client/http/cutoff.ts";
import { Link } from "../../sdk/client/http/link.ts";
import { Random } from "../../tools/random.ts";
import { ProcessCluster } from "../e2e/harness.ts";
import { agreedHash } from "../e2e/replicas.ts";
import { gauge } from "../e2e/vitals.ts";

const clients = 16;
const operations = 500;
const chanCount = 20;

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.open(3);
});
afterAll(() => cluster.close());

interface Result {
  readonly Op: number;
  readonly Ok: boolean;
  readonly Case: number;
  readonly Data?: string;
}

/** One attempt, on the given way and no other. */
async function select(endpoint: string, mayUpgrade: boolean, wait: number, Cases: readonly object[]) {
  const noFetch = () => Promise.reject(new Error("the request has not used the connection"));
  const headers = { "content-type": "application/json" };
  const link = new Link({ endpoint, headers, mayUpgrade, fetch: mayUpgrade ? noFetch : fetch });
  const sent = { method: "POST", headers: {}, body: JSON.stringify({ Cases }), cutoff: new Cutoff() };
  const { status, text } = await link.send(`/select?wait=${wait}`, sent);
  return { status, body: JSON.parse(text) as Result };
}

test("every value is in exactly one place", async () => {
  const buffered = Array.from({ length: chanCount / 2 }, (_, n) => `k${n}`);
  const chans = [...buffered, ...Array.from({ length: chanCount / 2 }, (_, n) => `u${n}`)];
  for (const [n, chan] of buffered.entries())
    await cluster.call(`/channel/${chan}`, { method: "PUT", body: { Buffer: 1 + (n % 4) } });
  const sent: string[] = [];
  const received: string[] = [];
  let withdrawn = 0;
  let left = operations;

  const client = async (number: number) => {
    const random = new Random(number);
    while (left-- > 0) {
      const node = cluster.ids[(number + left) % cluster.ids.length] ?? "";
      const pick = () => chans[random.below(chanCount)] ?? "";
      const value = `${number}-${left}`;
      const cases = [
        { Op: 2, Chan: pick(), Data: value },
        { Op: 1, Chan: pick() },
        { Op: 1, Chan: pick() },
      ];
      const some = [cases.slice(0, 1), cases.slice(1, 2), cases][random.below(3)] ?? cases;
      const wait = random.below(2);
      const { status, body } = await select(cluster.member(node).api, number % 4 !== 0, wait, some);
      if (status === 409) withdrawn++;
      else {
        expect(status).toBe(200);
        expect(body.Ok).toBe(true);
        if (body.Op === 2) sent.push(value);
        else received.push(body.Data ?? "");
      }
    }
  };
  await Promise.all(Array.from({ length: clients }, (_, n) => client(n)));

  for (const chan of buffered) {
    for (;;) {
      const { status, body } = await cluster.call<Result>(`/channel/${chan}/recv`, { method: "POST" });
      if (status === 409) break;
      received.push(body.Data ?? "");
    }
  }
  expect(sent.length + withdrawn).toBeGreaterThan(100);
  expect([...received].sort()).toEqual([...sent].sort());
  const { body } = await cluster.call<{
    Channels: { Chan: string; Values: number; Senders: number; Receivers: number }[];
  }>("/channel");
  expect(body.Channels.map(({ Chan, Values, Senders, Receivers }) => [Chan, Values, Senders, Receivers])).toEqual(
    buffered.map((chan) => [chan, 0, 0, 0]),
  );
  await agreedHash(cluster);
  // The metrics of every node have the same counts.
  for (const node of cluster.ids) {
    expect(await gauge(cluster, node, 'slct_values{at="sent"}')).toBe(sent.length);
    expect(await gauge(cluster, node, 'slct_values{at="received"}')).toBe(received.length);
    expect(await gauge(cluster, node, 'slct_values{at="buffered"}')).toBe(0);
  }
});
