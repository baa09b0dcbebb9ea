/** The files of deploy/ before a node with HTTPS, after the changes that their comments ask for. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { createClient } from "../../../sdk/client.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { mainFile } from "../../../src/cli/local/node-process.ts";
import { projectDir } from "../../../src/cli/local/project.ts";
import { proxies, startProxy } from "../clients/proxies.ts";
import { waitFor } from "../../e2e/harness.ts";
import { needs } from "../../needs.ts";
import { background, run, scratch, shipped, withHttps } from "../../deploy/files.ts";

const [program = "", ...healthCheck] = JSON.parse(/^ {2}CMD (.+)$/m.exec(shipped("Dockerfile"))?.[1] ?? "") as string[];

async function certify(dir: string): Promise<string> {
  const words = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout key.pem -out cert.pem
    -subj /CN=slct -addext subjectAltName=DNS:slct.internal,IP:127.0.0.1`;
  await run("openssl", words.split(/\s+/), { cwd: dir });
  return join(dir, "cert.pem");
}

/** Resolves when the node passes the health check of the image. */
async function startNode() {
  const [dir, port] = [scratch(), await freeRun(2)];
  const caFile = await certify(dir);
  const env = { ...process.env, SLCT_PORT: `${port}`, SLCT_TLS_CERT: caFile, SLCT_TLS_KEY: join(dir, "key.pem") };
  const flags = ["--id", "n1", "--cluster-id", "c", "--data-dir", join(dir, "data"), "--callback-slots", "0"];
  const kill = background([process.execPath, mainFile, "serve", ...flags], { env });
  const check = () => run(program, healthCheck, { env });
  await waitFor("the health check", () => check().catch(() => false));
  return { dir, port, caFile, kill, check };
}

test.runIf(needs("openssl"))("the health check of the image follows the node to HTTPS", async () => {
  const { kill, check } = await startNode();
  await kill();
  await expect(check()).rejects.toMatchObject({ code: 1 });
});

/** Creates a state with the SDK, in a program that trusts the authority as the manual says. It fails if it calls `fetch`. */
async function writeWithoutFetch(url: string, caFile: string): Promise<void> {
  const source = `
    import { subscribe } from "node:diagnostics_channel";
    import { createClient } from "slct/client";
    subscribe("undici:request:create", () => process.exit(1));
    await createClient("${url}").putState("sdk", {}, { retry: false });`;
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: caFile };
  await run(process.execPath, ["--input-type=module", "--eval", source], { cwd: projectDir, env });
}

test.runIf(needs("openssl"))(
  "the SDK upgrades its connection, but only with a certificate that it trusts",
  async () => {
    const { port, caFile } = await startNode();
    const url = `https://127.0.0.1:${port}`;
    await waitFor("a write", () =>
      writeWithoutFetch(url, caFile).then(
        () => true,
        () => false,
      ),
    );
    await expect(createClient(url).health({ retry: false })).rejects.toMatchObject({ code: "unreachable" });
  },
);

test.runIf(needs("openssl"))(
  "a worker warns if only its dispatcher trusts the nodes, so that heartbeats fail",
  async () => {
    const { port, caFile } = await startNode();
    const source = `
    import { readFileSync } from "node:fs";
    import { worker, workflow } from "slct/sdk";
    import { Agent, setGlobalDispatcher } from "undici";
    setGlobalDispatcher(new Agent({ connect: { ca: readFileSync(${JSON.stringify(caFile)}) } }));
    const warn = (text) => text.includes("heartbeats") && (console.log(text), process.exit());
    worker({ workflows: [workflow("idle", { version: 1 }, () => null)], endpoints: "https://127.0.0.1:${port}", warn });`;
    const { stdout } = await run(process.execPath, ["--input-type=module", "--eval", source], {
      cwd: projectDir,
      timeout: 40_000,
    });
    expect(stdout).toMatch(/sends no heartbeats.*self-signed certificate.*NODE_EXTRA_CA_CERTS/);
  },
);

for (const name of proxies)
  test.runIf(needs("openssl", name))(`${name} passes requests on`, async () => {
    const { dir, port, caFile } = await startNode();
    const proxy = await startProxy(name, { dir, port: port + 1, nodes: [`127.0.0.1:${port}`], caFile });
    onTestFinished(() => proxy.stop());
    const headers = { "content-type": "application/json", "request-id": "one" };
    const put = () => fetch(`${proxy.url}/state/a`, { method: "PUT", headers, body: '{"Data":1}' });
    await waitFor("a write", async () => (await put()).status === 201);
    await writeWithoutFetch(proxy.url, caFile);
  });

test.runIf(needs("openssl", "promtool"))("Prometheus accepts its settings", async () => {
  const cwd = scratch();
  const settings = withHttps("prometheus.yml", await certify(cwd));
  expect(parse(settings)).toMatchObject({ scrape_configs: [{ scheme: "https", tls_config: {} }] });
  const files = { "prometheus.yml": settings, "slct.rules.yml": shipped("slct.rules.yml"), "prometheus.token": "t" };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  await run("promtool", ["check", "config", "prometheus.yml"], { cwd });
});

test("each probe of Kubernetes names its scheme", () => {
  expect(shipped("kubernetes.yaml").match(/httpGet: \{[^}]*\}/g)).toEqual(
    Array.from({ length: 3 }, (): unknown => expect.stringContaining("scheme: HTTP ")),
  );
});
