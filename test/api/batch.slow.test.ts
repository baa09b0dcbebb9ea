import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { TokenList } from "../../api/access/token-list.ts";
import { hashOf, parseTokens } from "../../api/access/tokens.ts";
import { startLocalServer } from "./local-server.ts";
import { stopBudgetClock } from "./token-fixture.ts";

interface TestResponse {
  readonly Status: number;
  readonly Index: number;
  readonly Body: Record<string, unknown>;
}

const put = (id: string, Body: object = {}) => ({ Method: "PUT", Path: `/state/${encodeURIComponent(id)}`, Body });
const make = (chan: string) => ({ Method: "PUT", Path: `/channel/${chan}`, Body: { Buffer: 500 } });
const send = (chan: string, Data: unknown) => ({ Method: "POST", Path: `/channel/${chan}/send`, Body: { Data } });
const recv = (chan: string) => ({ Method: "POST", Path: `/channel/${chan}/recv` });
const times = <T>(length: number, one: (n: number) => T) => Array.from({ length }, (_, n) => one(n));

async function ask(url: string, Requests: readonly object[] | string, given = {}) {
  const body = typeof Requests === "string" ? Requests : JSON.stringify({ Requests });
  const init = { method: "POST", body, headers: { "content-type": "application/json", ...given } };
  const response = await fetch(`${url}/batch`, init);
  const text = await response.text();
  const { Answers = [], code } = JSON.parse(text) as { Answers?: TestResponse[]; code?: string };
  return {
    text,
    code,
    Answers,
    headers: response.headers,
    codes: Answers.map((one) => one.Body["code"] ?? one.Status),
  };
}

describe("a batch", async () => {
  const server = await startLocalServer();
  afterAll(() => server.close());
  const batch = (requests: readonly object[] | string, headers = {}) => ask(server.url, requests, headers);

  test("each request has its own response, and a refusal stops no other", async () => {
    const rows = [
      [put("订单/1 ?%"), 201],
      [put("订单/1 ?%"), "lock_error"],
      [put("typo", { Select: [] }), "bad_request"],
      [put("poll"), "bad_id"],
      [{ ...put("x"), Path: "/state/%E8" }, "bad_id"],
      [{ ...put("x"), Path: "/state/x?wait=1" }, "bad_request"],
      [{ Method: "POST", Path: "/batch" }, "bad_request"],
      [{ Method: "POST", Path: "/cluster/transfer", Body: { To: "n2" } }, "bad_request"],
      [{ ...recv("empty"), Body: null }, "not_ready"],
      [put("gone"), 201],
      [{ Method: "DELETE", Path: "/state/gone?force=true", IfVersion: 7 }, "version_mismatch"],
      [{ Method: "DELETE", Path: "/state/gone?force=true", IfVersion: 1 }, 200],
    ] as const;
    expect((await batch(rows.map(([request]) => request))).codes).toEqual(rows.map(([, code]) => code));
  });

  test("requests take effect in their order, also behind a large one", async () => {
    const values = times(300, (n) => (n % 100 === 1 ? `${n}`.repeat(70_000) : n));
    const { Answers } = await batch([
      make("q"),
      ...values.map((one) => send("q", one)),
      ...values.map(() => recv("q")),
    ]);
    expect(Answers.slice(301).map(({ Body }) => Body["Data"])).toEqual(values);
  });

  test("a state is committed with its lock", async () => {
    const ready = put("step", { Selects: [{ ID: "1", Cases: [{ Op: 4 }] }] });
    const { Answers } = await batch([ready, { Method: "POST", Path: "/state/step/lock" }]);
    expect((await batch([put("step", { Lock: Answers[1]?.Body["Lock"] })])).text).toContain('"Status":"done"');
  });

  test("a repeated batch gives the same values, and takes no others", async () => {
    await batch([make("r"), ...times(3, (n) => send("r", n))]);
    const values = async (id: string) =>
      (await batch([recv("r"), recv("r")], { "request-id": id })).Answers.map(({ Body }) => Body["Data"]).join();
    expect([await values("a".repeat(128)), await values("a".repeat(128)), await values("b")]).toEqual([
      "0,1",
      "0,1",
      "2,",
    ]);
  });

  test("JSON stays as it was written, and may be as deep as in a single request", async () => {
    const deep = (levels: number) => `${"[".repeat(levels)}1.0${"]".repeat(levels)}`;
    const text = JSON.stringify({ requests: [make("j"), send("j", "DEEP"), recv("j")] }, null, "\r\n");
    expect((await batch(`\ufeff${text.replace('"DEEP"', deep(63))}`)).text).toContain(deep(63));
    expect((await batch(text.replace('"DEEP"', deep(64)))).code).toBe("too_deep");
  });

  test("requests, warnings and the response have limits, and no value is lost by them", async () => {
    expect((await batch(times(1001, () => recv("x")))).code).toBe("too_many");
    const { headers } = await batch(times(500, (n) => put(`w${n}`, { Data: 1, [`unknown${n}`]: 1 })));
    expect(headers.get("slct-warning")?.split(",")).toHaveLength(32);
    for (let n = 0; n < 2; n++) await batch([make("big"), ...times(20, () => send("big", "x".repeat(150_000)))]);
    const { codes } = await batch(times(40, () => recv("big")));
    expect(codes.slice(32)).toEqual(times(8, () => "overloaded"));
    const rest = await batch(times(40, () => recv("big")));
    expect([...codes, ...rest.codes].filter((code) => code === 200)).toHaveLength(40);
  });
});

test("rights, limits and the log of a token count for each request", async () => {
  stopBudgetClock();
  const tokens = new TokenList();
  tokens.use(parseTokens(`few write a states=2 ${hashOf("few")}\nslow write b rate=2 ${hashOf("slow")}`));
  const server = await startLocalServer({ tokens });
  onTestFinished(() => server.close());
  const as = async (name: string, requests: object[]) =>
    (await ask(server.url, requests, { authorization: `Bearer ${name}` })).Answers.map(({ Status }) => Status);
  const waits = { Selects: [{ ID: "1", Cases: [{ Op: 1, Chan: "a" }] }] };
  const requests = [put("a1", waits), send("a", 1), put("b1"), put("a2"), put("a3")];
  expect(await as("few", requests)).toEqual([201, 200, 403, 201, 429]);
  const paths = server.logged.map((line) => (JSON.parse(line) as { path: string }).path);
  expect(paths.sort()).toEqual(["/channel/a/send", "/state/a1", "/state/a2"]);
  expect(
    await as(
      "slow",
      times(3, (n) => put(`b${n}`)),
    ),
  ).toEqual([201, 201, 429]);
});
