/** The `type` of an error leads to its explanation. */
import { afterAll, expect, test } from "vitest";
import { TokenList } from "../../api/access/token-list.ts";
import { hashOf, parseTokens } from "../../api/access/tokens.ts";
import { problems } from "../../api/error-table.ts";
import { errorCodes } from "../../protocol/errors.ts";
import type { ProblemOut } from "../../protocol/http/responses.ts";
import { startLocalServer } from "./local-server.ts";

const tokens = new TokenList();
tokens.use(parseTokens(`ops admin ${hashOf("secret")}`));
const server = await startLocalServer({ tokens });
afterAll(() => server.close());
const get = (path: string) => fetch(new URL(path, server.url));

test("a client without a token can follow the type of its error", async () => {
  const { type } = (await (await get("/state")).json()) as ProblemOut;
  const response = await get(type);
  expect([response.status, response.headers.get("content-type")]).toEqual([200, "text/plain; charset=utf-8"]);
  expect(await response.text()).toMatch(/Code: unauthorized\nStatus: 401\n\nMeaning: The cluster has tokens, /);
});

test.each(errorCodes)("%s has a page without links", async (code) => {
  const page = await (await get(`/problems/${code}`)).text();
  expect(page.split("\n")[0]).toBe(problems[code].title);
  expect(page).toMatch(/^What to do: \S/m);
  expect(page).not.toContain("](");
});

test.each(["/problems/nothing", "/problems/constructor", "/problems/"])("%s is not found", async (path) => {
  const response = await get(path);
  expect(await response.json()).toMatchObject({ status: 404, code: "not_found" });
});
