/** How a node treats the ID tokens of a real issuer. */
import { SignJWT, UnsecuredJWT, decodeJwt } from "jose";
import { expect, test } from "vitest";
import { idTokensMax } from "../../api/access/people.ts";
import { hashOf } from "../../api/access/tokens.ts";
import { createClient } from "../../sdk/client.ts";
import { newKey } from "../sign-in/issuer.ts";
import { groupLines, startSite } from "../sign-in/site.ts";

const patiently = { timeout: 30_000 };
const longPoll = "GET /events?prefix=jobs&wait=60";
const discovery = "/.well-known/openid-configuration";

test("a person has the rights of all their groups, and signs what they change", async () => {
  const { issuer, server, ask } = await startSite();
  const token = await issuer.idToken();
  const rights = { Read: ["expense/", "jobs"], Write: ["jobs"], Signal: ["expense/"], Admin: false };
  expect(await ask(token)).toMatchObject({ Name: "ada@shop.example", ...rights });
  await createClient({ endpoints: server.url, token: "ops" }).start("expense", null, { id: "1" });
  // This client uses an upgraded connection, with an ID token that the node has not seen yet.
  await createClient({ endpoints: server.url, token: await issuer.idToken() })
    .run("expense/1")
    .tell("approve", true);
  expect(await ask(token, "POST /run/expense%2F1/cancel", {})).toMatchObject({ status: 403 });
  expect(server.logged.join()).toContain('"token":"ada@shop.example"');
  expect(server.logged.join()).not.toContain("eyJ");
  expect(issuer.count("/jwks")).toBe(1);
});

test("a token that does not prove a name is refused with its reason", async () => {
  const { issuer, ask } = await startSite();
  const nowSeconds = Math.floor(Date.now() / 1000);
  const claims = decodeJwt(await issuer.idToken());
  const secret = new Uint8Array(32);
  const rows: readonly (readonly [string | Promise<string>, number, string])[] = [
    [issuer.idToken({ aud: "wiki" }), 401, "wrong audience"],
    [issuer.idToken({ aud: ["wiki", "slct"], azp: "wiki" }), 401, "wrong audience"],
    [issuer.idToken({ aud: ["wiki", "slct"] }), 401, "wrong audience"],
    [issuer.idToken({ iss: `${issuer.url}/other` }), 401, "another issuer"],
    [issuer.idToken({ exp: nowSeconds }), 401, "has expired"],
    [issuer.idToken({ exp: undefined }), 401, "has no end"],
    [issuer.idToken({ nbf: nowSeconds + 300 }), 401, "not valid yet"],
    [issuer.idToken({}, newKey()), 401, "No key of the issuer"],
    [new UnsecuredJWT(claims).encode(), 401, "must be signed"],
    [new SignJWT(claims).setProtectedHeader({ alg: "HS256" }).sign(secret), 401, "must be signed"],
    ["eyJa.b.c", 401, "not known here"],
    [issuer.idToken({ email_verified: false }), 401, "has not verified"],
    [issuer.idToken({ email_verified: "false" }), 401, "has not verified"],
    [issuer.idToken({ email_verified: undefined }), 401, "oidc:name sub"],
    [issuer.idToken({ email: "ops" }), 401, "no valid e-mail address"],
    [issuer.idToken({ email: "sub:bob@shop.example" }), 401, "no valid e-mail address"],
    [issuer.idToken({ email: "bob@shop.example\u200b" }), 401, "no valid e-mail address"],
    [issuer.idToken({ sub: undefined }), 401, "no valid sub"],
    [issuer.idToken({ groups: ["guests", "ops"] }), 403, "no line group:NAME"],
    [issuer.idToken({ groups: undefined }), 403, 'no groups in the claim "groups"'],
  ];
  for (const [token, status, reason] of rows)
    expect.soft(await ask(await token)).toMatchObject({ status, detail: expect.stringContaining(reason) as string });
  const accepted = {
    aud: ["wiki", "slct"],
    azp: "slct",
    email_verified: "true",
    groups: "staff",
    nbf: nowSeconds + 30,
  };
  expect(await ask(await issuer.idToken(accepted))).toMatchObject({ status: 200, Write: ["jobs"] });
});

test("an address is one name, however its issuer capitalizes it", async () => {
  const { issuer, ask } = await startSite();
  expect(await ask(await issuer.idToken({ email: "Ada@Shop.Example" }))).toMatchObject({ Name: "ada@shop.example" });
  // The lower case of the Kelvin sign is k, but this is the address of somebody else.
  const email = "\u212Aim@shop.example";
  expect(await ask(await issuer.idToken({ email }))).toMatchObject({ Name: email });
});

test("other claims can give the name and the groups", async () => {
  const { issuer, use, ask } = await startSite();
  const token = await issuer.idToken({ sub: "ops", roles: ["finance"] });
  expect(await ask(token)).toMatchObject({ Name: "ada@shop.example" });
  use(`${issuer.lines}oidc:name sub\noidc:groups roles\n${groupLines}`);
  expect(await ask(token)).toMatchObject({ Name: "sub:ops", Write: [] });
});

test("a long poll ends when its ID token expires", async () => {
  const { issuer, tokens, ask } = await startSite();
  const waiting = ask(await issuer.idToken({ exp: Date.now() / 1000 + 1.5 }), longPoll);
  expect(await waiting).toMatchObject({ status: 401, detail: expect.stringContaining("has expired") as string });
  expect(tokens.listeners.size).toBe(0);
});

test.for([
  ["its group loses the right", (lines: string) => `${lines}group:staff read other`, 403],
  ["its groups are removed", (lines: string) => lines, 401],
  ["the issuer is removed", () => groupLines, 401],
] as const)("a long poll ends when %s", async ([, change, status]) => {
  const { issuer, tokens, use, ask } = await startSite();
  const waiting = ask(await issuer.idToken(), longPoll);
  await expect.poll(() => tokens.listeners.size, patiently).toBe(1);
  use(change(issuer.lines));
  expect(await waiting).toMatchObject({ status });
});

test("a new key works at once, and a withdrawn key ends its tokens without any request", async () => {
  const { issuer, tokens, ask } = await startSite({ times: { everyMs: 500 } });
  const old = await issuer.idToken();
  const waiting = ask(old, longPoll);
  await expect.poll(() => tokens.listeners.size, patiently).toBe(1);
  issuer.rotate({ keepsOld: true });
  expect(await ask(await issuer.idToken())).toMatchObject({ status: 200 });
  expect([tokens.listeners.size, (await ask(old)).status]).toEqual([1, 200]);
  issuer.rotate({ keepsOld: false });
  expect([(await waiting).status, (await ask(old)).status]).toEqual([401, 401]);
});

test("tokens with unknown keys share one fetch", async () => {
  const { issuer, ask } = await startSite({ times: { pauseMs: 1500 } });
  const unknown = await Promise.all(Array.from({ length: 20 }, () => issuer.idToken({}, newKey())));
  await ask(await issuer.idToken());
  const responses = await Promise.all(unknown.map((token) => ask(token)));
  expect(new Set(responses.map(({ status }) => status))).toEqual(new Set([401]));
  expect(issuer.count("/jwks")).toBeLessThanOrEqual(3);
});

test("while the issuer is down, programs work, and so do people once the node has the keys", async () => {
  const { issuer, ask } = await startSite({ isDown: true, times: { everyMs: 20, retryMs: 20 } });
  expect(await ask("ops")).toMatchObject({ status: 200 });
  expect(await ask(await issuer.idToken())).toMatchObject({ status: 503, code: "no_issuer" });
  issuer.isDown = false;
  await expect.poll(async () => (await ask(await issuer.idToken())).status, patiently).toBe(200);
  issuer.isDown = true;
  const before = issuer.count(discovery);
  await expect.poll(() => issuer.count(discovery), patiently).toBeGreaterThan(before + 2);
  expect(await ask(await issuer.idToken())).toMatchObject({ status: 200 });
});

test("one person takes little room, and has one budget for all their ID tokens", async () => {
  const { issuer, tokens, use, ask } = await startSite();
  const own = await Promise.all(Array.from({ length: idTokensMax.ofPerson + 1 }, () => issuer.idToken()));
  const other = await issuer.idToken({ email: "bob@shop.example" });
  for (const token of [other, ...own]) await ask(token);
  const [first = "", second = ""] = own;
  expect([other, first, second].map((token) => tokens.has(hashOf(token)))).toEqual([true, false, true]);
  use(`${issuer.lines}group:staff waits=1 read jobs`);
  void ask(second, longPoll).catch(() => undefined);
  await expect.poll(() => tokens.listeners.size, patiently).toBe(1);
  expect(await ask(own.at(-1) ?? "", longPoll)).toMatchObject({ status: 429 });
});

test("only an admin among people sets a callback, which would outlast their sign-in", async () => {
  const { issuer, use, ask } = await startSite();
  const token = await issuer.idToken();
  const state = {
    Callback: { Type: 1, URI: "http://127.0.0.1:1/hook" },
    Selects: [{ ID: "a", Cases: [{ Op: "recv", Chan: "jobs" }] }],
  };
  const refusal = { status: 403, detail: expect.stringContaining("may not set a callback") as string };
  expect(await ask(token, "PUT /state/jobs-1", state)).toMatchObject(refusal);
  use(`${issuer.lines}group:staff admin`);
  expect(await ask(token, "PUT /state/jobs-1", state)).toMatchObject({ ID: "jobs-1" });
});
