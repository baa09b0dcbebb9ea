/** The HTTP connection of the benchmark, against the server of Node.js. */
import { createServer, type RequestListener, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, describe, expect, test } from "vitest";
import { Connection } from "../../tools/bench/load/connection.ts";

const loopback = "127.0.0.1";
const toClose: (() => void)[] = [];
afterEach(() => toClose.splice(0).forEach((close) => close()));

async function at(server: Server): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, loopback, resolve));
  toClose.push(() => server.close());
  return `http://${loopback}:${(server.address() as AddressInfo).port}`;
}

async function http(listener: RequestListener): Promise<Connection> {
  const connection = await Connection.open(await at(createServer(listener)));
  toClose.unshift(() => connection.close());
  return connection;
}

describe("HTTP", () => {
  test("sends method, path, headers and body, and reads responses of any length", async () => {
    const connection = await http((request, response) => {
      const chunks: Buffer[] = [];
      request.on("data", (chunk: Buffer) => chunks.push(chunk));
      request.on("end", () => {
        const told = `${request.method} ${request.url} ${request.headersDistinct["request-id"]?.[0] ?? "-"} `;
        const body = Buffer.concat([Buffer.from(told), ...chunks]);
        response.writeHead(201, { "content-length": body.length }).end(body);
      });
    });
    for (const length of [0, 1, 100_000, 3_000_000, 5]) {
      const text = "é".repeat(length);
      const { status, body } = await connection.request("PUT", "/a?b=c", text, "Request-Id: 7\r\n");
      expect(status).toBe(201);
      expect(body.equals(Buffer.from(`PUT /a?b=c 7 ${text}`))).toBe(true);
    }
    expect((await connection.request("GET", "/")).body.toString()).toBe("GET / - ");
  });

  test("rejects a response without Content-Length", async () => {
    const connection = await http((_, response) => {
      response.write("a");
      response.end("b");
    });
    await expect(connection.request("GET", "/")).rejects.toThrow("without Content-Length");
    await expect(connection.request("GET", "/")).rejects.toThrow("without Content-Length");
  });

  test("fails when the server closes the connection", async () => {
    const connection = await http((request) => request.socket.destroy());
    await expect(connection.request("GET", "/")).rejects.toThrow("connection closed");
  });
});
