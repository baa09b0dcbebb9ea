/** Which ends of a connection tell the node that a worker may have crashed. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { startLocalServer } from "../local-server.ts";
import { host } from "../rows/service.ts";

type End = (client: Socket, server: Socket) => unknown;
const closes: End = (client) => client.destroy();

test.each<[string, string[], End, string[]]>([
  ["the client closes it", ["w", "w"], closes, ["w"]],
  ["the client resets it", ["w", "w"], (client) => client.resetAndDestroy(), ["w"]],
  ["it had a single heartbeat", ["w"], closes, []],
  ["a proxy uses it for several workers", ["w", "v"], closes, []],
  ["the client asked for its end", ["w", "w\r\nConnection: close"], () => undefined, []],
  ["the node closes it", ["w", "w"], (_, server) => server.end(), []],
])("%s", async (_, workers, end, expected) => {
  const local = await startLocalServer();
  onTestFinished(() => local.close());
  const told: string[] = [];
  local.node.hangUp = ({ worker }) => void told.push(worker);
  const client = connect(local.port, "127.0.0.1");
  const [server] = (await once(local.server, "connection")) as [Socket];
  const closed = new Promise((resolve) => server.once("close", resolve));
  for (const worker of workers) {
    client.write(`POST /pulse HTTP/1.1\r\n${host}Slct-Worker: ${worker}\r\nContent-Length: 0\r\n\r\n`);
    expect(String(await once(client, "data"))).toContain("200 OK");
  }
  end(client.resume(), server);
  await closed;
  expect(told).toEqual(expected);
});
