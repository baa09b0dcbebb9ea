/** Streams between members over real sockets: backpressure, the same checks as for links, and broken connections. */
import { afterEach, describe, expect, it } from "vitest";
import { PullError } from "../../../cluster/peers/pull.ts";
import { cleanUp } from "../cleanup.ts";
import { closed, exchange, head, hello } from "./peer-dialer.ts";
import { all, cluster, contexts, heartbeat, open, tlsWith, type Witness } from "./peer-witness.ts";

afterEach(cleanUp);

const never = new AbortController().signal;
const path = "/snapshot?id=1&after=";
const piece = Buffer.alloc(64 * 1024, 1);

async function bytesOf(source: AsyncIterable<Uint8Array>): Promise<number> {
  let bytes = 0;
  for await (const one of source) bytes += one.length;
  return bytes;
}

/** An endless stream. `given.pieces` counts what was read, and `ended` resolves when the reader has stopped. */
function endless() {
  const given = { pieces: 0 };
  let end = (): void => undefined;
  const ended = new Promise<void>((resolve) => (end = resolve));
  async function* source(): AsyncGenerator<Uint8Array> {
    try {
      for (;;) {
        given.pieces++;
        await Promise.resolve();
        yield piece;
      }
    } finally {
      end();
    }
  }
  return { given, source, ended };
}

describe.each([
  ["streams", undefined],
  ["streams over TLS", tlsWith("key")],
])("%s", (_name, tls) => {
  async function pair() {
    const { nodes, relays } = await cluster(["a", "b"], { tls });
    const [a, b] = all(nodes) as [Witness, Witness];
    return { a, b, relays };
  }

  it("a stream arrives complete, and its source knows who reads it", async () => {
    const { a, b } = await pair();
    a.streams.set(path, async function* () {
      for (let n = 0; n < 100; n++) yield await Promise.resolve(piece);
    });
    expect(await bytesOf(b.peers.pull("a", path, never))).toBe(100 * piece.length);
    expect(a.pulls).toEqual([`b ${path}`]);
  });

  it("a stream that does not exist is reported as gone", async () => {
    const { b } = await pair();
    await expect(bytesOf(b.peers.pull("a", path, never))).rejects.toMatchObject({ name: "PullError", gone: true });
    await expect(bytesOf(b.peers.pull("a", "/elsewhere", never))).rejects.toThrow(PullError);
  });

  it("H11 a reader that does not read stops the source, and does not delay links", async () => {
    const { a, b } = await pair();
    const { given, source, ended } = endless();
    a.streams.set(path, source);
    const reading = b.peers.pull("a", path, never)[Symbol.asyncIterator]();
    await reading.next();
    let seen = -1;
    while (seen !== given.pieces) {
      seen = given.pieces;
      for (let n = 0; n < 20; n++) {
        a.peers.send("b", heartbeat("a", "b", seen * 100 + n));
        await b.until(() => contexts(b).includes(seen * 100 + n));
      }
    }
    // This much fits into the buffers of two sockets and a relay.
    expect(given.pieces * piece.length).toBeLessThan(32 * 1024 * 1024);
    await reading.return?.();
    await ended;
  });

  it("when a source fails, the reader gets an error, not the end of the stream", async () => {
    const { a, b } = await pair();
    a.streams.set(path, async function* () {
      yield await Promise.resolve(piece);
      throw new Error("the view is closed");
    });
    await expect(bytesOf(b.peers.pull("a", path, never))).rejects.toThrow();
  });

  it("a connection that is cut ends both sides", async () => {
    const { a, b, relays } = await pair();
    const { source, ended } = endless();
    a.streams.set(path, source);
    const pull = b.peers.pull("a", path, never);
    let bytes = 0;
    await expect(
      (async () => {
        for await (const one of pull) {
          bytes += one.length;
          if (bytes > 1024 * 1024) relays[0]?.cut();
        }
      })(),
    ).rejects.toThrow();
    await ended;
  });

  it("an aborted pull ends both sides", async () => {
    const { a, b } = await pair();
    const { source, ended } = endless();
    a.streams.set(path, source);
    const abort = new AbortController();
    await expect(
      (async () => {
        for await (const one of b.peers.pull("a", path, abort.signal)) if (one.length > 0) abort.abort();
      })(),
    ).rejects.toThrow("aborted");
    await ended;
  });
});

it.each([
  ["another cluster", { "slct-cluster": "other" }, 412],
  ["another node", { "slct-to": "x" }, 421],
  ["nobody", { "slct-node": undefined }, 400],
  ["another instance of a member", { "slct-instance": "instance-other" }, 412],
  ["an earlier start", { "slct-epoch": "1" }, 409],
  ["a body", { "content-length": "3" }, 400],
])("a request of %s is refused", async (_name, change, status) => {
  const a = await open("a", [{ id: "b", peer: "127.0.0.1:1", api: "" }]);
  const link = await exchange(a.peers.port, head(hello({ "slct-epoch": "2" })));
  const plain = { connection: undefined, upgrade: undefined, "slct-lane": undefined, "slct-epoch": "2" };
  const { response, socket } = await exchange(
    a.peers.port,
    head({ ...hello(plain), ...change }, `GET ${path} HTTP/1.1`),
  );
  expect(response).toMatch(new RegExp(`^HTTP/1.1 ${status} `));
  expect(a.pulls).toEqual([]);
  await closed(socket);
  link.socket.destroy();
});
