/**
 * Links between nodes in one process. They keep the order of frames, and use the wire format and the connection rule of
 * the real network. A test can isolate a node and heal the network.
 */
import type { OpenLinks } from "../../cluster/assemble.ts";
import { ConnectionRule } from "../../cluster/peers/connection-rule.ts";
import type { PeersOptions } from "../../cluster/peers/mesh.ts";
import { PullError } from "../../cluster/peers/pull.ts";
import { overWire } from "./mesh.ts";
import type { Frame } from "../../cluster/links.ts";

interface End extends PeersOptions {
  readonly rule: ConnectionRule;
  /** Nodes that it has a link to. */
  readonly links: Set<string>;
}

export class Network {
  readonly #ends = new Map<string, End>();
  readonly #isolated = new Set<string>();
  /** Handles each piece of a stream on its way: it may delay it, change it, or break the stream. */
  onPiece: (piece: Buffer, by: string) => Promise<Buffer> = (piece) => Promise.resolve(piece);

  readonly open: OpenLinks = (options) => {
    const { clusterId, mark, versions, self, instances } = options;
    const rule = new ConnectionRule({ clusterId, mark, versions, self: self.id, instances });
    const end: End = { ...options, rule, links: new Set() };
    this.#ends.set(self.id, end);
    // Other nodes keep dialing a member. So a node that lost its records, and knows no members, gets links too.
    setImmediate(() => {
      for (const other of this.#ends.keys()) this.#connect(other, self.id);
    });
    return Promise.resolve({
      send: (to, frame) => this.#send(self.id, to, frame),
      isUp: (to) => end.links.has(to) && this.#reaches(self.id, to),
      versionOf: (id) => rule.versionOf(id),
      queuedBytes: () => 0,
      setMembers: (members, removed) => {
        rule.setMembers(
          members.map(({ id }) => id),
          removed,
        );
        for (const id of removed) this.#disconnect(id, end);
        for (const id of end.links) if (!rule.keepsLinksTo(id)) end.links.delete(id);
        setImmediate(() => {
          for (const { id } of members) if (!end.links.has(id)) this.#connect(self.id, id);
          for (const id of removed) this.#reconnect(id, self.id);
        });
      },
      pull: (from, path, signal) => this.#pull(self.id, from, path, signal),
      close: () => {
        this.#ends.delete(self.id);
        for (const other of this.#ends.values()) this.#disconnect(self.id, other);
        return Promise.resolve();
      },
    });
  };

  /** From now on no frames leave or reach the node, including those that are already sent. */
  isolate(id: string): void {
    this.#isolated.add(id);
  }

  heal(): void {
    const back = [...this.#isolated];
    this.#isolated.clear();
    for (const id of back) {
      for (const other of this.#ends.keys()) {
        this.#reconnect(id, other);
        this.#reconnect(other, id);
      }
    }
  }

  #reconnect(from: string, to: string): void {
    this.#ends.get(from)?.links.delete(to);
    this.#connect(from, to);
  }

  /** Opens the link from `from` to `to`, if both accept it. The other node then opens its own link for the responses. */
  #connect(from: string, to: string): void {
    const [dialing, dialed] = [this.#ends.get(from), this.#ends.get(to)];
    if (dialing === undefined || dialed === undefined || !this.#reaches(from, to)) return;
    if (!dialing.rule.keepsLinksTo(to)) return;
    const { clusterId, mark, instance, epoch, self } = dialing;
    const greeting = {
      clusterId,
      mark: mark(),
      from,
      to,
      instance,
      epoch,
      peer: self.peer,
      version: dialing.versions().newest,
    };
    const refusal = dialed.rule.refusalOf(greeting);
    if (refusal === "removed" || refusal === "instance") return dialing.handler.onBanned(to, refusal);
    if (
      refusal !== undefined ||
      !dialing.rule.recognises(to, { instance: dialed.instance, version: dialed.versions().newest })
    )
      return;
    dialed.rule.connected(greeting);
    dialing.links.add(to);
    dialing.handler.onLink(to);
    if (!dialed.links.has(from)) this.#connect(to, from);
  }

  /** The connections between `gone` and this end are closed. */
  #disconnect(gone: string, { rule, links }: End): void {
    rule.disconnected(gone);
    links.delete(gone);
  }

  #reaches(from: string, to: string): boolean {
    return from !== to && !this.#isolated.has(from) && !this.#isolated.has(to);
  }

  async *#pull(by: string, from: string, path: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const source = this.#ends.get(from)?.handler.onPull(by, path);
    if (source === undefined) throw new PullError("there is no such stream", true);
    const { aborted, forget } = abortOf(signal);
    try {
      for await (const piece of source) {
        await new Promise((resolve) => setImmediate(resolve));
        signal.throwIfAborted();
        if (this.#isolated.has(by) || this.#isolated.has(from)) throw new Error("the connection is gone");
        yield await Promise.race([this.onPiece(Buffer.from(piece), by), aborted]);
      }
    } finally {
      forget();
    }
  }

  #send(from: string, to: string, frame: Frame): void {
    if (this.#ends.get(from)?.links.has(to) !== true) return;
    const copy = overWire(frame);
    setImmediate(() => {
      const receiver = this.#ends.get(to);
      if (receiver?.rule.keepsLinksTo(from) === true && this.#reaches(from, to)) receiver.handler.onFrame(from, copy);
    });
  }
}

function abortOf(signal: AbortSignal): { readonly aborted: Promise<never>; readonly forget: () => void } {
  let abort = (): void => undefined;
  const aborted = new Promise<never>((_, reject) => (abort = () => reject(new Error("aborted"))));
  aborted.catch(() => undefined);
  signal.addEventListener("abort", abort);
  return { aborted, forget: () => signal.removeEventListener("abort", abort) };
}
