/**
 * The translators: tables of what a case, a time, a name may be, and of what a response looks like.
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { parseReturned, renderDelivery } from "../../../api/wire/callback.ts";
import { problems } from "../../../api/error-table.ts";
import { problemBody, refusalError, toProblem } from "../../../api/problem.ts";
import { cursorOf, cursorText, parseQuery } from "../../../api/wire/query.ts";
import { defaultLimits } from "../../../api/rules.ts";
import { readBody } from "../../../api/wire/checks.ts";
import { parseCases } from "../../../api/wire/parts.ts";
import { stateId } from "../../../api/wire/values.ts";
import { SlctError, errorCodes } from "../../../protocol/errors.ts";
import { outcome } from "../outcome.ts";
import { badCases } from "../rows/bad-requests.ts";
import type { PutCommand } from "../../../select/command.ts";
import type { Result, State } from "../../../select/types.ts";

const raw = (text: string) => Buffer.from(text);

describe("names", () => {
  test.each([
    ["a", "a"],
    ["a/b%2F", "a/b%2F"],
    ["..", "bad_id"],
    [".", "bad_id"],
    ["poll", "bad_id"],
    ["", "bad_id"],
    ["a\r\nb", "bad_id"],
    ["a\u007f", "bad_id"],
    ["P7 \ud800", "bad_id"],
    ["x".repeat(513), "bad_id"],
    ["P8 e\u0301", "P8 e\u0301"],
  ])("state ID %j", (id, expected) => {
    expect(outcome(() => stateId(id, defaultLimits.idBytesMax))).toBe(expected);
  });

  test("a cursor is any name, and nothing else", async () => {
    await fc.assert(
      fc.property(fc.string({ unit: "grapheme", minLength: 1 }), (name) => {
        expect(cursorOf(new Map([["cursor", cursorText(name) ?? ""]]))).toBe(name);
      }),
      { seed: 1 },
    );
    expect(outcome(() => cursorOf(new Map([["cursor", "!"]])))).toBe("bad_request");
  });
});

describe("the query", () => {
  const known = new Set(["prefix", "wait"]);
  const read = (query: string) => outcome(() => Object.fromEntries(parseQuery(`/state?${query}`, known).query));

  test.each([
    ["prefix=a%252Fb+c&wait", { prefix: "a%2Fb c", wait: "" }],
    ["Prefix=a&WAIT=1", { prefix: "a", wait: "1" }],
    ["_=17&note=1", {}],
    ["prefix=%2B49", { prefix: "+49" }],
    ["prefix=+49+1", { prefix: "+49 1" }],
    ["prefix=+a", { prefix: " a" }],
    ["prefix=%zz", "bad_request"],
    ["prefix=a&Prefix=b", "bad_request"],
    ["prefx=a", "bad_request"],
    ["prefix[]=a", "bad_request"],
    ["id=a", "bad_request"],
  ])("%s", (query, expected) => {
    expect(read(query)).toEqual(expected);
  });
});

describe("cases", () => {
  const rules = { limits: defaultLimits, checkCallback: () => undefined };
  const parse = (text: string) =>
    outcome(
      () =>
        parseCases(
          readBody("PlainSelectBody", raw(`{"Cases":[${text}]}`), defaultLimits).body.Cases,
          "Cases",
          rules,
        )[0],
    );

  test.each([
    ['{"Op":1,"Chan":"c"}', { op: "recv", chan: "c" }],
    ['{"Op":"recv"}', { op: "recv", chan: null }],
    ['{"Op":2,"Chan":"c","Data":1.0}', { op: "send", chan: "c", data: raw("1.0") }],
    ['{"Op":"send","Chan":null,"Data":null}', { op: "send", chan: null }],
    ['{"Op":2,"Chan":"c","NotBefore":5}', { op: "send", chan: "c", notBeforeMs: 5 }],
    ['{"Op":3,"Chan":"1.5"}', { op: "time", deadlineMs: 1500, form: { kind: "chan", chan: "1.5" } }],
    ['{"Op":"time","At":7}', { op: "time", deadlineMs: 7, form: { kind: "at" } }],
    ['{"Op":3,"After":"1s"}', { op: "time", form: { kind: "after", afterMs: 1000 } }],
    ['{"Op":4}', { op: "default" }],
    ['{"Op":"default"}', { op: "default" }],
  ])("%s", (text, expected) => {
    expect(parse(text)).toEqual(expected);
  });

  test.each(badCases)("%s: %s is refused", (_name, text) => {
    expect(parse(text)).toBe("bad_request");
  });
});

const result: Result = {
  ...{ select: "1", case: 0, op: "recv", chan: "c", data: raw("1.50"), ok: true, atMs: 9, index: 4, order: 2 },
};
const state: State = {
  ...{ id: "a/b", status: "running", version: 3, attempt: 2, createdAtMs: 1, updatedAtMs: 2, vars: raw('{"v":1.0}') },
  selects: [
    { id: "1", seq: 1, choice: "random", cases: [{ op: "recv", chan: "c" }], result },
    {
      ...{ id: "2", seq: 2, choice: "order" },
      cases: [
        { op: "send", chan: null, notBeforeMs: 8 },
        { op: "time", deadlineMs: 7, form: { kind: "after", afterMs: 1 } },
      ],
      result: { select: "2", case: 1, op: "time", ok: true, atMs: 8, index: 4, order: 1 },
    },
  ],
  lock: { token: "t", untilMs: 5, leaseMs: 1, deadlineKey: "k", delivered: ["1", "2"] },
  ...{
    lastDetails: raw("[1.0]"),
    lastError: "502",
    paused: { reason: "requested" },
    callback: { type: 1, uri: "http://x/" },
  },
};

describe("a delivery", () => {
  const one = '{"Select":"1","Case":0,"Op":1,"Chan":"c","Data":1.50,"Ok":true,"At":9,"Index":4}';
  const two = '{"Select":"2","Case":1,"Op":3,"Ok":true,"At":8,"Index":4}';

  test("is this text", () => {
    expect(renderDelivery({ state, data: raw('{"b":1.0}') }).toString()).toBe(
      '{"ID":"a/b","Data":{"b":1.0},"Selects":[' +
        `{"ID":"1","Cases":[{"Op":1,"Chan":"c"}],"Choice":"random","Result":${one}},` +
        `{"ID":"2","Cases":[{"Op":2,"Chan":null,"Data":null,"NotBefore":8},{"Op":3,"At":7}],"Choice":"order","Result":${two}}` +
        `],"Results":[${two},${one}],"Callback":{"Type":1,"URI":"http://x/"},"Vars":{"v":1.0},` +
        '"Status":"running","Version":3,"Lock":"t","LockUntil":5,"Attempt":2,"CreatedAt":1,"UpdatedAt":2,' +
        '"PausedReason":"requested","LastError":"502","LastDetails":[1.0]}',
    );
  });

  test("of a callback that failed says when, and when the next call comes", () => {
    const failed = { ...state, lastErrorAtMs: 10, delayed: { untilMs: 20, deadlineKey: "k" } };
    expect(renderDelivery({ state: failed }).toString()).toContain(
      '"LastError":"502","LastErrorAt":10,"NextCallAt":20',
    );
  });

  test("returned by a callback it is a commit under its lock", () => {
    const command = parseReturned(state, raw('{"ID":"a/b","Data":2.0,"Lock":"t","Selects":[{"ID":"3","Cases":[]}]}'));
    expect(command).toEqual({
      ...{ kind: "put", id: "a/b", lock: "t", data: raw("2.0"), selects: [{ id: "3", cases: [], choice: "random" }] },
      callback: state.callback,
      digest: expect.stringMatching(/^[\w-]{22}$/) as string,
    });
  });

  test.each([
    ["", "bad_json"],
    ["[]", "bad_request"],
    ['{"ID":"other"}', "bad_request"],
    ['{"Lock":"other"}', "bad_request"],
    ['{"Selects":[{"ID":"1","Cases":[{"Op":9}]}]}', "bad_request"],
    ["{}", "bad_request"],
    ['{"ok":true}', "bad_request"],
    ['{"status":"ok"}', "bad_request"],
    ['{"Status":"done"}', "bad_request"],
    ['{"ID":"a/b"}', "bad_request"],
  ])("a callback that responds with %j is refused", (body, code) => {
    expect(outcome(() => parseReturned(state, raw(body)))).toBe(code);
  });

  test.each([
    ['{"status":"success","data":null}', "JSend"],
    ['{"data":{"type":"orders","id":"17"},"links":{}}', "JSON:API"],
    ['{"statusCode":200,"message":"OK","data":[]}', "NestJS"],
    ['{"id":"a/b","data":{},"createdBy":"ann"}', "a resource of REST"],
    ['{"Success":true,"Data":null,"Message":""}', ".NET, Go"],
    ['{"Status":"ok","Data":{}}', "Go"],
    ['{"statusCode":200,"body":"{}"}', "AWS Lambda"],
    ['{"message":"received"}', "Rails"],
    ['"OK"', "a text"],
    ["true", "a value"],
    ["<html></html>", "a page"],
  ])("%s, as %s responds, is no state and ends no run", (body) => {
    expect(outcome(() => parseReturned(state, raw(body)))).toMatch(/^bad_(request|json)$/);
  });

  test.each([
    '{"data":1}',
    '{"data":1,"selects":[]}',
    '{"data":1,"lock":"t","status":"running"}',
    '{"Data":1,"Vars":{}}',
  ])("%s ends the process", (body) => {
    expect(parseReturned(state, raw(body))).toMatchObject({ kind: "put", data: raw("1"), selects: [] });
  });

  test.each([
    ['{"Data":1}', "http://x/"],
    ['{"Data":1,"Callback":null}', undefined],
    ['{"Data":1,"Callback":{"Type":1,"URI":"http://y/"}}', "http://y/"],
  ])("a callback that responds with %j continues at %s", (body, uri) => {
    expect((parseReturned(state, raw(body)) as PutCommand).callback?.uri).toBe(uri);
  });

  test.each([
    ['{"For":"3 days"}', 259_200_000],
    ['{"For":0}', 0],
    ["{}", undefined],
    ["null", undefined],
  ])("a callback with Retry %s is tried for %s ms", (retry, retryMs) => {
    const uri = "http://y/";
    const body = raw(`{"Callback":{"Type":1,"URI":"${uri}","Retry":${retry}}}`);
    const { callback } = parseReturned(state, body) as PutCommand;
    expect(callback).toEqual(retryMs === undefined ? { type: 1, uri } : { type: 1, uri, retryMs });
    const sent = renderDelivery({ state: { ...state, ...(callback && { callback }) } }).toString();
    expect(sent.includes(`"Retry":{"For":${retryMs}}`)).toBe(retryMs !== undefined);
  });

  test("the digest depends on what is said, not on how", () => {
    const digest = (body: string) => (parseReturned(state, raw(body)) as PutCommand).digest;
    const first = digest('{"Data":{"a":1},"Selects":[{"ID":"1","Cases":[{"Op":1,"Chan":"c"}]}]}');
    expect(digest('{ "Selects":[{"Cases":[{"Chan":"c","Op":"recv"}],"ID":"1"}], "Data": {"a": 1}, "X": 1 }')).toBe(
      first,
    );
    expect(digest('{"Data":{"a":2},"Selects":[{"ID":"1","Cases":[{"Op":1,"Chan":"c"}]}]}')).not.toBe(first);
    expect(digest('{"Data":{"a":1},"Selects":[{"ID":"1","Cases":[{"Op":1,"Chan":"d"}]}]}')).not.toBe(first);
  });
});

describe("problems", () => {
  test("the table has every code, and only errors", () => {
    expect(Object.keys(problems).sort()).toEqual([...errorCodes].sort());
    for (const { status } of Object.values(problems)) expect(status).toBeGreaterThanOrEqual(400);
  });

  test("details become members, but never replace the document's own", () => {
    const error = new SlctError("lock_error", "no", { reason: "stale", Version: 3, status: 200, code: "ok" });
    expect(toProblem(error, "/state/a")).toEqual({
      ...{ type: "/problems/lock_error", title: problems.lock_error.title, status: 409, code: "lock_error" },
      ...{ detail: "no", instance: "/state/a", reason: "stale", Version: 3 },
    });
  });

  test.each([
    [new Error("secret /path")],
    [new SlctError("internal", "secret /path", { secret: 1 })],
    ["secret"],
    [undefined],
  ])("what is not for clients stays inside: %s", (error) => {
    expect(JSON.stringify(toProblem(error))).not.toContain("secret");
  });

  test("a result that comes with a refusal keeps its exact data", () => {
    const error = refusalError({ ok: false, code: "already_resolved", message: "no", result });
    expect(problemBody(error, toProblem(error)).toString()).toContain(
      '"Result":{"Select":"1","Case":0,"Op":1,"Chan":"c","Data":1.50',
    );
  });
});
