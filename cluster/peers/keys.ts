/**
 * The keys that the nodes of a cluster share: the file of `--peer-key-file`, with one key a line. This node dials with the
 * first one and accepts all of them, so that a key can be replaced without a stop.
 */
import { createHash } from "node:crypto";
import type { Socket } from "node:net";
import { invariant } from "../../protocol/frozen/invariant.ts";

export interface PeerKey {
  /** The identity travels in clear text, and tells the other node which of its keys is meant. */
  readonly identity: string;
  readonly secret: Buffer;
}

const identityLength = 16;

/** 32 bytes in base64, or 64 digits in hex. */
const keyPattern = /^[\w+/-]{43,}={0,2}$/;

/** @throws Error with all problems, one per line; it shows no key */
export function parsePeerKeys(text: string): PeerKey[] {
  const problems: string[] = [];
  const keys: PeerKey[] = [];
  for (const [at, written] of text.split(/\r\n?|\n/).entries()) {
    const line = written.replace(/^\ufeff/, "").trim();
    if (line === "" || line.startsWith("#")) continue;
    if (keyPattern.test(line)) keys.push(keyOf(line));
    else problems.push(`line ${at + 1}: a key has at least 32 random bytes in hex or base64: openssl rand -hex 32`);
  }
  if (problems.length > 0) throw new Error(problems.join("\n"));
  // An editor may have emptied the file before it writes it.
  if (keys.length === 0) throw new Error("there is no key");
  return keys;
}

function keyOf(line: string): PeerKey {
  const secret = createHash("sha256").update(line).digest();
  return { secret, identity: createHash("sha256").update(secret).digest("hex").slice(0, identityLength) };
}

export class PeerKeys {
  #keys: readonly PeerKey[] = [];
  /** Accepted connections, each with the identity of its key. */
  readonly #accepted = new Map<Socket, string>();

  /**
   * Call this before the first connection, and again when the keys have changed. It closes the connections that were
   * accepted with a removed key.
   */
  use(keys: readonly PeerKey[]): void {
    this.#keys = keys;
    for (const [socket, identity] of this.#accepted) if (this.#find(identity) === undefined) socket.destroy();
  }

  /** The key with which this node dials. */
  get first(): PeerKey {
    const [first] = this.#keys;
    invariant(first !== undefined, "a node that encrypts its links has a key");
    return first;
  }

  /** The secret with which the dialing node has to prove itself on `socket`. */
  accept(socket: Socket, identity: string): Buffer | undefined {
    const key = this.#find(identity);
    if (key === undefined) return undefined;
    this.#accepted.set(socket, identity);
    socket.once("close", () => this.#accepted.delete(socket));
    return key.secret;
  }

  #find(identity: string): PeerKey | undefined {
    return this.#keys.find((key) => key.identity === identity);
  }
}
