import { describe, expect, test } from "vitest";
import { signInLines, unionOf } from "../../api/access/sign-in.ts";
import { fingerprintOf, hashOf, parseRights, writeRights } from "../../api/access/tokens.ts";
import { readTokens } from "../../src/node/files.ts";

const issuer = "oidc:issuer https://login.example/shop\noidc:client slct\n";
const token = `ops admin ${hashOf("ops")}\n`;

describe("people in the tokens file", () => {
  test("settings have defaults, groups have the rights of tokens, and a token may be called group", () => {
    const text = `${issuer}group:Night%20shift signal order/ read * # on call\ngroup metrics ${hashOf("x")}`;
    const { value, problems } = readTokens([text]);
    expect([value.tokens.map(({ name }) => name), problems]).toEqual([["group"], []]);
    expect(value.signIn).toEqual({
      settings: { issuer: "https://login.example/shop", client: "slct", name: "email", groups: "groups" },
      groups: new Map([["Night shift", parseRights(["signal", "order/", "read", "*"])]]),
    });
  });

  test.for([
    ["oidc:issuer http://login.example", "takes a URL with https://"],
    ["oidc:issuer http://127.0.0.1.example", "takes a URL with https://"],
    ["oidc:issuer https://me:hunter2@login.example", "without a password"],
    ["oidc:client slct hunter2", "and no secret"],
    ["oidc:secret hunter2", "oidc:secret is no setting"],
    ["oidc:name preferred_username", "takes email or sub"],
    ["oidc:scope email", "includes openid"],
    ["oidc:client a\noidc:client b", "in an earlier line too"],
    ["group:a admin\ngroup:%61 metrics", "in an earlier line too"],
    ["group: a admin", "without a space"],
    ["group:a order/", "is no right"],
    ["group:a read a/ group:b admin", "another line among its rights"],
    ["group:a read a/group:b admin", "another line among its rights"],
    [`group:a read a/ ${token}`, "a token needs a line of its own"],
  ])("%j is refused", ([text = "", message = ""]) => {
    expect(() => readTokens([token + text])).toThrow(message);
    expect(() => readTokens([token + text])).not.toThrow("hunter2");
  });

  test("without its issuer the file is used, and nobody signs in", () => {
    const { value, problems } = readTokens([`${token}oidc:client slct\ngroup:a admin`]);
    expect([value.signIn, problems]).toEqual([undefined, [expect.stringContaining("no line oidc:issuer")]]);
  });

  test("members differ by each setting and each right of a group, but not by their order", () => {
    const of = (text: string) => {
      const { tokens, signIn } = readTokens([token + text]).value;
      return fingerprintOf(tokens, signInLines(signIn));
    };
    const others = ["", "group:a read a b", "group:b read a b", "group:a write a b", "oidc:name sub"];
    expect(new Set([of(""), ...others.map((line) => of(issuer + line))]).size).toBe(others.length + 1);
    expect(of(`group:a read b a\noidc:name email\n${issuer}`)).toBe(of(`${issuer}group:a read a b`));
  });

  test.for([
    ["start a/ read b/", "signal c/ write d/ metrics", "metrics signal c/ start a/ read b/ write d/"],
    ["rate=5 waits=2 read a/", "rate=9 read a/", "rate=9 read a/"],
    ["rate=5 read a/", "admin", "admin read a/"],
  ])("%s and %s give %s", ([one = "", other = "", union]) => {
    expect(writeRights(unionOf([one, other].map((words) => parseRights(words.split(" ")))))).toBe(union);
  });
});
