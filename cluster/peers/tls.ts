/**
 * Encryption of the peer links: TLS 1.3 with a key that both nodes know, without certificates. The handshake fails if the
 * nodes have no common key, so it proves to each node that the other one belongs to the cluster.
 *
 * As long as plain links are allowed, the peer port serves both kinds. So a running cluster can be switched to TLS node by
 * node.
 */
import { constants } from "node:crypto";
import type { Server } from "node:http";
import type { Socket } from "node:net";
import { createServer, type SecureContextOptions } from "node:tls";
import type { PeerKeys } from "./keys.ts";

export interface PeerTls {
  readonly keys: PeerKeys;
  /** There are no plain links, neither dialed nor accepted. */
  readonly isRequired: boolean;
}

/** With the keys of TLS 1.3, OpenSSL needs a cipher of SHA-256. Each connection has fresh session keys (forward secrecy). */
export const suite: SecureContextOptions = {
  minVersion: "TLSv1.3",
  maxVersion: "TLSv1.3",
  ciphers: "TLS_AES_128_GCM_SHA256",
  // A ticket would still open a link when its key is removed.
  secureOptions: constants.SSL_OP_NO_TICKET,
  // No certificate is trusted.
  ca: [],
};
/** The first byte of a TLS connection. HTTP begins with a capital letter. */
const handshakeByte = 0x16;

export interface Guard extends PeerTls {
  /** A connection has to say what it is, and a handshake has to end, within this time. */
  readonly patienceMs: number;
  readonly onPlain: (socket: Socket) => void;
  readonly onFailed: (reason: string) => void;
}

/** Puts TLS in front of an HTTP server, on the same port. */
export function guard(server: Server, { keys, isRequired, patienceMs, onPlain, onFailed }: Guard): void {
  const handlers = server.listeners("connection");
  const serve = (socket: Socket) => handlers.forEach((handle) => void handle.call(server, socket));
  /** The timers are kept by the address of the other side, because the sockets below and above TLS are not the same. */
  const patience = new Map<string, NodeJS.Timeout>();
  const nameOf = ({ remoteAddress, remotePort }: Socket) => `${remoteAddress} ${remotePort}`;
  const secure = createServer({
    ...suite,
    pskCallback: (socket, identity) => keys.accept(socket, identity) ?? null,
  });
  secure.on("secureConnection", (socket) => {
    clearTimeout(patience.get(nameOf(socket)));
    serve(socket);
  });
  secure.on("tlsClientError", (error) => onFailed(failureOf(error)));
  server.removeAllListeners("connection");
  server.on("connection", (socket) => {
    const name = nameOf(socket);
    const timer = setTimeout(() => socket.destroy(), patienceMs);
    patience.set(name, timer);
    socket.on("error", () => socket.destroy());
    socket.once("close", () => {
      clearTimeout(timer);
      if (patience.get(name) === timer) patience.delete(name);
    });
    socket.once("data", (first: Buffer) => {
      socket.pause();
      socket.unshift(first);
      if (first[0] === handshakeByte) return void secure.emit("connection", socket);
      clearTimeout(timer);
      if (isRequired) return onPlain(socket);
      serve(socket);
      process.nextTick(() => socket.resume());
    });
  });
}

/** Why a connection has failed, for the log. */
export function failureOf(error: NodeJS.ErrnoException): string {
  if (speaksNoTls(error)) return "the other side does not speak TLS";
  const isRefused = /SSL routines:.*(alert|binder|signature algorithm)/.test(error.message);
  return isRefused ? "the two nodes have no common peer key" : (error.code ?? error.message);
}

/** Whether OpenSSL has read a response in plain HTTP. The code of the error differs between versions of Node.js. */
export function speaksNoTls({ message }: Error): boolean {
  return /SSL routines:.*wrong version number/.test(message);
}
