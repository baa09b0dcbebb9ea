/** Which leases a session still sees when its host has found strays. */
import { expect, test } from "vitest";
import { Strays } from "../../src/host/worker/session/strays.ts";

const arrived = { ID: "order/1", Lock: "a" };
const stray = { ID: "order/2", Lock: "a" };
const renewed = { ...stray, Lock: "b" };

test.for([
  { kind: "poll", response: [arrived, stray, renewed], seen: [arrived, renewed] },
  { kind: "leases", response: { Leases: [arrived, renewed] }, seen: { Leases: [arrived] } },
])("the response to $kind lacks what the host takes over", async ({ kind, response, seen }) => {
  const strays = new Strays({ willSearch: true });
  strays.admit(arrived);
  expect(strays.findAmong([arrived, stray] as never)).toEqual([stray]);
  expect(await strays.around(() => response)({ kind } as never, {} as never)).toEqual(seen);
});
