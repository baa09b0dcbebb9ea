/** systemd, Compose and Kubernetes read their files. Proxies: test/integrations/clients. */
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { copyFileSync, cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseEnv } from "node:util";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { hashOf } from "../../../api/access/tokens.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { mainFile } from "../../../src/cli/local/node-process.ts";
import { projectDir } from "../../../src/cli/local/project.ts";
import { waitFor } from "../../e2e/harness.ts";
import { background, deployFile, run, scratch, shipped, type Manifest } from "../../deploy/files.ts";
import { needs } from "../../needs.ts";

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

// One test has all manifests, because the start of the server takes most of the time.
test.runIf(needs("kube-apiserver", "etcd", "kubectl"))(
  "Kubernetes accepts one cluster, cells and workers",
  async () => {
    const shell = await startKubernetes();
    await checkOneCluster(shell);
    await checkCells(shell);
    await checkWorkers(shell);
  },
);

/** Runs a script in bash, in a folder with a copy of deploy/. Fails at any error, and at any warning of the server. */
type Shell = (script: string) => Promise<string>;

async function checkOneCluster(shell: Shell): Promise<void> {
  await shell("kubectl apply -f deploy/kubernetes.yaml");
  const misspelt = "sed s/selector:/selektor:/ deploy/kubernetes.yaml | kubectl create --dry-run=server -f -";
  await expect(shell(misspelt)).rejects.toThrow(/(unknown field "spec.selektor".*){4}/s);
  const privileged = "sed /runAsNonRoot/d deploy/kubernetes.yaml | kubectl apply --dry-run=server -f -";
  await expect(shell(privileged)).rejects.toThrow('would violate PodSecurity "restricted');
}

async function checkCells(shell: Shell): Promise<void> {
  await shell(commandsAfter("## Cells"));
  const cells = [await readCell(shell, "cell-1"), await readCell(shell, "cell-2")];
  for (const part of ["id", "keys", "tokens"] as const) expect(cells[0]?.[part], part).not.toEqual(cells[1]?.[part]);
  const map = await shell("kubectl get services -n slct -o jsonpath='{.items[*].spec.externalName}'");
  expect(map.split(" ").sort()).toEqual(cells.map((cell) => `${cell.service}.cluster.local`));
}

/** Checks that the three pods of a cell are the members of one cluster, and that they look for no other pod. */
async function readCell(shell: Shell, name: string) {
  const found = await shell(`kubectl get -n ${name} -o json secret/slct service/{slct,slct-peers} statefulset/slct`);
  const [secret, api, peers, set] = (JSON.parse(found) as { items: Manifest[] }).items;
  const volumes = [{ secret: { secretName: secret?.metadata.name } }];
  expect(set?.spec).toMatchObject({ serviceName: peers?.metadata.name, template: { spec: { volumes } } });

  const file = (key: string) => Buffer.from(secret?.data?.[key] ?? "", "base64").toString();
  const pods = ["slct-0", "slct-1", "slct-2"];
  const hosts = pods.map((pod) => `${pod}.${peers?.metadata.name}.${name}.svc`);
  const SLCT_MEMBERS = hosts.map((host, at) => `n${at + 1}=${host}:7001=http://${host}:8081`).join();
  const settings = pods.map((pod) => parseEnv(file(`${pod}.env`)) as Record<string, string>);
  const id = settings[0]?.["SLCT_CLUSTER_ID"];
  expect(settings).toMatchObject(pods.map((_, at) => ({ SLCT_ID: `n${at + 1}`, SLCT_CLUSTER_ID: id, SLCT_MEMBERS })));
  return { id, keys: file("peer-keys"), tokens: file("tokens"), service: `${api?.metadata.name}.${name}.svc` };
}

/** This server lacks the kinds of KEDA, so it gets only the Deployment. The others: integrations/services/keda.test.ts. */
async function checkWorkers(shell: Shell): Promise<void> {
  await shell("sed -i '/^---$/,$d' deploy/keda.yaml");
  await shell(commandsAfter("## Autoscaling of workers"));
  const read = (what: string, key: string) => shell(`kubectl get ${what} -o jsonpath='{.data.${key}}' | base64 -d`);
  const tokens = await read("secret/slct -n cell-1", "tokens");
  const used = [...shipped("keda.yaml").matchAll(/name: ([\w-]+), key: (\w+)/g)];
  expect(used).toHaveLength(2);
  for (const [, name, key = ""] of used) expect(tokens).toContain(hashOf(await read(`secret/${name}`, key)));
}

/** The first block of commands after this heading of docs/scaling.md. */
function commandsAfter(heading: string): string {
  const page = readFileSync(join(projectDir, "docs/scaling.md"), "utf8");
  const block = /```sh\n(.*?)```/s.exec(page.split(`\n${heading}\n`)[1] ?? "")?.[1];
  if (block === undefined) throw new Error(`docs/scaling.md has no commands after ${heading}`);
  return block;
}

/** Starts an API server without machines. Its default namespace warns about pods that are not restricted. */
async function startKubernetes(): Promise<Shell> {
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

  // The server makes its own certificate. With this file and home, kubectl knows no other server.
  const cluster = { server: `https://127.0.0.1:${port}`, "certificate-authority": "apiserver.crt" };
  const config = {
    clusters: [{ name: "test", cluster }],
    users: [{ name: "test", user: { token } }],
    contexts: [{ name: "test", context: { cluster: "test", user: "test", namespace: "test" } }],
    "current-context": "test",
  };
  writeFileSync(join(cwd, "kubeconfig"), JSON.stringify(config));
  cpSync(deployFile("."), join(cwd, "deploy"), { recursive: true });
  const env = { PATH: process.env["PATH"], HOME: cwd, KUBECONFIG: join(cwd, "kubeconfig") };
  const commands = `slct() { "${process.execPath}" "${mainFile}" "$@"; }
    kubectl() { command kubectl --warnings-as-errors "$@" || exit; }`;
  const shell: Shell = async (script) =>
    (await run("bash", ["-eo", "pipefail", "-c", `${commands}\n${script}`], { cwd, env })).stdout;

  const isReady = async () => (await shell("kubectl get --raw /readyz").catch(() => undefined)) === "ok";
  await waitFor("Kubernetes", isReady, 120_000);
  await shell("kubectl create namespace test; kubectl label namespace test pod-security.kubernetes.io/warn=restricted");
  return shell;
}
