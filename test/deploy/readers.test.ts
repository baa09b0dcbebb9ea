/** systemd, Compose and Kubernetes read their files. Proxies: test/e2e/clients. */
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Agent, request } from "undici";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { freeRun } from "../../src/cli/local/free-ports.js";
import { waitFor } from "../e2e/harness.js";
import { background, deployFile, run, scratch, shipped } from "./files.js";
import { needs } from "../needs.js";

test.runIf(needs("systemd-analyze"))("systemd accepts the unit", async () => {
  // An unknown setting is only a warning.
  const { stderr } = await run("systemd-analyze", ["verify", deployFile("slct.service")]);
  expect(stderr).not.toContain("slct.service");
});

test.runIf(needs("docker-compose"))("Compose accepts its file, and gives each node its own settings", async () => {
  const dir = scratch();
  const ids = ["n1", "n2", "n3"];
  copyFileSync(deployFile("compose.yaml"), join(dir, "compose.yaml"));
  for (const id of ids) {
    mkdirSync(join(dir, "settings", id), { recursive: true });
    writeFileSync(join(dir, "settings", id, "slct.env"), `SLCT_ID=${id}\n`);
  }
  const { stdout } = await run("docker-compose", ["config"], { cwd: dir });
  for (const id of ids) expect(parse(stdout)).toMatchObject({ services: { [id]: { environment: { SLCT_ID: id } } } });
});

test.runIf(needs("kube-apiserver", "etcd"))("Kubernetes accepts the manifests in a restricted namespace", async () => {
  const apply = await startKubernetes();
  for (const manifest of shipped("kubernetes.yaml").split("---\n")) {
    expect(await apply(manifest)).toEqual({ status: 201 });
    expect(await apply(manifest.replace("selector:", "selektor:"))).toMatchObject({ status: 400 });
  }
});

/** Starts an API server without machines. Returns a function that creates an object in it. */
async function startKubernetes(): Promise<(manifest: string) => Promise<object>> {
  const cwd = scratch();
  const port = await freeRun(3);
  const etcd = `http://127.0.0.1:${port + 1}`;
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  writeFileSync(join(cwd, "key"), privateKey.export({ type: "sec1", format: "pem" }));
  writeFileSync(join(cwd, "tokens"), `${token},test,1,system:masters\n`);
  for (const command of [
    `etcd --listen-client-urls ${etcd} --advertise-client-urls ${etcd} --listen-peer-urls http://127.0.0.1:${port + 2}`,
    `kube-apiserver --etcd-servers ${etcd} --bind-address 127.0.0.1 --secure-port ${port} --cert-dir .
      --advertise-address 127.0.0.1 --endpoint-reconciler-type none --token-auth-file tokens
      --service-account-issuer test --service-account-key-file key --service-account-signing-key-file key`,
  ])
    background(command.split(/\s+/), { cwd });

  // The server makes its own certificate.
  const dispatcher = new Agent({ connect: { rejectUnauthorized: false } });
  onTestFinished(() => dispatcher.destroy());
  const ask = async (path: string, body?: string) => {
    const answer = await request(`https://127.0.0.1:${port}${path}`, {
      dispatcher,
      headers: { authorization: `Bearer ${token}`, "content-type": "application/yaml" },
      ...(body !== undefined && { method: "POST", body }),
    });
    const text = await answer.body.text();
    return { status: answer.statusCode, problem: answer.statusCode < 300 ? answer.headers["warning"] : text };
  };
  await waitFor("Kubernetes", async () => (await ask("/readyz").catch(() => undefined))?.status === 200, 120_000);
  const namespace = "metadata: { name: test, labels: { pod-security.kubernetes.io/warn: restricted } }";
  expect(await ask("/api/v1/namespaces", namespace)).toEqual({ status: 201 });
  return (manifest) => {
    const { apiVersion, kind } = parse(manifest) as { apiVersion: string; kind: string };
    const group = apiVersion === "v1" ? "api/v1" : `apis/${apiVersion}`;
    return ask(`/${group}/namespaces/test/${kind.toLowerCase()}s?fieldValidation=Strict`, manifest);
  };
}
