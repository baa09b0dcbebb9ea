/**
 * Sessions in a cluster with tokens and HTTPS, at its nodes and at `slct host`. All of them have an admin token in their environment.
 */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { hashOf } from "../../../api/access/tokens.ts";
import { ask, byEvent, RawWorker, type Line } from "../../host/raw-worker.ts";
import { needs } from "../../needs.ts";
import { waitFor } from "../harness.ts";
import { expectDoubled, loggedEnds, Machine, metric, startRun, type Running } from "./nodes.ts";

const hasOpenssl = needs("openssl");
const machine = new Machine();
const fileOf = (name: string) => join(machine.dir, name);
const tls = ["--tls-cert", fileOf("cert.pem"), "--tls-key", fileOf("key.pem")];
/** By the name of the token, which is its text too. */
const rights = new Map([
  ["admin", "admin"],
  ["graphs", "metrics"],
]);
for (const at of ["node", "host"])
  for (const name of [`${at}-own`, `${at}-gone`, `${at}-less`]) rights.set(name, `write ${name}/`);
/** `stranger` does not know the authority of the certificates. */
let places: Record<"node" | "stranger" | "host", Running>;

function writeTokens(): void {
  writeFileSync(fileOf("tokens"), [...rights].map(([name, right]) => `${name} ${right} ${hashOf(name)}\n`).join(""));
}

function certify(name: string, ...more: string[]): void {
  const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];
  execFileSync("openssl", ["req", "-x509", ...key, "-days", "2", "-subj", `/CN=${name}`, ...more], {
    stdio: "ignore",
    cwd: machine.dir,
  });
}

beforeAll(async () => {
  if (!hasOpenssl) return;
  certify("authority", "-keyout", "ca.key", "-out", "ca.pem");
  const signed = ["-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "subjectAltName=IP:127.0.0.1"];
  certify("node", "-keyout", "key.pem", "-out", "cert.pem", ...signed);
  writeTokens();
  const client = { ca: readFileSync(fileOf("ca.pem"), "utf8"), token: "admin" };
  const env = { SLCT_TOKEN: "admin", NODE_EXTRA_CA_CERTS: fileOf("ca.pem") };
  const flags = [...tls, "--tokens-file", fileOf("tokens")];
  const [node, stranger] = await machine.cluster({ ...client, flags, env }, { ...client, flags });
  const host = await machine.run(["host", "--port", "0", "-e", node.url, ...tls], { ...client, env });
  places = { node, stranger, host };
}, 60_000);
afterAll(() => machine.close());

describe.runIf(hasOpenssl).concurrent.for(["node", "host"] as const)("a session at a %s", (at) => {
  test("has the rights of its token, and no others", async () => {
    const [place, token] = [places[at], `${at}-own`];
    const open = (more: object) => RawWorker.open({ ...place, token, workflows: [token], ...more });
    for (const token of [undefined, "unknown"]) await expect(open({ token })).rejects.toMatchObject({ status: 401 });
    await expect(open({ workflows: ["secret"] })).rejects.toMatchObject({ status: 403 });
    await expect(open({ token: "graphs", workflows: [] })).rejects.toMatchObject({ status: 403 });

    const worker = await open({});
    await expectDoubled(places.node, token);
    expect(await worker.post([], { token: "admin" })).toMatchObject({ status: 404 });
    worker.send([{ Is: "stop", Grace: 0 }]);
    expect(await worker.ended).toMatchObject({ Code: "stopped" });

    const spawn = { Do: "spawn", Op: "1", Name: "secret", Options: { id: at } };
    await open({
      script: byEvent(({ Start }) => [Start ? spawn : { Do: "select", Op: "2", Cases: [{ Result: "1" }] }]),
    });
    const path = await startRun(places.node, token);
    const problemOf = async () => (await ask<{ Problem?: Line }>(places.node, "GET", path)).Problem?.["Message"];
    expect(await waitFor("the problem", problemOf)).toContain(`The token ${token} may not write "secret/`);
    expect(await ask(places.node, "GET", "/run?prefix=secret")).toMatchObject({ Runs: [] });
  });

  test.for([
    { what: "is removed", token: `${at}-gone`, right: undefined, Code: "unauthorized" },
    { what: "loses its right", token: `${at}-less`, right: "write other/", Code: "forbidden" },
  ])("ends when its token $what", async ({ token, right, Code }) => {
    const worker = await RawWorker.open({ ...places[at], token, workflows: [token] });
    await expectDoubled(places.node, token);
    if (right === undefined) rights.delete(token);
    else rights.set(token, right);
    writeTokens();
    const beganMs = performance.now();
    expect(await worker.ended).toMatchObject({ Code });
    expect(performance.now() - beganMs).toBeLessThan(5000);
  });
});

test.runIf(hasOpenssl)(
  "a node passes a request on over HTTPS, or says that it does not know the authority",
  async () => {
    const { node, stranger } = places;
    const there = await RawWorker.open({ ...stranger, workflows: ["there"] });
    expect(await there.post([], { url: node.url })).toMatchObject({ status: 204 });
    expect(await there.post([], { url: node.url, token: "node-own" })).toMatchObject({ status: 404 });
    expect(await there.post("{", { url: node.url })).toMatchObject({ status: 400, code: "bad_request" });
    const here = await RawWorker.open({ ...node, workflows: ["here"] });
    const { status, detail } = await here.post([], { url: stranger.url });
    expect([status, detail]).toEqual([503, expect.stringMatching(/n2 cannot .* to n1 at https.*NODE_EXTRA_CA_CERTS/)]);
  },
);

test.runIf(hasOpenssl)("slct host has metrics, and ends its sessions at SIGTERM", async () => {
  const { host } = places;
  const worker = await RawWorker.open({ ...host, name: "last", workflows: ["last"] });
  await waitFor("the metric", async () => (await metric(host, "slct_host_sessions")) > 0);
  host.child.kill("SIGTERM");
  expect(await worker.ended).toMatchObject({ Code: "no_leader" });
  expect([await host.exited, loggedEnds(host, "last")]).toEqual([0, ["no_leader"]]);
});
