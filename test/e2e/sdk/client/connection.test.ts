/** The upgraded connection in real time, and in programs of their own. */
import { once } from "node:events";
import { createServer as createHttpServer, type IncomingMessage } from "node:http";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { createClient } from "../../../../sdk/client.ts";
import { projectDir } from "../../../../src/cli/local/project.ts";
import { until, watchedServer } from "../../../api/connection-fixture.ts";
import { start } from "../../embedded/folders.ts";

async function urlOf(server: Server): Promise<string> {
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function run(source: string) {
  return start(projectDir, [process.execPath, "--input-type=module", "--eval", source]);
}

test("a client with one endpoint leaves a silent connection, and a single attempt stays there", async () => {
  const { url, port, node, seen } = await watchedServer();
  const pairs: (readonly [Socket, Socket])[] = [];
  const relay = createServer((near) => {
    const far = connect(port, "127.0.0.1");
    pairs.push([near, far]);
    pipeline(near, far, near, () => undefined);
  });
  const client = createClient(await urlOf(relay));
  const [retried, single] = [client.recv("a", { wait: "40s" }), client.recv("b", { wait: "40s", retry: false })];
  await until(() => node.parked === 2);
  const [near, far] = pairs[0]!;
  far.unpipe(near);
  for (const chan of ["a", "b"]) await createClient(url).send(chan, chan);
  expect(await retried).toMatchObject({ value: "a" });
  far.pipe(near);
  expect([await single, pairs.length, seen.plain]).toMatchObject([{ value: "b" }, 2, []]);
});

test("a quiet wait and a blocked program keep their connection, and an idle one lets the program end", async () => {
  const { url, seen } = await watchedServer();
  const program = run(`
    import { createClient } from "slct/client";
    const client = createClient("${url}");
    await client.health();
    const waiting = client.poll({ wait: "7s" });
    setTimeout(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3000), 1010);
    console.log(JSON.stringify(await waiting), process.getActiveResourcesInfo().includes("TCPSocketWrap"));`);
  expect([await program.ended, program.output(), seen.plain, seen.upgrades.length]).toEqual([0, "[] false\n", [], 1]);
});

test("if an upgrade gets no response, plain HTTP does the work", async () => {
  let upgrades = 0;
  const server = createHttpServer((_, res) => res.end('{"Alive":true}'));
  server.on(
    "upgrade",
    ({ socket }: IncomingMessage) => ((upgrades += 1), socket.resume().on("end", () => socket.end())),
  );
  const client = createClient(await urlOf(server));
  for (let n = 0; n < 3; n++) await client.health({ retry: false });
  expect(upgrades).toBe(1);
});

test("a program reaches a node that only the proxy of its dispatcher can reach", async () => {
  const { port, seen } = await watchedServer();
  const closed = createServer();
  const unreachable = await urlOf(closed);
  const proxy = createHttpServer().on("connect", ({ socket }: IncomingMessage) => {
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    pipeline(socket, connect(port, "127.0.0.1"), socket, () => undefined);
  });
  const proxyUrl = await urlOf(proxy);
  closed.close();
  const program = run(`
    import { createClient } from "slct/client";
    import { ProxyAgent, setGlobalDispatcher } from "undici";
    setGlobalDispatcher(new ProxyAgent({ uri: "${proxyUrl}", proxyTunnel: true }));
    console.log((await createClient("${unreachable}").putState("a", {}, { retry: false })).ID);`);
  expect([await program.ended, program.output(), seen.upgrades.length]).toEqual([0, "a\n", 0]);
});

test.each([
  ["has no modules of Node.js", "delete process.getBuiltinModule"],
  ["only imitates Node.js", 'Object.defineProperty(globalThis, "navigator", { value: { userAgent: "Other/1" } })'],
])("the client works in a runtime that %s", async (_, change) => {
  const { url, seen } = await watchedServer();
  const program = run(`
    ${change};
    const { createClient } = await import("slct/client");
    console.log((await createClient("${url}").putState("a", {})).ID);`);
  expect([await program.ended, program.output(), seen.upgrades.length]).toEqual([0, "a\n", 0]);
});
