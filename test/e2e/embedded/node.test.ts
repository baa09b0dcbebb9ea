/** The life of an embedded node: who shares it, what replaces it, and what it survives. */
import { once } from "node:events";
import { appendFileSync, cpSync, existsSync, readdirSync, readFileSync } from "node:fs";
import { rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { readlink } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test, vi } from "vitest";
import { worker, workflow } from "../../../sdk/sdk.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { embed, type Embedded } from "../../../src/embedded/embed.ts";
import { logBytesMax } from "../../../src/embedded/log-file.ts";
import { needs } from "../../needs.ts";
import { waitFor } from "../harness.ts";
import { embedded, endpointOf, isRunning, logged, newProject, startsOf } from "./folders.ts";

const isServed = async ({ client }: Embedded) => (await client.listChannels()) !== undefined;

/** Takes a port as soon as it is free, and never responds. */
async function occupy(port: number): Promise<Server> {
  const stranger = createServer((socket) =>
    socket
      .on("error", () => undefined)
      .resume()
      .unref(),
  );
  stranger.on("error", () => setImmediate(() => stranger.listen(port, "127.0.0.1")));
  await new Promise<void>((resolve) => stranger.listen(port, "127.0.0.1", resolve));
  onTestFinished(() => void stranger.close());
  return stranger;
}

function nextWarning(): Promise<string> {
  return once(process, "warning").then(([warning]) => (warning as Error).message);
}

/** The addresses on which a process listens, in the hexadecimal form of Linux. */
async function listeningOf(pid: number): Promise<string[]> {
  // The process can close a file at any moment.
  const link = (fd: string) => readlink(`/proc/${pid}/fd/${fd}`).catch(() => "");
  const own = await Promise.all(readdirSync(`/proc/${pid}/fd`).map(link));
  const tables = ["tcp", "tcp6"].map((name) => `/proc/${pid}/net/${name}`).filter((file) => existsSync(file));
  const rows = tables.flatMap((file) => readFileSync(file, "utf8").split("\n")).map((row) => row.trim().split(/ +/));
  return rows.filter((row) => row[3] === "0A" && own.includes(`socket:[${row[9]}]`)).map((row) => row[1] ?? "");
}

test.runIf(needs("/proc/self"))(
  "it demands its token, has no port for peers, and gets the right variables",
  async () => {
    const variables = { SLCT_NAMESPACE: "x", SLCT_TOKEN: "wrong", SLCT_HOSTS: "x", NODE_OPTIONS: "--require=missing" };
    for (const [name, value] of Object.entries({ ...variables, AWS_REGION: "moon" })) vi.stubEnv(name, value);
    onTestFinished(() => void vi.unstubAllEnvs());
    const { dir } = newProject();
    const node = await embedded({ dir, waitsMax: 77, client: { namespace: "shop" } });
    const { pid, port, control, token } = endpointOf(dir);

    await node.client.makeChannel("jobs", 1);
    const channels = (headers = {}) => fetch(`${node.endpoint}/channel/shop:jobs`, { headers });
    expect((await channels()).status).toBe(401);
    expect((await channels({ authorization: `Bearer ${node.token}` })).status).toBe(200);
    expect(JSON.stringify(node) + readFileSync(join(dir, "node.log"), "utf8")).not.toContain(token);
    expect(statSync(join(dir, "endpoint.json")).mode & 0o777).toBe(0o600);
    const onLoopback = (one: number) => `0100007F:${one.toString(16).toUpperCase().padStart(4, "0")}`;
    expect((await listeningOf(pid)).sort()).toEqual([port, control.port].map(onLoopback).sort());
    const [low = 0, high = 0] = readFileSync("/proc/sys/net/ipv4/ip_local_port_range", "utf8").split(/\s/).map(Number);
    expect(port < low || port > high).toBe(true);
    const environment = readFileSync(`/proc/${pid}/environ`, "utf8").split("\0");
    expect(environment).toContain("AWS_REGION=moon");
    expect(environment.filter((one) => one.startsWith("SLCT_"))).toEqual(["SLCT_WAITS_MAX=77"]);

    for (const line of [
      "nonsense",
      JSON.stringify({ kind: "hello", key: "0", dir, fingerprint: "0", replaces: true }),
    ]) {
      const socket = connect(control.port, "127.0.0.1");
      socket.write(`${line}\n`);
      expect(await text(socket)).toBe("");
    }
    expect(logged(dir, "stopping")).toEqual([]);
  },
);

test("a module that is evaluated twice, and a symbolic link, share one node, which the last close stops", async () => {
  const { project, dir } = newProject();
  const first = await embedded({ dir });
  const built = new URL("../../../dist/src/embedded/embed.js", import.meta.url);
  const reloaded = (await import(built.href)) as { embed: typeof embed };
  expect(reloaded.embed).not.toBe(embed);
  symlinkSync(dir, join(project, "link"));
  const second = await reloaded.embed({ dir: join(project, "link") });
  const { pid } = endpointOf(dir);

  await first.close();
  await first.close();
  expect(await isServed(second)).toBe(true);
  await second.close();
  expect(logged(dir, "stopped")).toMatchObject([{ msg: "stopped" }]);
  await waitFor("the process to end", () => !isRunning(pid));
  expect(startsOf(dir)).toBe(1);
});

test("other options replace the node once, and the first program gets its options back afterwards", async () => {
  const { dir } = newProject();
  const server = await embedded({ dir, waitsMax: 77 });
  const port = await freeRun(1);
  const script = await embedded({ dir, port });
  expect(await isServed(server)).toBe(true);
  expect([server.endpoint, script.endpoint]).toEqual([`http://127.0.0.1:${port}`, `http://127.0.0.1:${port}`]);

  process.kill(endpointOf(dir).pid, "SIGKILL");
  expect(await Promise.all([server, script].map(isServed))).toEqual([true, true]);
  expect(endpointOf(dir).settings).toEqual({ SLCT_PORT: String(port) });

  await script.close();
  expect(await isServed(server)).toBe(true);
  expect(endpointOf(dir).settings).toEqual({ SLCT_WAITS_MAX: "77" });
  expect([startsOf(dir), logged(dir, "stopped").length]).toEqual([4, 2]);
});

test("a program that omits the options that guard the data gets those of the folder", async () => {
  const { project, dir } = newProject();
  const warnings: string[] = [];
  const listener = ({ message }: Error) => warnings.push(message);
  process.on("warning", listener);
  onTestFinished(() => void process.off("warning", listener));
  const server = await embedded({ dir, retentionMs: 9e9, backupTo: `file:${project}/backup` });
  const { settings } = endpointOf(dir);
  const script = await embedded({ dir });
  await expect(embed({ dir, backupTo: "/typo" })).rejects.toThrow("backupTo must be s3://BUCKET/PREFIX or file:");
  await expect(embed({ dir, backupKeyFile: "none" })).rejects.toThrow("backupKeyFile names a file that does not");
  expect(startsOf(dir)).toBe(1);
  await script.close();

  const other = await embedded({ dir, backupTo: "" });
  expect(endpointOf(dir).settings).toEqual({ ...settings, SLCT_BACKUP_TO: "" });
  await waitFor("the warning", () => warnings.some((text) => text.endsWith("until it ends: backupTo.")));
  await other.close();
  expect(await isServed(server)).toBe(true);
  await server.close();
  await embedded({ dir });
  expect(endpointOf(dir).settings).toEqual(settings);
});

test("a program without options takes the node as it is, unless that is stale and no program keeps it", async () => {
  const { project, dir } = newProject();
  const backupKeyFile = join(project, "keys");
  writeFileSync(backupKeyFile, "a".repeat(64));
  const server = await embedded({ dir, waitsMax: 77, backupKeyFile });
  const script = await embedded({ dir });
  await server.close();
  expect([await isServed(script), startsOf(dir)]).toEqual([true, 1]);

  writeFileSync(backupKeyFile, "b".repeat(64));
  await embedded({ dir });
  expect([startsOf(dir), endpointOf(dir).settings]).toEqual([2, { SLCT_BACKUP_KEY_FILE: backupKeyFile }]);
  expect(await Promise.all([server, script].map(isServed))).toEqual([true, true]);
});

test("programs with different options that start together all get a node", async () => {
  const { dir } = newProject();
  const all = await Promise.all([1001, 1002, 1003].map((waitsMax) => embedded({ dir, waitsMax })));
  expect(await Promise.all(all.map(isServed))).toEqual([true, true, true]);
  expect(startsOf(dir)).toBeLessThanOrEqual(1 + all.length);
  await Promise.all(all.map(({ close }) => close()));
});

test("a node that cannot start gives its last line, and the node that it was to replace comes back", async () => {
  const { dir } = newProject();
  const running = await embedded({ dir });
  await expect(embed({ dir, heartbeatMs: 1000 })).rejects.toMatchObject({
    code: "unreachable",
    message: expect.stringMatching(/cannot start: --election-timeout-ms .* \(exit code 78\).*node\.log/) as string,
  });
  expect(await isServed(running)).toBe(true);
  await running.close();

  const port = await freeRun(1);
  await occupy(port);
  await expect(embed({ dir, port })).rejects.toThrow(`cannot start: port ${port} is in use`);
  rmSync(join(dir, "log"), { recursive: true });
  await expect(embed({ dir })).rejects.toThrow(/cannot start: .*log.* \(exit code 70\)/);
});

test("when something takes the port of a killed node, the client and its worker follow to another", async () => {
  const { dir } = newProject();
  const node = await embedded({ dir });
  const twice = workflow("twice", { version: 1 }, (p, n: number) => p.step("double", () => 2 * n));
  const running = worker({ workflows: [twice], client: node.client, warn: () => undefined });
  onTestFinished(() => running.stop());
  expect(await (await node.client.start(twice, 1)).result()).toBe(2);
  const before = endpointOf(dir);
  process.kill(before.pid, "SIGKILL");
  let overheard = "";
  const stranger = await occupy(before.port);
  stranger.on("connection", (socket) => {
    socket.once("data", (request) => {
      overheard += String(request);
      socket.destroy();
    });
  });

  expect(await (await node.client.start(twice, 2)).result()).toBe(4);
  // A request can be on its way when the node dies. Its token has died with the node.
  expect(overheard).not.toContain(node.token);
  const outdated = { authorization: `Bearer ${before.processToken}` };
  expect((await fetch(`${node.endpoint}/token`, { headers: outdated })).status).toBe(401);
  expect(node.endpoint).toBe(`http://127.0.0.1:${endpointOf(dir).port}`);
  expect(endpointOf(dir).port).not.toBe(before.port);
  const headers = { authorization: `Bearer ${node.token}` };
  const metrics = async () => (await fetch(`${node.endpoint}/metrics`, { headers })).text();
  await waitFor("a worker heartbeat at the new port", async () => (await metrics()).includes('route="/pulse"'));
});

test("strangers at the ports of a stopped node, and a damaged endpoint.json, do not keep it from its data", async () => {
  const { dir } = newProject();
  const first = await embedded({ dir });
  await first.client.makeChannel("kept", 3);
  await first.close();
  const { port, control } = endpointOf(dir);
  await Promise.all([occupy(port), occupy(control.port)]);
  const second = await embedded({ dir });
  expect(endpointOf(dir).port).not.toBe(port);
  await second.close();

  writeFileSync(join(dir, "endpoint.json"), "{");
  expect(await (await embedded({ dir })).client.getChannel("kept")).toMatchObject({ Buffer: 3 });
});

test("a copy of a folder gets its own node, and the node of a deleted folder ends without a write", async () => {
  const { project, dir } = newProject();
  const original = await embedded({ dir });
  expect(await isServed(original)).toBe(true);
  const { pid } = endpointOf(dir);
  process.kill(pid, "SIGSTOP");
  cpSync(dir, join(project, "copy"), { recursive: true });
  process.kill(pid, "SIGCONT");
  expect((await embedded({ dir: join(project, "copy") })).endpoint).not.toBe(original.endpoint);

  const warning = nextWarning();
  rmSync(dir, { recursive: true, maxRetries: 5 });
  expect(await warning).toContain(`${dir} was deleted or replaced`);
  expect(existsSync(dir)).toBe(false);
  expect(await isServed(await embedded({ dir }))).toBe(true);
});

test("the log stays bounded while the node runs", async () => {
  const { dir } = newProject();
  const node = await embedded({ dir });
  const log = join(dir, "node.log");
  appendFileSync(log, `${"x".repeat(logBytesMax)}\n`);
  await waitFor("the rotation", () => statSync(log).size < logBytesMax);
  await node.close();

  expect(readFileSync(`${log}.1`, "utf8")).toContain('"event":"serving"');
  expect(readFileSync(log, "utf8")).toMatch(/^\{[^]*"event":"stopped"/);
});

test("`await using` stops the worker, and then the node", async () => {
  const { dir } = newProject();
  const greet = workflow("greet", { version: 1 }, (p) => p.step("greet", () => "hello"));
  let pid: number;
  {
    await using node = await embed({ dir });
    await using _ = worker({ workflows: [greet], client: node.client });
    pid = endpointOf(dir).pid;
    expect(await (await node.client.start(greet)).result()).toBe("hello");
  }
  await waitFor("the end of the node", () => !isRunning(pid), 5000);
});
