/** Plain HTTP, for a server that refuses upgrades and for a program with its own `fetch`. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { Agent, getGlobalDispatcher, interceptors, setGlobalDispatcher } from "undici";
import { describe, expect, onTestFinished, test } from "vitest";
import { Transport, type Call, type TransportOptions } from "../../../sdk/client/http/transport.ts";

type Respond = (res: ServerResponse, req: IncomingMessage) => unknown;

async function open(respond: Respond, options: Partial<TransportOptions>) {
  const seen: (Pick<IncomingMessage, "method" | "url" | "headers"> & { body: string })[] = [];
  const server = createServer((req, res) => {
    const { method, url, headers } = req;
    if (/\/(healthz|connection)$/.test(url ?? "")) return void res.end("{}");
    void text(req).then((body) => (seen.push({ method, url, headers, body }), respond(res, req)));
  }).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const transport = new Transport({ endpoints: `http://127.0.0.1:${port}/base`, ...options });
  const send = (call: Partial<Call> = {}) => transport.send({ method: "POST", path: "/a", retry: false, ...call });
  return { seen, server, port, send };
}

const done: Respond = (res) => res.end("done");
const long = "订单😀".repeat(100_000);

describe.each<[string, Partial<TransportOptions>]>([
  ["by default", {}],
  ["with fetch", { fetch }],
])("%s", (_, way) => {
  test("a request arrives whole", async () => {
    const headers = { "X-Name": "\xe0\xa0", host: "ignored.test" };
    for (const given of [{ "X-Name": headers["X-Name"] }, headers]) {
      const { seen, port, send } = await open(done, { ...way, token: "secret\n", headers: given });
      await send({ path: "/state/a%2Fb", query: { prefix: "订 &" }, body: [long] });
      const usual = { "user-agent": "node", accept: "*/*", "content-type": "application/json" };
      expect(seen).toMatchObject([
        {
          method: "POST",
          url: "/base/state/a%2Fb?prefix=%E8%AE%A2%20%26",
          headers: { ...usual, host: `127.0.0.1:${port}`, authorization: "Bearer secret", "x-name": "\xe0\xa0" },
          body: `["${long}"]`,
        },
      ]);
    }
  });

  test.each<[string, Respond, string]>([
    ["many chunks", (res) => res.end(long), long],
    ["no body", (res) => res.writeHead(204, { "content-encoding": "gzip" }).end(), ""],
    ["a byte order mark", (res) => res.end("\ufeffdone"), "done"],
    ["gzip", (res) => res.setHeader("content-encoding", "gzip").end(gzipSync(long)), long],
    ["early hints", (res) => (res.writeEarlyHints({ link: "</a>; rel=preload" }), res.end("done")), "done"],
  ])("a response with %s is read", async (_, respond, expected) => {
    const { send } = await open(
      (res, req) => respond(res.setHeader("Slct-Index", "7").setHeader("Slct-Cluster-Version", "5"), req),
      way,
    );
    const response = await send();
    expect([response.text, response.headers.get("slct-index")]).toEqual([expected, "7"]);
  });

  test.each([307, 308])("a redirect with %i is followed", async (status) => {
    const moved: Respond = (res, req) =>
      req.url === "/b" ? res.end("there") : res.writeHead(status, { location: "/b" }).end();
    const { seen, send } = await open(moved, way);
    expect((await send({ body: [1] })).text).toBe("there");
    expect(seen.at(-1)).toMatchObject({ method: "POST", url: "/b", body: "[1]" });
  });

  test.each<[string, Respond]>([
    ["no response", (res) => res.destroy()],
    ["half a response", (res) => res.setHeader("content-length", 9).write("half", () => res.destroy())],
    ["damaged gzip", (res) => res.setHeader("content-encoding", "gzip").end("plain text")],
  ])("after %s the node counts as unreachable", async (_, respond) => {
    const { send } = await open(respond, way);
    await expect(send()).rejects.toMatchObject({ code: "unreachable" });
  });

  test("the reason of a refused connection is kept", async () => {
    const { server, send } = await open(done, way);
    await once(server.close(), "close");
    const cause = { name: "TypeError", message: "fetch failed", cause: { code: "ECONNREFUSED" } };
    await expect(send()).rejects.toMatchObject({ code: "unreachable", cause });
  });

  test("an abort closes the connection, so the node ends the wait", async () => {
    const [controller, reason] = [new AbortController(), new Error("no longer wanted")];
    let closed: Promise<unknown> | undefined;
    const { send } = await open((res) => ((closed = once(res, "close")), controller.abort(reason)), way);
    await expect(send({ signal: controller.signal })).rejects.toBe(reason);
    await closed;
  });

  test("a request that is aborted before it has a connection is never sent", async () => {
    const { seen, send } = await open(done, way);
    const controller = new AbortController();
    const aborted = send({ signal: controller.signal });
    controller.abort();
    await expect(aborted).rejects.toMatchObject({ name: "AbortError" });
    for (const path of ["/b", "/c"]) await send({ path });
    expect(seen.map(({ url }) => url)).toEqual(["/base/b", "/base/c"]);
  });

  test("the dispatcher of the program is used", async () => {
    const before = getGlobalDispatcher();
    const agent = new Agent();
    onTestFinished(() => (setGlobalDispatcher(before), agent.close()));
    setGlobalDispatcher(agent.compose(interceptors.retry({ methods: ["GET"], minTimeout: 1 })));
    const { seen, send } = await open((res) => res.writeHead(seen.length === 1 ? 500 : 200).end("done"), way);
    expect([(await send({ method: "GET" })).text, seen.length]).toEqual(["done", 2]);
  });
});
