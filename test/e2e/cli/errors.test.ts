/**
 * Commands with wrong input, wrong settings, and connections that break.
 */
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { readIdentity } from "../../../cluster/disk/identity.ts";
import { hashOf } from "../../../api/access/tokens.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { ProcessCluster } from "../harness.ts";
import { program, slct as run } from "./command.ts";

const dir = mkdtempSync(join(tmpdir(), "slct-cli-"));
let cluster: ProcessCluster;
beforeAll(async () => void (cluster = await ProcessCluster.open(1)));
afterAll(async () => {
  await cluster.close();
  rmSync(dir, { recursive: true });
});

const slct = (...args: string[]) => run(cluster.member("n1").api, args);
const words = (line: string) => line.split(" ").map((word) => word.replace("DIR", dir).replace("FILE", program));

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test.each([
  ["statsu", 64, "Did you mean status?"],
  ["status -e ftp://x", 64, "not an endpoint"],
  ["status --context none", 64, "slct context ls"],
  ["dev --nodes 0", 64, "from 1 to 9"],
  ["wait --timeout soon", 64, "such as 10s"],
  ["recv jobs --request-id=", 64, "must not be empty"],
  ["close jobs {", 64, "not JSON"],
  ["send jobs ", 64, "not JSON"],
  ["run start order --at=", 64, "must not be empty"],
  ["run start order --label acme", 64, "name=value"],
  ["ls", 64, "Did you mean slct run ls?"],
  ["schedule pause none", 66, "no schedule none"],
  ["run ls --status done", 64, "completed"],
  ["run ls --codec DIR/none.mjs", 64, "cannot be loaded"],
  ["run show order/none", 66, "slct run ls"],
  ["run terminate --status paused", 64, "by --type or by --prefix"],
  ["run terminate --prefix=", 64, "must not be empty"],
  ["run cancel order/1 --type order", 64, "not both"],
  ["timers --limit x", 64, "whole number"],
  ["findings --older soon", 64, "such as 10s"],
  ["run start order {", 64, "not JSON"],
  ["state ls --status asleep", 65, "status"],
  ["state put x []", 65, "object"],
  ["state edit none", 66, "no state"],
  ["run vars none", 66, "slct state ls"],
  ["chan make jobs many", 64, "whole number"],
  ["events --after x", 64, "whole number"],
  ["member add n2", 64, "not a machine"],
  ["member add n2=10.0.0.2 n3=10.0.0.3", 64, "one at a time"],
  ["member move n1=127.0.0.1:1=http://127.0.0.1:2", 73, "n1 runs at"],
  ["member add n2=a:8081", 64, "Write n2=a"],
  ["run start order 12345678901234567891", 64, "in quotes"],
  ["member rm n1", 73, "voter"],
  ["lead n9", 66, "n9 is not a member"],
  ["bench --pairs 0", 64, "from 1 to 1000"],
  ["backup DIR", 64, "is not a file"],
  ["restore --check", 64, "--from"],
  ["restore --from FILE --id n1 --cluster-id c --data-dir DIR/r", 78, "--members is missing"],
  ["restore --from FILE --check", 65, "not an archive"],
  ["token new shop", 64, "needs a right"],
  ["init a a --out DIR", 78, "peer address twice"],
  ["init ../x=a --out DIR", 64, "not a machine"],
  ["check --prot=1", 78, "use --port"],
])("slct %s ends with %i", async (line, code, text) => {
  expect(await slct(...words(line))).toEqual({ code, out: "", err: expect.stringContaining(text) as string });
});

test("when every connection breaks, each command gives up and says what to do", async () => {
  const broken = await serve((request) => request.socket.destroy());
  const lines = [
    ...[
      "select default",
      "send c 1",
      "recv c",
      "close c",
      "run start p",
      "run result p/1",
      "run cancel p/1",
      "run vars p/1",
      "events",
    ],
    ...["ls", "get s", "put s {}", "edit s", "pause s", "resume s", "rm s"].map((rest) => `state ${rest}`),
    ...["ls", "get c", "make c", "rm c"].map((rest) => `chan ${rest}`),
    ...["add n2=a", "move n2=a", "rm n2"].map((rest) => `member ${rest}`),
    ...["status", "wait --timeout 0s", "lead n2", "backup DIR/none", "bench", "run why s"],
    ...["run retry p/1", "run history s", "findings", "timers", "chan traffic c", "state import", "run ls", "workers"],
  ];
  const checks = lines.map(async (line) => {
    const { code, out, err } = await run(broken, words(line));
    // On a busy machine the last attempt may run out of time first.
    expect(`${code} ${out}${err}`, line).toMatch(/^69 slct: .* reached\n.*--endpoints|^75 slct: .* in time\n/);
  });
  await Promise.all(checks);
});

test("a backup that breaks off is taken again, and a damaged one never replaces the file", async () => {
  const whole = Buffer.from(await (await fetch(`${cluster.member("n1").api}/cluster/backup`)).arrayBuffer());
  const turns = ["break", "whole", "cut", "break", "break", "break"];
  const proxy = await serve(({ url }, response) => {
    const turn = url === "/healthz" ? "whole" : turns.shift();
    if (turn === "break") response.write(whole.subarray(0, 50), () => response.destroy());
    else response.end(turn === "cut" ? whole.subarray(0, -9) : whole);
  });
  const folder = mkdtempSync(join(dir, "backups-"));
  for (const code of [0, 65, 69]) {
    expect(await run(proxy, ["backup", join(folder, "daily")])).toMatchObject({ code });
    expect([readdirSync(folder), readFileSync(join(folder, "daily"))]).toEqual([["daily"], whole]);
  }
});

test("check finds a wrong clock, a port in use, wrong files, and the directory of another node", async () => {
  const late = await serve((_, response) =>
    response.setHeader("date", new Date(Date.now() - 5000).toUTCString()).end(),
  );
  const port = await freeRun(2);
  const machines = [`n1=127.0.0.1:${port}=${cluster.member("n1").api}`, `n2=127.0.0.1:${port + 1}=${late}`];
  await slct("init", ...machines, "--out", dir);
  const file = join(dir, "n1/slct.env");
  writeFileSync(file, `\ufeff${readFileSync(file, "utf8")}# edited\n`.replaceAll("\n", "\r\n"));
  const files = words("--tokens-file DIR/admin.token --peer-key-file DIR/none --tls-cert FILE --tls-key FILE");
  const { code, out } = await slct("check", "--settings", file, "--data-dir", join(cluster.dir, "n1"), ...files);
  expect(code).toBe(1);
  expect(out.match(/^.*?(?= +failed)/gm)).toEqual([
    "tokens",
    "peer keys",
    "certificate",
    "disk",
    "API port",
    "clock of n2",
  ]);
  expect(out).not.toContain(readFileSync(join(dir, "admin.token"), "utf8").trim());

  const fine = await slct(...words("check --id a --cluster-id c --data-dir DIR/new/a --port 0 --callback-slots 0"));
  expect([fine.code, existsSync(join(dir, "new"))]).toEqual([0, false]);
});

test("check only warns about the ports of a node that runs", async () => {
  const dataDir = join(cluster.dir, "n1");
  const { clusterId = "", members = [] } = readIdentity(dataDir) ?? {};
  const { api = "", peer = "" } = members.find(({ id }) => id === "n1") ?? {};
  const names = ["--id", "n1", "--cluster-id", clusterId, "--data-dir", dataDir];
  const addresses = ["--port", new URL(api).port, "--members", `n1=${peer}=${api}`];
  const { code, out } = await slct("check", ...names, ...addresses, "--callback-slots", "0");
  expect([code, out.match(/^.*?(?= +warning)/gm)]).toEqual([0, ["API port", "peer port"]]);
});

test("init keeps secrets private, and never replaces them", async () => {
  const args = words("init 10.0.0.1 db2.example fd00::3 --out DIR/prod");
  expect((await slct(...args)).code).toBe(0);
  const read = () => readFileSync(join(dir, "prod/n2/slct.env"), "utf8");
  const settings = read();
  expect(settings).toContain("SLCT_HOST=::\nSLCT_PORT=8081\nSLCT_PEER_LISTEN=[::]:7001\n");
  expect(settings).toContain(",n3=[fd00::3]:7001=http://[fd00::3]:8081\n");
  for (const name of ["admin.token", "n1/slct.env", "n2/peer-keys", "n3/tokens"])
    expect(statSync(join(dir, "prod", name)).mode & 0o777).toBe(0o600);
  expect([(await slct(...args)).code, read()]).toEqual([64, settings]);
});

test("a token gets the prefixes of all its flags", async () => {
  const [token = "", line] = (await slct(...words("token new shop --write a/,b- --write c --rate 5"))).out.split("\n");
  expect(line).toBe(`shop rate=5 write a/ b- c ${hashOf(token)}`);
});
