/**
 * Writes without retries, and records whether each write was acknowledged, refused or has an unknown outcome. At the
 * end the cluster must have all acknowledged writes and no refused ones.
 */
import { randomBytes } from "node:crypto";
import type { ProcessCluster } from "./harness.ts";

/** Error codes which promise that nothing was done. */
const untouched = new Set(["no_leader", "overloaded"]);

interface Problem {
  readonly code?: string;
}

export interface Contents {
  /** Acknowledged, but not in the cluster. */
  readonly missing: readonly string[];
  /** Refused, but in the cluster. */
  readonly unwanted: readonly string[];
}

export class Ledger {
  readonly prefix = `ledger-${randomBytes(4).toString("hex")}-`;
  /** Names of the acknowledged writes, both states and values, in the order of their responses. */
  readonly acknowledged: string[] = [];
  /** By node, the last state whose creation it has acknowledged. The node has applied that write. */
  readonly lastStateAt = new Map<string, string>();
  /** Names of the refused writes by error code. */
  readonly refused = new Map<string, string[]>();
  readonly unknown: string[] = [];
  readonly #cluster: ProcessCluster;
  readonly #chan = `${this.prefix}chan`;
  #writes = 0;

  constructor(cluster: ProcessCluster) {
    this.#cluster = cluster;
  }

  /** Must be called once, before the first write. */
  async open(): Promise<void> {
    const { status } = await this.#cluster.call(`/channel/${this.#chan}`, { method: "PUT", body: { Buffer: 100_000 } });
    if (status !== 201) throw new Error(`the channel of the ledger: ${status}`);
  }

  /** Creates a state or, every eighth time, sends a value to a channel. It sends one request to this node. */
  async write(node: string, bytes = 0): Promise<{ status: number; retryAfter: string | null; code?: string }> {
    const n = ++this.#writes;
    const name = `${this.prefix}${n}`;
    const isSend = n % 8 === 0;
    const filling = "x".repeat(bytes);
    try {
      const { status, headers, body } = await this.#cluster.call<Problem>(
        isSend ? `/channel/${this.#chan}/send` : `/state/${name}`,
        isSend
          ? { node, once: true, method: "POST", body: { Data: { name, filling } } }
          : { node, once: true, method: "PUT", body: { Data: filling, Selects: [{ ID: "1", Cases: [] }] } },
      );
      const { code } = body;
      if (status < 300 && !isSend) this.lastStateAt.set(node, name);
      if (status < 300) this.acknowledged.push(name);
      else if (code !== undefined && untouched.has(code)) this.#refuse(code, name);
      else if (status === 504) this.unknown.push(name);
      else throw new TypeError(`${name}: ${status} ${code}`);
      return { status, retryAfter: headers.get("retry-after"), ...(code !== undefined && { code }) };
    } catch (error) {
      if (isUnexpected(error)) throw error;
      this.unknown.push(name);
      return { status: 0, retryAfter: null };
    }
  }

  #refuse(code: string, name: string): void {
    const names = this.refused.get(code);
    if (names === undefined) this.refused.set(code, [name]);
    else names.push(name);
  }

  refusedWith(code: string): readonly string[] {
    return this.refused.get(code) ?? [];
  }

  /** Compares the records with the contents of the cluster, and empties the channel. */
  async compare(): Promise<Contents> {
    const found = new Set<string>();
    for (let cursor: string | null = ""; cursor !== null;) {
      const from: string = cursor === "" ? "" : `&cursor=${cursor}`;
      const { body } = await this.#cluster.call<{ States: { ID: string }[]; Cursor: string | null }>(
        `/state?prefix=${this.prefix}&limit=1000${from}`,
      );
      for (const { ID } of body.States) found.add(ID);
      cursor = body.Cursor;
    }
    for (;;) {
      const { status, body } = await this.#cluster.call<{ Data: { name: string } }>(`/channel/${this.#chan}/recv`, {
        method: "POST",
      });
      if (status !== 200) break;
      if (found.has(body.Data.name)) throw new Error(`${body.Data.name} was sent twice`);
      found.add(body.Data.name);
    }
    return {
      missing: this.acknowledged.filter((name) => !found.has(name)),
      unwanted: [...this.refused.values()].flat().filter((name) => found.has(name)),
    };
  }
}

/** fetch reports every broken connection as a TypeError with a cause. */
function isUnexpected(error: unknown): boolean {
  return !(error instanceof TypeError && error.cause !== undefined);
}
