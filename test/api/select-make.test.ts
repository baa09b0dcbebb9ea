/** `Make` in a select without a state, with which a signal is one request. */
import { expect, test } from "vitest";
import { cluster, useTestCluster } from "../sdk/cluster-fixture.ts";
import { ask } from "./run-fixture.ts";

useTestCluster({ namespace: "shop" });

const make = { Chan: "shop:a/in", Buffer: 2, Owner: "shop:a" };
const send = (...Make: object[]) => ask("POST /select", { Cases: [{ Op: "send", Chan: make.Chan, Data: 1 }], Make });
const waitAt = (Chan: string) => cluster.client.putState("a", { Selects: [{ ID: "1", Cases: [{ Op: 1, Chan }] }] });
const channels = async () => (await cluster.client.listChannels({ prefix: "a/" })).Channels;

test("the first send makes the buffer, and a later one is one entry", async () => {
  await waitAt("other");
  const [first, second, third] = [await send(make), await send(make), await send(make)];
  expect([first.status, second.status, third.body.code]).toEqual([200, 200, "not_ready"]);
  expect(Number(second.headers.get("slct-index")) - Number(first.headers.get("slct-index"))).toBe(1);
  expect(await channels()).toMatchObject([{ Buffer: 2, Values: 2, Owners: ["a"] }]);
});

test.each([
  { when: "a receiver waits", at: "a/in", Make: [make], code: undefined },
  { when: "the owner does not exist", at: "other", Make: [{ ...make, Owner: "shop:b" }], code: "not_ready" },
  { when: "the owner is that of another token", at: "other", Make: [{ ...make, Owner: "bank:a" }], code: "forbidden" },
  { when: "it lists two channels", at: "other", Make: [make, make], code: "too_many" },
])("nothing is made if $when", async ({ at, Make, code }) => {
  await waitAt(at);
  expect((await send(...Make)).body.code).toBe(code);
  expect(await channels()).toEqual([]);
});
