/** A server whose turns of the event loop are long, and many clients that connect at once. */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { Acceptors, handlesMax } from "../src/node/acceptors.ts";
import { closeServer } from "../src/node/shutdown.ts";
import { exchangeRaw } from "./api/raw-http.ts";

async function open() {
  const waiting: ServerResponse[] = [];
  const errors: unknown[] = [];
  const server = createServer(({ url }, res) => (url === "/wait" ? waiting.push(res) : res.end("done")));
  const acceptors = new Acceptors(server, (error) => errors.push(error));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const accepted = { inTurn: 0, most: 0 };
  server.on("connection", () => (accepted.most = Math.max(accepted.most, ++accepted.inTurn)));
  let next = setImmediate(function work() {
    accepted.inTurn = 0;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
    next = setImmediate(work);
  });
  let closed: Promise<void> | undefined;
  const close = () => (clearImmediate(next), (closed ??= closeServer(server, acceptors)));
  onTestFinished(close);
  const ask = (path: string) => exchangeRaw(port, `GET ${path} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n`);
  const crowd = (path = "/") => Promise.all(Array.from({ length: 64 }, () => ask(path)));
  const untilCopied = async () => {
    while (accepted.most < handlesMax) expect((await crowd()).filter(({ body }) => body !== "done")).toEqual([]);
  };
  return { server, port, waiting, errors, accepted, ask, crowd, untilCopied, close };
}

const isRefused = async (port: number) => ((await once(connect(port, "127.0.0.1"), "error"))[0] as Error).message;

test("when connections queue, a turn accepts many", async () => {
  const { untilCopied, accepted, errors } = await open();
  await untilCopied();
  expect([accepted.most, errors]).toEqual([handlesMax, []]);
});

test("clients that come one after the other start no helper", async () => {
  const { ask } = await open();
  for (let n = 0; n < 12; n++) {
    await ask("/");
    expect(process.getActiveResourcesInfo()).not.toContain("ProcessWrap");
  }
});

test("a stop frees the port, and waits for the requests of all handles", async () => {
  const { server, port, waiting, crowd, untilCopied, close } = await open();
  await untilCopied();
  const responses = crowd("/wait");
  while (waiting.length < 64) await once(server, "request");
  const closed = close().then(() => waiting.filter((res) => !res.writableEnded).length);
  while (server.listening) await new Promise((resolve) => setImmediate(resolve));
  expect(await isRefused(port)).toContain("ECONNREFUSED");
  for (const res of waiting) await once(res.end("late"), "close");
  expect([await closed, new Set((await responses).map(({ body }) => body))]).toEqual([0, new Set(["late"])]);
});

test("without a helper the server goes on, and says so once", async () => {
  const { execPath } = process;
  onTestFinished(() => void (process.execPath = execPath));
  process.execPath = "/no/such/program";
  const { crowd, errors, accepted } = await open();
  for (let n = 0; n < 2; n++) expect((await crowd()).filter(({ body }) => body !== "done")).toEqual([]);
  expect([accepted.most, errors]).toMatchObject([1, [{ code: "ENOENT" }]]);
});
