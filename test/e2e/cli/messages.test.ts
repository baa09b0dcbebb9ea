/**
 * What the command says: no secret, every warning, the ID of what broke off, and the real reason.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { placeOf } from "../../../src/cli/settings.ts";
import { newToken } from "../../../src/node/new-token.ts";
import { ProcessCluster } from "../harness.ts";
import { slct as run } from "./command.ts";

let cluster: ProcessCluster;
beforeAll(async () => void (cluster = await ProcessCluster.open(1)));
afterAll(() => cluster.close());

const slct = (line: string, input?: string | Uint8Array) =>
  run(cluster.member("n1").api, line.split(" "), input, { XDG_CONFIG_HOME: cluster.dir });
const { Token, Line } = newToken("ci", { admin: true });

test.each(["status --token-file TOKEN", "status --token=TOKEN", "context set a -e a:1 --token-file TOKEN"])(
  "%s does not print the token",
  async (line) => {
    const { code, err } = await slct(line.replace("TOKEN", Token));
    expect([code, err]).toEqual([64, expect.stringContaining("slct_…")]);
    expect(err).not.toContain(Token.slice(5, 15));
  },
);

test("a token file may have both lines of `slct token new`; a missing one is called missing", () => {
  const chosen = { endpoints: "a:1", tokenFile: join(cluster.dir, "ci.token") };
  expect(() => placeOf(chosen, {})).toThrow(/ci.token cannot be read: ENOENT/);
  writeFileSync(chosen.tokenFile, `${Token}\r\n${Line}\r\n`);
  expect(placeOf(chosen, {}).token).toBe(Token);
});

test("context set keeps what is not given, and says what it does not store", async () => {
  const stored = () =>
    (JSON.parse(readFileSync(join(cluster.dir, "slct/contexts.json"), "utf8")) as { contexts: object }).contexts;
  await slct("context set prod -e a:1 --token-file /old");
  expect((await slct("context set prod -e b:1 --namespace shop")).err).toContain("does not store --namespace");
  expect(stored()).toEqual({ prod: { endpoints: ["http://b:1"], tokenFile: "/old" } });
  await slct("context set prod --token-file /new");
  expect(stored()).toEqual({ prod: { endpoints: ["http://b:1"], tokenFile: "/new" } });
});

test("each warning of the service is printed once", async () => {
  const warning = (name: string) => `slct: warning of the service: ignored ${name}\n`;
  const lines = ["a", "b"].map((ID) => JSON.stringify({ ID, Data: 1, Customer: 1, Town: 2 }));
  expect(await slct("state import", lines.join("\n"))).toMatchObject({
    code: 0,
    err: warning("Customer") + warning("Town"),
  });
  const large = JSON.stringify({ Data: "x".repeat(1_100_000) });
  expect((await slct("state put large", large)).err).toContain("warning of the service: soft-limit");
});

test("a pipe that ends in the middle prints its ID, and goes on with it", async () => {
  await slct("chan make jobs 2");
  const sent = await slct("send jobs --wait 100ms", "1\n2\n3\n");
  const flag = /--request-id \w+/.exec(sent.err)?.[0];
  expect([sent.code, flag]).toEqual([75, expect.any(String)]);
  const received = await slct("recv jobs --follow --wait 100ms");
  expect(received).toEqual({ code: 75, out: "1\n2\n", err: expect.stringContaining("--request-id") as string });
  await slct(`send jobs ${flag}`, "1\n2\n3\n");
  const cut = await slct("send jobs", Buffer.from("4\n\xe2", "latin1"));
  expect([cut.code, cut.err]).toEqual([64, expect.stringMatching(/not UTF-8[^]*--request-id/)]);
  expect((await slct("send jobs 5 --wait 100ms")).err).not.toContain("--request-id");
  expect((await slct("recv jobs --follow --wait 100ms")).out).toBe("3\n4\n");
});

test("state get shows a run that no worker has taken", async () => {
  await slct("run start order --id 17");
  expect((await slct("state get order/17")).out).toContain("\ndefault:  // no other case was ready\n");
});
