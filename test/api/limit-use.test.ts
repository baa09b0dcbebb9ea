/** Who uses a limit and who waits at it, and the finding for a limit of 0. */
import { beforeEach, describe, expect, test } from "vitest";
import { TokenFixture } from "./token-fixture.ts";

describe("the use of a limit", () => {
  const api = new TokenFixture();
  const read = async (path: string, token = "ops") => (await api.ask(token, `GET ${path}`)).body;
  const take = (id: string, Key: string, Priority = 0) =>
    api.ask("ops", `PUT /state/${id}`, {
      Priority,
      Selects: [{ ID: "t", Cases: [{ Op: "take", As: "p", Needs: [{ Limit: "db", Key }] }] }],
    });
  const who = (ID: string) => ({ Kind: "state", ID });

  beforeEach(async () => {
    api.use({ team: "read db a" });
    await api.ask("ops", "PUT /state/db", { Limit: { Count: 1 }, Selects: [{ ID: "s" }] });
    for (const id of ["a1", "a2", "x3"]) await take(id, "big");
    await take("a4", "big", 5);
    for (const id of ["b1", "b2"]) await take(id, "small");
  });

  test("has the sums of all keys, and the queue of one key in its order", async () => {
    expect(await read("/limit?takes=true&use=true")).toMatchObject({
      Limits: [{ Use: { ID: "db", InUse: 2, Waiting: 4 } }],
    });
    expect(await read("/state/db/use")).toMatchObject({
      Keys: [
        { Key: "big", Count: 1, InUse: 1, Waiting: 3 },
        { Key: "small", Waiting: 1 },
      ],
      Key: "big",
      Holders: [who("a1")],
      Waiters: [{ Who: who("a4"), Priority: 5 }, { Who: who("a2") }, { Who: who("x3") }],
    });
    expect(await read("/state/db/use?key=small")).toMatchObject({
      Holders: [who("b1")],
      Waiters: [{ Who: who("b2") }],
    });
    expect(await read("/state/db/use?key=other")).toMatchObject({ Holders: [], Waiters: [] });
  });

  test("names only the states that the token may read", async () => {
    const use = await read("/state/db/use", "team");
    expect(use).toMatchObject({ Waiters: [{}, {}, { Who: { Kind: "hidden" } }] });
    expect(JSON.stringify(use)).not.toContain("x3");
  });

  test("a limit of 0 is one finding while somebody waits at it", async () => {
    const stoppedAfter = async (change: object) => {
      await api.ask("ops", "PATCH /limit", { Name: "db", ...change });
      const { Findings } = (await read("/findings")) as { Findings: { Kind: string }[] };
      return Findings.filter(({ Kind }) => Kind === "stopped");
    };
    expect(await stoppedAfter({ Concurrency: 0, Key: "unused" })).toEqual([]);
    expect(await stoppedAfter({ Concurrency: 0, Key: "small" })).toMatchObject([
      { Chan: "db", Members: ["b2"], Error: "The limit db is set to 0 for the key small, so nothing passes it." },
    ]);
    expect(await stoppedAfter({ Concurrency: 0 })).toMatchObject([{ Members: ["a4", "a2", "x3"] }]);
    await stoppedAfter({ Concurrency: "declared", Key: "small" });
    expect(await stoppedAfter({ Concurrency: 1 })).toEqual([]);
  });

  test("the namespaces are listed, also without a worker", async () => {
    for (const id of ["shop:a%2F2", "shop2:y", "bank:a%2F2", "a%2Fb:d"]) await take(id, "k");
    expect(await read("/namespaces")).toEqual({ Namespaces: ["bank", "shop2", "shop"], Complete: true });
    expect(await read("/namespaces?prefix=b")).toMatchObject({ Namespaces: ["bank"] });
  });
});
