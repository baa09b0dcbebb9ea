/**
 * Writes through all nodes while a test stops or changes some of them. It records the acknowledged writes, how long
 * failed writes had to be repeated, and the longest time without an acknowledgement.
 */
import { createHash, randomBytes } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";
import { tokenHeader } from "../../src/cli/local/cluster-status.ts";
import { nameOf } from "../../tools/names.ts";
import type { ProcessCluster } from "./harness.ts";

export interface Written {
  /** Number of acknowledged writes. */
  readonly count: number;
  /** For each write that was repeated, the time from its first try to the acknowledgement. The longest is first. */
  readonly healedMs: readonly number[];
  /** Number of failed tries for each node and error. */
  readonly failures: ReadonlyMap<string, number>;
}

/** A writer pauses after each write, because the test itself needs CPU too. */
const paceMs = 10;
const retryMs = 20;
const nameBytes = 480;
/** Longer than a node needs for any response. */
const tryMs = 15_000;
/** One in this many writes sends a value to a channel. The others create states. */
const sendEvery = 4;
const receivers = 8;

export class Load {
  readonly #prefix = `load-${randomBytes(4).toString("hex")}-`;
  readonly #chan = `${this.#prefix}chan`;
  readonly #cluster: ProcessCluster;
  readonly #states: string[] = [];
  readonly #values: string[] = [];
  readonly #acknowledgedMs: number[] = [];
  readonly #healedMs: number[] = [];
  readonly #failures = new Map<string, number>();
  readonly #writers: Promise<void[]>;
  /** Number of writers. */
  readonly #size: number;
  #stopped = false;

  /**
   * Starts `writers` parallel writers, which use the nodes in turn. A failed write is repeated with the same Request-Id
   * at the next node until it is acknowledged.
   */
  constructor(cluster: ProcessCluster, writers: number) {
    this.#cluster = cluster;
    this.#size = writers;
    this.#writers = this.#open().then(() =>
      Promise.all(Array.from({ length: writers }, (_, writer) => this.#write(writer))),
    );
  }

  /** Number of acknowledged writes so far. */
  get count(): number {
    return this.#acknowledgedMs.length;
  }

  /** The longest time between two acknowledgements, of which the second came after `sinceMs`. */
  longestGapMs(sinceMs: number): number {
    const last = this.#acknowledgedMs.findLastIndex((ms) => ms <= sinceMs);
    const moments = this.#acknowledgedMs.slice(Math.max(0, last));
    return moments.reduce((longest, ms, n) => Math.max(longest, ms - (moments[n - 1] ?? ms)), 0);
  }

  async stop(): Promise<Written> {
    this.#stopped = true;
    await this.#writers;
    return {
      ...{ count: this.count, failures: this.#failures },
      healedMs: [...this.#healedMs].sort((a, b) => b - a),
    };
  }

  /** Acknowledged writes that are lost, changed or done twice. It empties the channel. */
  async missing(): Promise<string[]> {
    const [states, values] = await Promise.all([this.#heldStates(), this.#heldValues()]);
    return [
      ...this.#states.filter((name) => states.get(name) !== `waiting 1 ${name}`),
      ...this.#values.filter((name) => values.get(name) !== 1),
    ];
  }

  async #open(): Promise<void> {
    const { status } = await this.#cluster.call(`/channel/${this.#chan}`, { method: "PUT", body: { Buffer: 100_000 } });
    if (status !== 201) throw new Error(`the channel of the load: ${status}`);
  }

  /** Status, version and data by ID. */
  async #heldStates(): Promise<Map<string, string>> {
    const found = new Map<string, string>();
    for (let cursor: string | null = ""; cursor !== null;) {
      const from: string = cursor === "" ? "" : `&cursor=${encodeURIComponent(cursor)}`;
      const { body } = await this.#cluster.call<{
        States: { ID: string; Status: string; Version: number; Data: string }[];
        Cursor: string | null;
      }>(`/state?prefix=${this.#prefix}&limit=1000${from}`);
      for (const { ID, Status, Version, Data } of body.States) found.set(ID, `${Status} ${Version} ${Data}`);
      cursor = body.Cursor;
    }
    return found;
  }

  /** How often the channel has each value. */
  async #heldValues(): Promise<Map<string, number>> {
    const found = new Map<string, number>();
    const receive = async (): Promise<void> => {
      for (;;) {
        const path = `/channel/${this.#chan}/recv`;
        const { status, body } = await this.#cluster.call<{ Data: string }>(path, { method: "POST" });
        if (status !== 200) return;
        found.set(body.Data, (found.get(body.Data) ?? 0) + 1);
      }
    };
    await Promise.all(Array.from({ length: receivers }, receive));
    return found;
  }

  async #write(writer: number): Promise<void> {
    for (let n = 0; !this.#stopped; n++) {
      const name = `${this.#prefix}${nameOf(n * this.#size + writer, nameBytes)}`;
      const isSend = n % sendEvery === 0;
      const beganMs = performance.now();
      let tries = 1;
      for (; !(await this.#try(name, isSend, writer + n + tries)); tries++) await pause(retryMs);
      const nowMs = performance.now();
      if (tries > 1) this.#healedMs.push(nowMs - beganMs);
      this.#acknowledgedMs.push(nowMs);
      (isSend ? this.#values : this.#states).push(name);
      await pause(paceMs);
    }
  }

  /** @returns whether the write was acknowledged */
  async #try(name: string, isSend: boolean, turn: number): Promise<boolean> {
    const { ids } = this.#cluster;
    const node = ids[turn % ids.length] ?? "";
    const end = await this.#ask(name, isSend, this.#cluster.member(node).api);
    if (end === undefined) return true;
    const failure = `${node} ${end}`;
    this.#failures.set(failure, (this.#failures.get(failure) ?? 0) + 1);
    return false;
  }

  /** @returns the reason why the write was not acknowledged; undefined if it was */
  async #ask(name: string, isSend: boolean, api: string): Promise<string | undefined> {
    const body = isSend ? { Data: name } : { Data: name, Selects: [{ ID: "1", Cases: [] }] };
    let response: Response;
    try {
      response = await fetch(
        isSend ? `${api}/channel/${this.#chan}/send` : `${api}/state/${encodeURIComponent(name)}`,
        {
          method: isSend ? "POST" : "PUT",
          headers: {
            ...tokenHeader(),
            "content-type": "application/json",
            "request-id": createHash("sha256").update(name).digest("hex"),
          },
          body: JSON.stringify(body),
          signal: AbortSignal.timeout(tryMs),
        },
      );
      await response.arrayBuffer();
    } catch (error) {
      // The connection broke, or the node is down.
      const { code, name: kind } = ((error as Error).cause ?? error) as { code?: string; name: string };
      return code ?? kind;
    }
    if (response.status < 300) return undefined;
    if (response.status === 503 || response.status === 504) return String(response.status);
    throw new Error(`${name} was refused: ${response.status}`);
  }
}
