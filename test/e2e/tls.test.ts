/**
 * HTTPS of a node with its own certificate, which is replaced while it runs.
 */
import { execFileSync, spawn, type ChildProcess } from "node:child_process";
import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import type { TLSSocket } from "node:tls";
import { afterEach, beforeEach, expect, test } from "vitest";
import { mainFile } from "../../src/cli/local/node-process.ts";
import { waitFor } from "./harness.ts";
import { needs } from "../needs.ts";
import { readCertificate } from "../../src/node/files.ts";

let dir: string;
let node: ChildProcess;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "slct-tls-"));
  certify("one");
});
afterEach(async () => {
  const ended = once(node, "exit");
  node.kill();
  expect(await ended).toEqual([0, null]);
  rmSync(dir, { recursive: true });
});

function certify(name: string): void {
  const files = ["-keyout", join(dir, "key.pem"), "-out", join(dir, "cert.pem")];
  const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];
  execFileSync("openssl", ["req", "-x509", ...key, ...files, "-days", "2", "-subj", `/CN=${name}`], {
    stdio: "ignore",
  });
}

/** @returns the address of the API, as the log says it */
async function start(...flags: readonly string[]): Promise<string> {
  const own = [
    "--id",
    "n1",
    "--cluster-id",
    "tls",
    "--data-dir",
    join(dir, "data"),
    "--port",
    "0",
    "--callback-slots",
    "0",
  ];
  const tls = ["--tls-cert", join(dir, "cert.pem"), "--tls-key", join(dir, "key.pem")];
  node = spawn(process.execPath, [mainFile, ...own, ...tls, ...flags], { stdio: ["ignore", "ignore", "pipe"] });
  for await (const line of createInterface({ input: node.stderr as NodeJS.ReadableStream })) {
    const { event, api } = JSON.parse(line) as { event?: string; api?: string };
    if (event === "serving") return api ?? "";
  }
  throw new Error("the node has ended");
}

/** The status, and who the certificate is for. */
async function ask(url: string): Promise<string> {
  const sent = request(url, { rejectUnauthorized: false, agent: false }).end();
  const [response] = (await once(sent, "response")) as [{ statusCode: number; resume(): void }];
  response.resume();
  return `${response.statusCode} ${String((sent.socket as TLSSocket).getPeerCertificate().subject.CN)}`;
}

test.runIf(needs("openssl"))("HTTPS", async () => {
  const api = await start();
  expect(api).toMatch(/^https:\/\/127\.0\.0\.1:/);
  await waitFor("the node", async () => (await ask(`${api}/readyz`)) === "200 one");
  await expect(fetch(api.replace("https", "http"))).rejects.toThrow();

  const endOf = () => Date.parse(new X509Certificate(readFileSync(join(dir, "cert.pem"))).validTo) / 1000;
  expect(await metricsOf(api)).toContain(`slct_certificate_expiry_timestamp_seconds ${endOf()}\n`);

  writeFileSync(join(dir, "cert.pem"), "");
  await waitFor("the alarm", async () => (await metricsOf(api)).includes('slct_alarm{kind="bad_file"} 1'));
  expect(await ask(`${api}/state`)).toBe("200 one");

  certify("two");
  await waitFor("the new certificate", async () => (await ask(`${api}/state`)) === "200 two");
  await waitFor("the end of the alarm", async () => (await metricsOf(api)).includes('slct_alarm{kind="bad_file"} 0'));
});

async function metricsOf(api: string): Promise<string> {
  const sent = request(`${api}/metrics`, { rejectUnauthorized: false, agent: false }).end();
  return text(((await once(sent, "response")) as [IncomingMessage])[0]);
}

test.runIf(needs("openssl"))(
  "a certificate outside its time or without its key serves nobody, but starts a node",
  async () => {
    const [cert, key] = ["cert.pem", "key.pem"].map((name) => readFileSync(join(dir, name), "utf8")) as [
      string,
      string,
    ];
    const rsa = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ type: "pkcs8", format: "pem" });
    const dayMs = 86_400_000;
    expect(readCertificate([cert, key], Date.now()).problems).toEqual([]);
    for (const [texts, laterMs, problem] of [
      [[cert, key], 3 * dayMs, "it expired on"],
      [[cert, key], -dayMs, "not valid before"],
      [[cert, ""], 0, "key is empty"],
      [[cert, String(rsa)], 0, "the key is not that of the certificate"],
    ] as const) {
      const { problems, isUseless } = readCertificate(texts, Date.now() + laterMs);
      expect(problems.join()).toContain(problem);
      expect(isUseless).toBe(true);
    }
    writeFileSync(join(dir, "cert.pem"), "");
    const api = await start();
    certify("late");
    await waitFor("the certificate", async () => (await ask(`${api}/readyz`).catch(String)) === "200 late");
  },
);
