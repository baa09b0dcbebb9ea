/** Real nodes while their files change: mistakes, differences between the nodes, and the signals of renewal hooks. */
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { freeRun } from "../../src/node/free-ports.ts";
import { newToken } from "../../src/node/new-token.ts";
import { spawnSlct } from "./cli/command.ts";
import { waitFor } from "./harness.ts";

const [admin, stolen] = [newToken("ops", { admin: true }), newToken("shop", { write: [""] })];
const both = `${admin.Line}\n${stolen.Line}\n`;

async function openPair() {
  const dir = mkdtempSync(join(tmpdir(), "slct-files-"));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const [port, key] = [await freeRun(4), randomBytes(32).toString("hex")];
  const members = [0, 1].map((n) => `n${n}=127.0.0.1:${port + 2 + n}=http://127.0.0.1:${port + n}`).join();
  const open = (n: number) => {
    const [api, file] = [`http://127.0.0.1:${port + n}`, (name: string) => join(dir, `${name}-${n}`)];
    const write = (name: string, text: string) => writeFileSync(file(name), text);
    const settings = {
      ...{ ID: `n${n}`, CLUSTER_ID: "c", PORT: port + n, MEMBERS: members, CALLBACK_SLOTS: 0, DATA_DIR: file("data") },
      ...{ TOKENS_FILE: file("tokens"), PEER_KEY_FILE: file("keys") },
    };
    write("tokens", both);
    write("keys", key);
    write(
      "env",
      Object.entries(settings)
        .map(([name, value]) => `  \r\n\tSLCT_${name}=${value}\r\n`)
        .join(""),
    );
    const node = spawnSlct(api, ["serve", "--settings", file("env")]);
    onTestFinished(async () => void (node.child.kill("SIGKILL"), await node));
    const ask = (path: string, { Token } = admin) =>
      fetch(api + path, { headers: { authorization: `Bearer ${Token}` } });
    return { node, write, ask, check: () => spawnSlct(api, ["check", "--settings", file("env")]) };
  };
  const pair = [open(0), open(1)] as const;
  for (const { ask } of pair)
    await waitFor("a node", () =>
      ask("/readyz").then(
        ({ ok }) => ok,
        () => false,
      ),
    );
  return pair;
}

test("a bad file keeps the last good one, and it and different tokens are alarms that each node shows", async () => {
  const [first, second] = await openPair();
  const alarms = (expected: string) =>
    waitFor(`the alarms "${expected}"`, async () => {
      const { Nodes } = (await (await first.ask("/cluster")).json()) as { Nodes: { Alarms: { Kind: string }[] }[] };
      return Nodes.map(({ Alarms }) => Alarms.map(({ Kind }) => Kind).sort()).join(" | ") === expected;
    });
  for (const signal of ["SIGHUP", "SIGUSR2"] as const) second.node.child.kill(signal);

  second.write("tokens", `${admin.Line}\n${stolen.Line.replace("write", "wirte")}`);
  first.write("keys", "");
  await alarms("bad_file | bad_file");
  expect((await second.ask("/token", stolen)).status).toBe(200);

  // A slip in one line does not keep the token of another line alive.
  second.write("tokens", `${admin.Line}\n${newToken("ci", { read: ["a/"] }).Line.replace("a/", "a/ # admin")}`);
  await alarms("bad_file,tokens_differ | bad_file,tokens_differ");
  expect((await second.ask("/token", stolen)).status).toBe(401);
  expect((await second.check()).out).toMatch(
    /^settings +warning .*CRLF.*\ntokens +failed +line 2: "#" begins a remark/m,
  );

  second.write("tokens", both);
  await alarms("bad_file | ");
  expect(second.node.printed.err).toContain("SIGHUP is not needed");
});

test.for([
  ["--token", admin.Token],
  ["--settings", admin.Token],
  ["--tokens-file", admin.Token],
  ["--peer-key-file", "ab".repeat(32)],
])("a node does not print a secret that is given to %s", async ([flag = "", secret = ""]) => {
  const own = ["--id", "n1", "--cluster-id", "c", "--data-dir", join(tmpdir(), "slct-unused"), "--callback-slots", "0"];
  const { code, err } = await spawnSlct("", ["serve", ...own, flag, secret]);
  expect(code).toBe(78);
  expect(err).toContain(flag);
  expect(err).not.toContain(secret.slice(-20));
});
