/** A token holds what it may write, and sees the holds that concern it. */
import { expect, test } from "vitest";
import { TokenFixture } from "../token-fixture.ts";

const api = new TokenFixture();

test.for<[string, number]>([
  ["shop:", 200],
  ["shop:order/", 200],
  ["mail:", 403],
  ["", 403],
])("a token of a namespace holds and releases %j with %i", async ([Scope, status]) => {
  api.use({ shop: "write shop: read mail:" });
  for (const path of ["/hold", "/release"])
    expect((await api.ask("shop", `POST ${path}`, { Scope })).status).toBe(status);
});

test("a token does not see the holds of other teams", async () => {
  api.use({ shop: "read shop:order/" });
  for (const Scope of ["", "mail:", "shop:", "shop:mail/", "shop:order/"])
    await api.ask("ops", "POST /hold", { Scope });
  const Holds = ["", "shop:", "shop:order/"].map((Scope) => ({ Scope }));
  expect((await api.ask("shop", "GET /hold")).body).toMatchObject({ Holds });
});
