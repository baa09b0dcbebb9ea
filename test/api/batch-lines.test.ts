import { afterAll, expect, onTestFinished, test } from "vitest";
import { TokenList } from "../../api/access/token-list.ts";
import { hashOf, parseTokens } from "../../api/access/tokens.ts";
import { startLocalServer } from "./local-server.ts";
import { stopBudgetClock } from "./token-fixture.ts";

const server = await startLocalServer();
afterAll(() => server.close());

const put = (id: string, Body: object = {}) => ({ Method: "PUT", Path: `/state/${id}`, Body });
const get = (id: string) => ({ Method: "GET", Path: `/state/${id}` });

/** The status of each request, by its position. */
async function ask(Requests: readonly object[], { url = server.url, token = "" } = {}) {
  const headers = { "content-type": "application/json", authorization: `Bearer ${token}` };
  const response = await fetch(`${url}/batch/lines`, {
    method: "POST",
    headers,
    body: JSON.stringify({ Requests }, null, 1),
  });
  if (!response.ok) return [response.status];
  const lines = (await response.text()).trimEnd().split(/\n+/);
  const responses = lines.map((line) => JSON.parse(line) as { Request: number; Status?: number });
  return responses.sort((a, b) => a.Request - b.Request).map(({ Status }) => Status ?? "repeat");
}

test("each request has one line, also if its JSON had several", async () => {
  await ask([put("pretty", { Data: { a: [1, "\n"] }, Vars: { b: [2] } })]);
  const recv = { Method: "POST", Path: "/channel/c/recv" };
  const requests = [get("pretty"), get("none"), get("poll"), put("x?wait=1"), recv, { ...recv, RequestId: "1" }];
  expect(await ask(requests)).toEqual([200, 404, 400, 400, 400, 409]);
});

test("requests and unsent responses have limits", async () => {
  expect(await ask(Array<object>(101).fill(get("x")))).toEqual([400]);
  await ask([put("large", { Data: "x".repeat(900_000) })]);
  expect(await ask(Array<object>(7).fill(get("large")))).toEqual([200, 200, 200, 200, 200, "repeat", "repeat"]);
});

test("rights, limits and the log of a token count for each request", async () => {
  stopBudgetClock();
  const tokens = new TokenList();
  tokens.use(parseTokens(`reader read a waits=1 ${hashOf("reader")}\nslow write a rate=2 ${hashOf("slow")}`));
  const own = await startLocalServer({ tokens });
  onTestFinished(() => own.close());
  const as = (token: string, ...requests: object[]) => ask(requests, { url: own.url, token });
  expect(await as("slow", put("a1"), put("b1"), put("a2"))).toEqual([201, 403, 429]);
  const waits = get("a1?after=9&wait=0.02");
  expect(await as("reader", get("b1"), put("a3"), waits, waits)).toEqual([403, 403, 200, 429]);
  expect(own.logged).toHaveLength(1);
});
