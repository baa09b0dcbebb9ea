import { lookup } from "node:dns/promises";
import { expect, it } from "vitest";
import { createResolve } from "../../../cluster/callbacks/dns.ts";
import { addressesOf } from "../../../cluster/lookup.ts";

it("finds the addresses that the system finds in its hosts file, of both families", async () => {
  expect(await addressesOf("localhost")).toEqual(await lookup("localhost", { all: true }));
});

it("resolves a name once for all who wait, and again afterwards, because an address may change", async () => {
  const [first, second] = await Promise.all([addressesOf("localhost"), addressesOf("localhost")]);
  expect(second).toBe(first);
  expect(await addressesOf("localhost")).not.toBe(first);
});

it("knows the names below localhost without a question", async () => {
  expect(await createResolve()("app.localhost")).toEqual(["127.0.0.1", "::1"]);
});
