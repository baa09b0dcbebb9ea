/** `slct login` against a real issuer, and the commands that follow it. */
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable, Writable } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { runCommand } from "../../../src/cli/program.ts";
import { startLocalServer } from "../../api/local-server.ts";
import { invoke } from "../../cli/invoke.ts";
import { scratch } from "../../deploy/files.ts";
import { startSite } from "../../sign-in/site.ts";

const patiently = { timeout: 30_000 };

async function startDesk() {
  const site = await startSite();
  const env = { XDG_CONFIG_HOME: scratch(), SLCT_ENDPOINTS: site.server.url };
  const file = join(env.XDG_CONFIG_HOME, "slct/logins.json");
  async function logIn(person: string, decision?: "abort") {
    let text = "";
    const output = new Writable({
      write(chunk: Buffer, _, done) {
        text += chunk.toString();
        const address = /open (http\S+)/.exec(chunk.toString())?.[1];
        if (address !== undefined) void site.issuer.confirm(address, person, decision);
        done();
      },
    });
    const streams = { stdin: Readable.from([]), stdout: output, stderr: output };
    const code = await runCommand(["login"], { ...streams, env, stop: new AbortController() });
    expect(text).not.toContain("eyJ");
    return { code, text };
  }
  /** Changes the stored times as if the ID token were due for renewal, or had ended. */
  function age(times: { readonly renewAtMs: 0; readonly endMs?: 0 }) {
    const [login] = JSON.parse(readFileSync(file, "utf8")) as object[];
    writeFileSync(file, JSON.stringify([{ ...login, ...times }]));
  }
  return { ...site, env, file, logIn, age, slct: (...args: string[]) => invoke(args, { env }) };
}

const list = ["state", "ls", "--prefix", "jobs"];

test("a person signs in, works, and signs out", async () => {
  const { issuer, env, file, logIn, slct } = await startDesk();
  expect(await slct(...list)).toMatchObject({ code: 77, err: expect.stringContaining("slct login") as string });
  expect(await logIn("ada")).toEqual({
    code: 0,
    text: expect.stringContaining("Signed in as ada@shop.example.") as string,
  });
  expect(statSync(file).mode & 0o777).toBe(0o600);
  expect(await slct(...list)).toMatchObject({ code: 0 });
  expect((await slct("state", "ls")).err).toContain("ada@shop.example may not read");
  expect(await invoke(["state", "ls"], { env: { ...env, SLCT_TOKEN: "ops" } })).toMatchObject({ code: 0 });
  expect(await slct("logout")).toEqual({ code: 0, out: "Signed out.\n", err: "" });
  expect([existsSync(file), issuer.count("revoked"), (await slct(...list)).code]).toEqual([false, 1, 77]);
});

test("a sign-in that fails says why, and stores nothing", async () => {
  const { issuer, file, use, logIn } = await startDesk();
  const failed = (code: number, reason: string) => ({ code, text: expect.stringContaining(reason) as string });
  expect(await Promise.all([logIn("ada", "abort"), logIn("eve"), logIn("mallory")])).toEqual([
    failed(77, "access_denied"),
    failed(77, "have no rights"),
    failed(77, "has not verified your e-mail address"),
  ]);
  issuer.isDown = true;
  expect(await logIn("ada")).toEqual(failed(69, `The issuer ${issuer.url} cannot be used`));
  use("");
  expect(await logIn("ada")).toEqual(failed(78, "this cluster has no sign-in"));
  expect(existsSync(file)).toBe(false);
});

test("a receive and a stream of events outlive several ID tokens", async () => {
  const { issuer, tokens, env, ask, logIn, slct } = await startDesk();
  issuer.lifeSeconds = 2;
  await logIn("ada");
  const stop = new AbortController();
  const events = invoke(["events", "--follow", "--prefix", "jobs"], { env, stop });
  const receiving = slct("recv", "jobs");
  await expect.poll(() => issuer.count("refresh_token"), patiently).toBeGreaterThan(1);
  await ask("ops", "PUT /state/jobs-1", { Selects: [{ ID: "a", Cases: [{ Op: "send", Chan: "jobs", Data: 7 }] }] });
  expect(await receiving).toMatchObject({ code: 0, out: "7\n" });
  // A wait still ends at its own time, with its own result.
  const [late, plain] = await Promise.all([
    slct("recv", "jobs", "--wait", "3s"),
    invoke(["recv", "jobs", "--wait", "1ms"], { env: { ...env, SLCT_TOKEN: "ops" } }),
  ]);
  expect(late.code).toBe(plain.code);
  stop.abort();
  expect((await events).out).toContain("jobs-1");
  await expect.poll(() => tokens.listeners.size, patiently).toBe(0);
});

test("commands share one renewal, and keep the sign-in during an outage of the issuer", async () => {
  const { issuer, logIn, age, slct } = await startDesk();
  await logIn("ada");
  issuer.rotate({ keepsOld: false });
  age({ renewAtMs: 0 });
  const codes = (await Promise.all([1, 2, 3].map(() => slct(...list)))).map(({ code }) => code);
  expect([codes, issuer.count("refresh_token")]).toEqual([[0, 0, 0], 1]);
  issuer.isDown = true;
  age({ renewAtMs: 0 });
  expect(await slct(...list)).toMatchObject({ code: 0 });
  age({ renewAtMs: 0, endMs: 0 });
  expect(await slct(...list)).toMatchObject({ code: 75, err: expect.stringContaining("The issuer") as string });
  issuer.isDown = false;
  expect(await slct(...list)).toMatchObject({ code: 0 });
  issuer.endSessions();
  age({ renewAtMs: 0, endMs: 0 });
  expect(await slct(...list)).toMatchObject({
    code: 77,
    err: expect.stringMatching(/has ended.*slct login/s) as string,
  });
});

test("the ID token goes to no other address, and to no other cluster at the same address", async () => {
  const { tokens, server, env, logIn } = await startDesk();
  await logIn("ada");
  const other = await startLocalServer({ tokens, clusterId: "bank" });
  onTestFinished(() => other.close());
  const sent: unknown[] = [];
  const toOther = (url: string, init: RequestInit) => {
    sent.push(new Headers(init.headers).get("authorization"));
    return fetch(url.replace(server.url, other.url), init);
  };
  for (const endpoints of [other.url, `${server.url},${other.url}`, server.url])
    expect(await invoke([...list, "-e", endpoints], { env, fetch: toOther })).toMatchObject({ code: 77 });
  expect(new Set(sent)).toEqual(new Set([null]));
});
