/**
 * What lies between a client and the node is never the client's mistake: a handshake that does not end, a proxy on the node's machine.
 */
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { connect } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { startLocalServer } from "../local-server.ts";
import { TokenFixture } from "../token-fixture.ts";

/** No handshake gets as far as the certificate. */
async function startSecure(headersTimeoutMs: number) {
  const http = { headersTimeoutMs, connectionsMax: 1, spareConnectionsMax: 1 };
  const local = await startLocalServer({ certificate: { cert: "", key: "" }, http });
  onTestFinished(() => local.close());
  return local;
}

test("a connection whose TLS handshake is late is closed without a response", async () => {
  const { port } = await startSecure(50);
  expect(await connect(port, "127.0.0.1").toArray()).toEqual([]);
});

test("connections count before their TLS handshake is complete", async () => {
  const { port, server } = await startSecure(60_000);
  const sockets = [];
  for (let count = 0; count < 3; count++) {
    sockets.push(connect(port, "127.0.0.1").resume());
    await once(server, "connection");
  }
  await Promise.race(sockets.map((socket) => once(socket, "close")));
  expect(sockets.map(({ closed }) => closed)).toEqual([false, false, true]);
  for (const socket of sockets) socket.destroy();
});

const api = new TokenFixture();

test.each([
  ["/state?prefix=a:", { authorization: "Bearer a" }, 200],
  ["/state?prefix=a:", { authorization: "Bearer a", origin: "http://shop.example" }, 403],
  ["/state?prefix=a:", { authorization: "Bearer unknown" }, 401],
  ["/readyz", {}, 200],
  ["/healthz", {}, 200],
])("behind a sidecar, %s with %j gets %i", async (path, own, status) => {
  api.use({ a: "read a:" });
  const headers = { host: "slct.prod.svc.cluster.local:8081", ...own };
  const [response] = (await once(get(api.server.url + path, { headers, agent: false }), "response")) as [
    IncomingMessage,
  ];
  expect(response.resume().statusCode).toBe(status);
});
