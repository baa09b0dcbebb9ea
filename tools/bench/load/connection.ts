/**
 * A keep-alive HTTP/1.1 connection for load. It sends one request at a time and only reads responses with a
 * Content-Length. It does as little as possible, because the load uses the same CPU as the measured nodes.
 */
import { once } from "node:events";
import { connect, type Socket } from "node:net";

export interface BenchResponse {
  readonly status: number;
  readonly body: Buffer;
}

const headEnd = Buffer.from("\r\n\r\n");

async function openSocket(url: string): Promise<Socket> {
  const { hostname, port } = new URL(url);
  const socket = connect(Number(port), hostname);
  await once(socket, "connect");
  return socket.setNoDelay(true);
}

export class Connection {
  readonly #socket: Socket;
  /** Header lines of every request. */
  readonly #always: string;
  #received: Buffer[] = [];
  #receivedBytes = 0;
  /** Length of the response that is arriving, known when its head has arrived. */
  #wantedBytes = 0;
  #waiting: { resolve: (response: BenchResponse) => void; reject: (error: Error) => void } | undefined;
  #failure: Error | undefined;

  private constructor(socket: Socket, always: string) {
    this.#socket = socket;
    this.#always = always;
    socket.on("data", (chunk: Buffer) => this.#onData(chunk));
    socket.on("error", (error) => this.#fail(error));
    socket.on("close", () => this.#fail(new Error("connection closed")));
  }

  static async open(url: string): Promise<Connection> {
    return new Connection(await openSocket(url), `Host: ${new URL(url).host}\r\n`);
  }

  /** @param headers lines, each with its CRLF */
  request(method: string, path: string, body?: string | Buffer, headers = ""): Promise<BenchResponse> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    const bytes = body === undefined ? 0 : Buffer.byteLength(body);
    const type = body === undefined ? "" : "Content-Type: application/json\r\n";
    const head = `${method} ${path} HTTP/1.1\r\n${this.#always}${type}${headers}Content-Length: ${bytes}\r\n\r\n`;
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject };
      this.#socket.cork();
      this.#socket.write(head);
      if (body !== undefined) this.#socket.write(body);
      this.#socket.uncork();
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #onData(chunk: Buffer): void {
    this.#received.push(chunk);
    this.#receivedBytes += chunk.length;
    if (this.#receivedBytes < this.#wantedBytes) return;
    const all = this.#received.length === 1 ? chunk : Buffer.concat(this.#received);
    this.#received = [all];
    const end = all.indexOf(headEnd);
    if (end < 0) return;
    const head = all.toString("latin1", 0, end);
    const length = /content-length: (\d+)/i.exec(head)?.[1];
    if (length === undefined) return this.#fail(new Error(`a response without Content-Length:\n${head}`));
    this.#wantedBytes = end + 4 + Number(length);
    if (all.length < this.#wantedBytes) return;
    const response = { status: Number(head.slice(9, 12)), body: all.subarray(end + 4, this.#wantedBytes) };
    this.#received = [];
    this.#receivedBytes = 0;
    this.#wantedBytes = 0;
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.resolve(response);
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#waiting?.reject(this.#failure);
    this.#waiting = undefined;
  }
}
