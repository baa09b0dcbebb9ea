/**
 * What all commands share: addresses and tokens, text in terminals, numbers of users, exit codes.
 */
import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { StoreError } from "../../cluster/object-store/store.ts";
import { exitCodeOf, exits, messageOf, UsageError } from "../../src/cli/errors.ts";
import { readJson, valueOf, writeJson } from "../../src/cli/output/json.ts";
import { placeOf, writeContexts } from "../../src/cli/settings.ts";
import { ageText, aligned, visible } from "../../src/cli/output/text.ts";
import { SlctError } from "../../sdk/client.ts";

const dir = mkdtempSync(join(tmpdir(), "slct-cli-"));
afterAll(() => rmSync(dir, { recursive: true }));

describe("where a command goes", () => {
  const env = { XDG_CONFIG_HOME: dir };
  const tokenFile = join(dir, "token");
  writeFileSync(tokenFile, "slct_prod\r\n");
  const contexts = {
    prod: { endpoints: ["https://a:8081", "https://b:8081"], tokenFile },
    test: { endpoints: ["http://t:1"] },
  };
  writeContexts(env, { current: "prod", contexts });
  const prod = { endpoints: contexts.prod.endpoints, token: "slct_prod" };

  test("only the user can read the contexts", () => {
    expect(statSync(join(dir, "slct", "contexts.json")).mode & 0o777).toBe(0o600);
  });

  test.for([
    ["without anything: a local node", {}, {}, { endpoints: ["http://127.0.0.1:8081"] }],
    ["the current context", {}, env, prod],
    [
      "a variable counts more",
      {},
      { ...env, SLCT_ENDPOINTS: "c:1, http://d:2" },
      { endpoints: ["http://c:1", "http://d:2"] },
    ],
    ["a context that is named counts more", { context: "prod" }, { ...env, SLCT_ENDPOINTS: "c:1" }, prod],
    ["a context of a variable", {}, { ...env, SLCT_CONTEXT: "test" }, { endpoints: ["http://t:1"] }],
    ["a flag counts most", { endpoints: "e:1" }, { ...env, SLCT_ENDPOINTS: "c:1" }, { endpoints: ["http://e:1"] }],
    [
      "a token of a variable",
      { context: "test" },
      { ...env, SLCT_TOKEN: "x" },
      { endpoints: ["http://t:1"], token: "x" },
    ],
  ] as const)("%s", ([, chosen, variables, place]) => {
    expect(placeOf(chosen, { XDG_CONFIG_HOME: join(dir, "none"), ...variables })).toEqual(place);
  });

  test("the token of a context never goes to other nodes", () => {
    expect(placeOf({ endpoints: "e:1" }, env)).toEqual({ endpoints: ["http://e:1"] });
    expect(() => placeOf({ context: "constructor" }, env)).toThrow("no context constructor");
  });
});

test.for([undefined, 2])(
  "JSON with the indentation %s has nothing that a terminal obeys, and is the same value",
  (indent) => {
    const value = { "a\u202e": ["\\\u2066\u061c\u200f\u009b\u001b\n\t"] };
    expect(writeJson(value, indent)).toMatch(/^[ -~\n]+$/);
    expect(JSON.parse(writeJson(value, indent))).toEqual(value);
  },
);

test("a terminal shows text of users and does not obey it", () => {
  expect(visible("a\u001b[31mb\r\nc\u009b1m\u202e")).toBe("a\\u001b[31mb\\u000d\\nc\\u009b1m\\u202e");
  expect(
    aligned([
      ["订单", "x"],
      ["order", "y"],
      ["👩‍🚀", ""],
    ]),
  ).toEqual(["订单   x", "order  y", "👩‍🚀"]);
  expect([400, 41 * 60_000, 26 * 3_600_000, 80 * 3_600_000].map(ageText)).toEqual(["0 s", "41 min", "26 h", "3 d"]);
});

test("numbers of users stay as they were written", () => {
  const text = '{"a":1.0,"b":12345678901234567890.12,"c":1e3,"d":7,"e":-0}';
  expect(writeJson(readJson(text))).toBe(text);
  expect(writeJson("\u009b")).toBe('"\\u009b"');
  expect(valueOf("17", true)).toBe("17");
  expect(() => valueOf("hello")).toThrow(UsageError);
});

test.for([
  [new UsageError("no"), exits.usage],
  [new SlctError("not_found", "no", { status: 404 }), exits.notFound],
  [new SlctError("unreachable", "no"), exits.unreachable],
  [new SlctError("not_ready", "no", { status: 409 }), exits.later],
  [new SlctError("exists", "no", { status: 409 }), exits.conflict],
  [new SlctError("bad_request", "no", { status: 400 }), exits.data],
  [new SlctError("forbidden", "no", { status: 403 }), exits.denied],
  [new StoreError("bad_url", "no"), exits.usage],
  [new StoreError("credentials", "no"), exits.denied],
  [new StoreError("no_bucket", "no"), exits.notFound],
  [new StoreError("unreachable", "no"), exits.unreachable],
  [new StoreError("full", "no"), exits.io],
  [new Error("no"), exits.failed],
] as const)("%s ends with %i", ([error, code]) => {
  expect(exitCodeOf(error)).toBe(code);
  expect(messageOf(error)).toMatch(/^slct: no\n/);
});

test.each([
  ["SELF_SIGNED_CERT_IN_CHAIN", "NODE_EXTRA_CA_CERTS"],
  ["UNABLE_TO_VERIFY_LEAF_SIGNATURE", "NODE_EXTRA_CA_CERTS"],
  ["UND_ERR_SOCKET", "https://"],
  ["ECONNREFUSED", "slct dev"],
])("the advice for a connection that fails with %s names %s", (code, advice) => {
  const cause = new TypeError("fetch failed", { cause: Object.assign(new Error("no"), { code }) });
  expect(messageOf(new SlctError("unreachable", "no", { cause }))).toContain(advice);
});
