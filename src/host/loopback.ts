/**
 * A port on 127.0.0.1 through which the host's thread reaches the API of its own node.
 *
 * Its connections go to the same server, so tokens and limits apply. They skip TLS: the certificate need not have this address.
 */
import { once } from "node:events";
import type { Server } from "node:http";
import { createServer, type AddressInfo } from "node:net";

export class Loopback {
  readonly #listener = createServer({ allowHalfOpen: true, noDelay: true });
  #url: Promise<string> | undefined;

  /** Opens the port at the first call. */
  urlOf(server: Server): Promise<string> {
    return (this.#url ??= this.#listen(server).catch((error: unknown) => {
      this.#url = undefined;
      throw error;
    }));
  }

  /** The connections belong to the server, which closes them. */
  close(): void {
    this.#listener.close();
  }

  async #listen(server: Server): Promise<string> {
    const event = "setSecureContext" in server ? "secureConnection" : "connection";
    const listener = this.#listener.removeAllListeners();
    // After an error of `accept`, such as too many open files, the port still works and the SDK tries again.
    listener.on("connection", (socket) => server.emit(event, socket)).on("error", () => undefined);
    await once(listener.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(listener.address() as AddressInfo).port}`;
  }
}
