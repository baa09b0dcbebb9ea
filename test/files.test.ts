/** The readers of the tokens file and of slct.env. Certificates: test/e2e/tls.test.ts. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { fingerprintOf, hashOf, parseTokens, writeRights } from "../api/access/tokens.ts";
import { readTokens } from "../src/node/files.ts";
import { parseSettings } from "../src/node/config/settings-file.ts";

const [hash, other] = [hashOf("one"), hashOf("other")];
const secret = `slct_${"x".repeat(43)}`;
const none = { read: [], write: [], metrics: false, admin: false };

describe("the tokens file", () => {
  test.for<[string, object, string]>([
    ["read order/ # was admin", { read: ["order/"] }, "begins a remark"],
    ["read order/# write * metrics", {}, "begins a remark"],
    ["read order/ // admin rate=5", { read: ["order/"], rate: 5 }, "begins a remark"],
    ["read order/ (not admin since May)", { read: ["order/"] }, "begins a remark"],
    ["write order/ rate=1k", { write: ["order/", "rate=1k"] }, "is no limit"],
    ["write order/ waits=0", { write: ["order/", "waits=0"] }, "is no limit"],
    ["write order/ rtae=5", { write: ["order/", "rtae=5"] }, "is no limit"],
    ["write order/ Read stock/", { write: ["order/"], read: ["Read", "stock/"] }, "is not the right read"],
    ["read stock/ wirte order/", { read: ["stock/", "wirte", "order/"] }, "is not the right write"],
    ["write order/ --read stock/", { write: ["order/"], read: ["--read", "stock/"] }, "is not the right read"],
    ["write order/ read= stock/", { write: ["order/"], read: ["read=", "stock/"] }, "is not the right read"],
    ["write order/ read=stock/", { write: ["order/", "read=stock/"] }, "is no right"],
    [`write order/ ${other}`, { write: ["order/", other] }, "looks like a SHA-256"],
    [`write ${secret}`, { write: [secret] }, "looks like a token"],
    ["write order/,paid-", { write: ["order/,paid-"] }, "is one prefix"],
    ['write "order/"', { write: ['"order/"'] }, "has quotes"],
    ["write “order/”", { write: ["“order/”"] }, "has quotes"],
    ["write order/*", { write: ["order/*"] }, "has a *"],
    ["write \u200border/", { write: ["\u200border/"] }, "invisible"],
  ])("%s is reported, and gives no more than was meant", ([written, rights, problem]) => {
    const { value, problems } = readTokens([`# teams\nshop ${written} ${hash}\n`]);
    expect(value.tokens).toEqual([{ name: "shop", hash, rights: { ...none, ...rights } }]);
    expect(problems).toEqual([expect.stringMatching(/^line 2: /)]);
    expect(problems[0]).toContain(problem);
  });

  test("usual prefixes, and a remark after the hash, are no problem", () => {
    const write = [
      "ready",
      "admin/",
      "state:",
      "rate:eur/",
      "tenant=42/",
      "room#1/",
      "订单/",
      `${other}/`,
      `user-${other}`,
    ];
    const { value, problems } = readTokens([`shop write ${write.join(" ")} ${hash} # was admin`]);
    expect([value.tokens, problems]).toEqual([[{ name: "shop", hash, rights: { ...none, write } }], []]);
  });

  test("a hash in a remark is no token, and one hash for two names is reported", () => {
    expect(readTokens([`shop admin ${hash} # ${other}`])).toMatchObject({
      value: { tokens: [{ hash }] },
      problems: { length: 1 },
    });
    expect(readTokens([`a metrics ${hash}\nb admin ${hash}`]).problems).toEqual([
      expect.stringContaining("same token"),
    ]);
  });

  test.for(["", " ", "\ufeff"])("two lines that are joined by %j are refused", (joint) => {
    for (const first of ["write *", "read a/", "admin"])
      for (const second of ["metrics", "admin", "read b/", "rate=5 write b/"])
        expect(() => readTokens([`shop ${first} ${hash}${joint}beef ${second} ${other}\n`])).toThrow(
          "a line of its own",
        );
  });

  test("no problem shows a token", () => {
    expect(readTokens([`shop read "${secret}" ${secret} ${hash}`]).problems.join()).not.toContain("xxx");
  });

  test("every prefix can be written so that it is read back without a problem", async () => {
    const pieces = [..."#;(/*-=,:'\"% \u200b“1é", "--", "read", "Admin", "wirte", "rate", "only", "*", other, secret];
    const prefix = fc.array(fc.constantFrom(...pieces), { maxLength: 4 }).map((parts) => parts.join(""));
    const isReadBack = (write: string[]) => {
      const rights = { ...none, write };
      const expected = { value: { tokens: [{ name: "a", hash, rights }] }, problems: [] };
      expect(readTokens([`a ${writeRights(rights)} ${hash}`])).toEqual(expected);
    };
    await fc.assert(fc.property(fc.array(prefix, { maxLength: 3 }), isReadBack), { seed: 1, numRuns: 2000 });
  });

  test("the fingerprint follows tokens and rights, not order or remarks", () => {
    const of = (...lines: string[]) => fingerprintOf(parseTokens(lines.join("\n")));
    const first = of(`a read x y ${hash}`, `b admin ${other}`);
    expect(of("# new", `b  admin ${other}\r`, `a read y x ${hash}`)).toBe(first);
    expect([of(`a read x y ${hash}`), of(`a read x ${hash}`, `b admin ${other}`)]).not.toContain(first);
  });
});

describe("slct.env", () => {
  test.for([
    ["  \nA=1", "1"],
    ["  # limits\nA=1\n", "1"],
    ["\tA=1 \n", "1"],
    ["export A=0\nA=a=b#c", "a=b#c"],
    ["A=", ""],
    ["A='it'\\''s $x'", "it's $x"],
    ['A="one\n\\"two\\" \\$x"', 'one\n"two" $x'],
  ])("%j is read as a shell reads it", ([text = "", A]) => {
    expect(parseSettings(text)).toEqual({ variables: { A }, warnings: [] });
  });

  test.for([
    ["A=1\r\n", "1", "CRLF"],
    ["\ufeffA=1", "1", "byte order mark"],
    ["A = 1", "1", "spaces around ="],
    ["A=1 # one", "1", "remark"],
    ["A=1SLCT_TOKENS_FILE=tokens", "1SLCT_TOKENS_FILE=tokens", "a line of its own"],
    ["A=a, b", "a, b", "single quotes"],
    ['A="$HOME"', "$HOME", "single quotes"],
  ])("%j is read, with a warning", ([text = "", A, warning = ""]) => {
    expect(parseSettings(text)).toEqual({ variables: { A }, warnings: [expect.stringContaining(warning)] });
  });

  test("each line that is not understood is refused, by its number alone", () => {
    const problem = (line: number) => `line ${line} is not NAME=value, or a quote in it is not closed`;
    expect(() => parseSettings("A='1\n'\nwhsec_secret\nB: 2\nC='3")).toThrow(
      new Error([3, 4, 5].map(problem).join("; ")),
    );
  });
});
