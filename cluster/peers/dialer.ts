/**
 * Connects to the peer addresses of other nodes, for links and streams: with TLS if this node has keys, and without where
 * that is allowed and the other node does not speak TLS yet.
 */
import type { RequestOptions } from "node:http";
import { connect as connectPlain, type Socket } from "node:net";
import { connect, createSecureContext } from "node:tls";
import { speaksNoTls, suite, type PeerTls } from "./tls.ts";

const context = createSecureContext(suite);

export class Dialer {
  readonly #tls: PeerTls | undefined;
  /** Addresses that did not speak TLS, until a connection to them closes. */
  readonly #plain = new Set<string>();

  constructor(tls: PeerTls | undefined) {
    this.#tls = tls;
  }

  /** Where and how a request connects. */
  to(address: string): RequestOptions {
    const target = splitHostPort(address);
    const tls = this.#tls;
    if (tls === undefined) return { ...target, agent: false };
    return { ...target, createConnection: () => this.#connect(address, tls) };
  }

  #connect(address: string, { keys, isRequired }: PeerTls): Socket {
    const target = splitHostPort(address);
    if (this.#plain.has(address)) return connectPlain(target).once("close", () => this.#plain.delete(address));
    const { identity, secret: psk } = keys.first;
    const pskCallback = () => ({ identity, psk });
    // A node that shows a certificate instead of the key is refused, whatever NODE_TLS_REJECT_UNAUTHORIZED says.
    const socket = connect({ ...target, secureContext: context, pskCallback, rejectUnauthorized: true });
    return socket.once("error", (error: Error) => {
      if (!isRequired && speaksNoTls(error)) this.#plain.add(address);
    });
  }
}

/** Accepts `host:port` and `[v6]:port`. */
export function splitHostPort(address: string): { readonly host: string; readonly port: number } {
  const colon = address.lastIndexOf(":");
  return { host: address.slice(0, colon).replace(/^\[(.*)\]$/, "$1"), port: Number(address.slice(colon + 1)) };
}

/** The host for `listen`. Without one, Node.js takes `::` for both families, or `0.0.0.0` on a machine without IPv6. */
export function listeningHost(host: string | undefined): string | undefined {
  return host === "::" ? undefined : host;
}
