/** Limits and takes on the wire. test/select has their rules. */
import { expect, test } from "vitest";
import { TokenFixture } from "./token-fixture.ts";

const api = new TokenFixture();
const ask = (request: string, body?: object) => (api.use({}), api.ask("ops", request, body));
const taking = (take: object, ...others: object[]) => ({
  Selects: [{ ID: "go", Cases: [{ Op: "take", ...take }, ...others] }],
});

test("one select gets a database slot and 800 tokens, or times out", async () => {
  await ask("PUT /state/db", { Limit: { Count: 1 } });
  await ask("PUT /state/tokens", { Limit: { Count: 1000, Period: "1m", Keys: { shop: { Count: 0 } } } });
  const Limit = { Count: 1000, Period: 60, Keys: { shop: { Count: 0, Period: 60 } } };
  expect((await ask("GET /state/tokens")).body).toMatchObject({ Limit });

  const job = taking({ Needs: [{ Limit: "db" }, { Limit: "tokens", Weight: 800 }] }, { Op: "time", After: "1h" });
  expect((await ask("PUT /state/first", job)).body).toMatchObject({ Status: "pending" });
  expect((await ask("PUT /state/second", job)).body).toMatchObject({ Status: "waiting" });
  const { body } = await ask("POST /state/first/lock", {});
  expect(body).toMatchObject({
    Results: [{ Select: "go", Op: 5, Ok: true, Data: expect.any(Number) as unknown }],
    Places: [
      { As: "go", Limit: "db", Weight: 1 },
      { As: "go", Limit: "tokens", Weight: 800 },
    ],
  });

  // The slot is free, but the tokens count for a minute.
  await ask("PATCH /state/first", { Lock: body["Lock"], Spend: ["go"], Free: ["go"], Add: [{ ID: "work" }] });
  expect((await ask("GET /state/first")).body).not.toHaveProperty("Places");
  expect((await ask("GET /state/second")).body).toMatchObject({ Status: "waiting" });
  await ask("PATCH /state/tokens", { Force: true, Limit: { Count: 2000, Period: 60 } });
  expect((await ask("GET /state/second")).body).toMatchObject({ Status: "pending" });
});

test("a take that waits can be sent back as it was served", async () => {
  const Needs = [{ Limit: "a", Key: "k", Full: "replace", Default: { Count: 0, Period: 0.5 } }];
  const take = { Needs, As: "start", Evict: { Chan: "c", Value: { by: 1 } }, Revocable: true, NotBefore: 1 };
  await ask("PUT /state/s", taking(take));
  const { body } = await ask("POST /state/s/lock", {});
  expect(body).toMatchObject({ Selects: [{ Cases: [{ Op: 5, ...take }] }] });
  expect((await ask("PUT /state/s", body)).body).toMatchObject({ Status: "waiting" });
});

const need = { Limit: "a", Default: { Count: 1 } };

test.each<[object, string]>([
  [taking({}), "at least one limit"],
  [taking({ Needs: [{ Limit: "typo" }] }), "typo, which does not exist"],
  [taking({ Needs: [need, need] }), "twice"],
  [taking({ Needs: [..."abcdefghijklmnopq"].map((Key) => ({ ...need, Key })) }), "more than 16"],
  [taking({ Needs: [{ ...need, Weight: 0 }] }), "Weight must be"],
  [taking({ Needs: [{ ...need, Weight: 2, Full: "replace" }] }), "cannot replace"],
  [taking({ Needs: [{ ...need, Key: "a\0b" }] }), "Key"],
  [taking({ Needs: [{ ...need, Tokens: 800 }] }), "Possible are"],
  [taking({ Needs: [need] }, { Op: "default" }), "a take and a default"],
  [taking({ Needs: [need] }, { Op: "take", Needs: [need] }), "more than one take"],
  [{ Limit: { Count: -1 } }, "Limit.Count must be"],
  [{ Limit: { Count: 1, Period: 0 } }, "Limit.Period must be"],
  [{ Limit: { Count: 1, Keys: { shop: 5 } } }, 'Limit.Keys["shop"] is wrong'],
  [{ Limit: { Count: 1, Keys: { shop: { Count: 1, Period: 1 } } } }, "Limit has none"],
  [{ Rest: [{ Limit: "a", For: "2d" }] }, "86400 seconds"],
])("%j is refused", async (body, cause) => {
  const { status, body: problem } = await ask("PUT /state/wrong", body);
  expect([status, problem["detail"]]).toEqual([400, expect.stringContaining(cause)]);
});

test("a select without a state cannot take", async () => {
  const { body } = await ask("POST /select", { Cases: [{ Op: "take", Needs: [need] }] });
  expect(body["detail"]).toContain("A place belongs to a state");
});
