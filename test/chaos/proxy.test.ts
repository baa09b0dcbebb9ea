/** What each rule of a proxy does to real connections. */
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { afterEach, describe, expect, test } from "vitest";
import { Proxy, type LinkRule } from "../../tools/chaos/network/proxy.ts";
import { Random } from "../../tools/random.ts";

const host = "127.0.0.1";
const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0)) await close();
});

interface Setup {
  readonly proxy: Proxy;
  rules: Record<string, LinkRule>;
  readonly accepted: Socket[];
  readonly dial: () => Socket;
}

/** Opens a proxy in front of a server. With `echoes`, the server sends all bytes back. */
async function open(dialer: string | undefined, echoes = true): Promise<Setup> {
  const accepted: Socket[] = [];
  const server: Server = createServer((socket) => {
    socket.on("error", () => undefined);
    accepted.push(socket);
    if (echoes) socket.pipe(socket);
    else socket.resume();
  });
  server.listen(0, host);
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const state: { rules: Record<string, LinkRule> } = { rules: {} };
  const free = createServer().listen(0, host);
  await once(free, "listening");
  const own = (free.address() as AddressInfo).port;
  await new Promise((resolve) => free.close(resolve));
  const proxy = await Proxy.open({
    ...{ host, port: own, target: { host, port }, dialer, random: new Random(1) },
    rule: (from) => state.rules[from] ?? {},
  });
  const dialed: Socket[] = [];
  closers.push(
    () => dialed.forEach((socket) => socket.destroy()),
    () => proxy.close(),
    () => accepted.forEach((socket) => socket.destroy()),
    () => new Promise((resolve) => server.close(resolve)),
  );
  return {
    ...{ proxy, accepted },
    get rules() {
      return state.rules;
    },
    set rules(rules) {
      state.rules = rules;
      proxy.update();
    },
    dial() {
      const socket = connect(own, host);
      socket.on("error", () => undefined);
      dialed.push(socket);
      return socket;
    },
  };
}

/** Reads at least `length` bytes. */
async function read(socket: Socket, length: number): Promise<string> {
  let text = "";
  while (text.length < length) text += ((await once(socket, "data")) as [Buffer])[0].toString("latin1");
  return text;
}

/** Waits until the socket is closed, with or without an error. */
function closed(socket: Socket): Promise<unknown> {
  return new Promise((resolve) => socket.once("close", resolve));
}

describe("a proxy", () => {
  test("passes bytes and the end of the stream in both directions", async () => {
    const { dial } = await open("client");
    const socket = dial();
    socket.end("hello");
    expect(await read(socket, 5)).toBe("hello");
    await once(socket, "end");
  });

  test("reads the name of the dialer from the request head, and refuses only the one in the rule", async () => {
    const one = await open(undefined);
    one.rules = { n1: { refuse: true } };
    const refused = one.dial();
    refused.write("GET /peer HTTP/1.1\r\nslct-node: n1\r\n\r\n");
    await closed(refused);
    const head = "GET /peer HTTP/1.1\r\nslct-node: n2\r\n\r\n";
    const passed = one.dial();
    passed.write(head.slice(0, 20));
    passed.write(head.slice(20));
    expect(await read(passed, head.length)).toBe(head);
    expect(one.proxy.counts.refused).toBe(1);
  });

  test("closes open connections when it begins to refuse", async () => {
    const one = await open("client");
    const socket = one.dial();
    socket.write("a");
    await read(socket, 1);
    one.rules = { client: { refuse: true } };
    await closed(socket);
  });

  test("holds bytes of one direction back until the rule ends", async () => {
    const one = await open("client");
    const socket = one.dial();
    socket.write("a");
    await read(socket, 1);
    one.rules = { client: { forward: { hold: true } } };
    socket.write("held");
    // The other direction is open.
    one.accepted[0]?.write("b");
    expect(await read(socket, 1)).toBe("b");
    one.rules = {};
    expect(await read(socket, 4)).toBe("held");
  });

  test("does not pass on that one side has closed while it holds", async () => {
    const one = await open("client", false);
    const socket = one.dial();
    socket.write("a");
    while (one.accepted.length === 0) await new Promise((resolve) => setImmediate(resolve));
    const [far] = one.accepted as [Socket];
    one.rules = { client: { forward: { hold: true }, backward: { hold: true } } };
    socket.destroy();
    await closed(socket);
    far.write("still here");
    expect(far.destroyed).toBe(false);
    one.rules = {};
    await closed(far);
  });

  test("delays without changing the order, and limits the rate", async () => {
    const one = await open("client");
    one.rules = { client: { forward: { delayMs: 30, jitterMs: 20, bytesPerSecond: 20_000 } } };
    const socket = one.dial();
    const text = Array.from({ length: 40 }, (_, n) => String(n).padStart(50, "0")).join("");
    const beganMs = performance.now();
    for (let at = 0; at < text.length; at += 50) socket.write(text.slice(at, at + 50));
    expect(await read(socket, text.length)).toBe(text);
    // 2,000 bytes at 20,000 a second, after the delay.
    expect(performance.now() - beganMs).toBeGreaterThanOrEqual(125);
  });

  test("flips one bit", async () => {
    const one = await open("client");
    one.rules = { client: { forward: { corrupt: 1 } } };
    const socket = one.dial();
    socket.write("\0".repeat(100));
    const flipped = Buffer.from(await read(socket, 100), "latin1").filter((byte) => byte !== 0);
    expect(flipped).toHaveLength(1);
    expect([1, 2, 4, 8, 16, 32, 64, 128]).toContain(flipped[0]);
    expect(one.proxy.counts.corrupted).toBe(1);
  });

  test("cuts a message short and ends the connection", async () => {
    const one = await open("client", false);
    one.rules = { client: { forward: { truncate: 1 } } };
    const socket = one.dial();
    socket.write("x".repeat(100));
    await closed(socket);
    expect(one.proxy.counts.truncated).toBe(1);
  });

  test("sends a request again after its response, over another connection", async () => {
    const one = await open("client");
    one.rules = { client: { replay: 1 } };
    const socket = one.dial();
    socket.write("request");
    await read(socket, 7);
    while (one.accepted.length < 2) await new Promise((resolve) => setImmediate(resolve));
    expect(await read(one.accepted[1] as Socket, 7)).toBe("request");
    expect(one.proxy.counts.replayed).toBe(1);
  });
});
