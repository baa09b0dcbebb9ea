/**
 * Nodes in this process with a store for large values, which may be the folder of their backup.
 */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { expect } from "vitest";
import { objectName } from "../../../cluster/values/names.ts";
import { openValueStore } from "../../../cluster/values/value-store.ts";
import { openObjectStore } from "../../../cluster/object-store/open.ts";
import type { ObjectStore } from "../../../cluster/object-store/store.ts";
import { parseKey, type Key } from "../../../protocol/large-values.ts";
import { Site, type Start } from "../backup/site.ts";

export const minuteMs = 60_000;
export const keepMs = 10 * minuteMs;

export class ValuesSite extends Site {
  /** Set it before the nodes start. */
  values: ObjectStore = openObjectStore(`file:${this.dir}`, {});

  static async begin(backup: Start["backup"] = false, ids = ["n1"], dir?: string): Promise<ValuesSite> {
    const site = new ValuesSite(ids, dir);
    await Promise.all(ids.map((id) => site.start(id, { backup })));
    if (backup) await site.untilFounded();
    await (backup ? site.save() : site.write());
    return site;
  }

  override start(id: string, start: Start = { backup: false }): Promise<void> {
    // Unlike `write`, these tests do not repeat a request that a slow disk has delayed.
    const config = { requestTimeoutMs: 60_000, ...start.config };
    return super.start(id, { ...start, config, values: { store: this.values, keepMs } });
  }

  get node() {
    return this.cluster.node(this.cluster.leader());
  }

  get note(): string {
    return join(this.dir, "c/values", `sweep-${this.node.mark.slice(0, 8)}`);
  }

  upload(clusterId = "c", content = Buffer.from("123")): Promise<string> {
    const { node } = this;
    const owner = () => ({ clusterId, mark: node.mark });
    const store = openValueStore({ stores: [this.values], owner, nowMs: () => node.nowMs() });
    const sha256 = createHash("sha256").update(content).digest("hex");
    const upload = { bytes: content.length, sha256, chunks: Readable.from([content]) };
    return store.put("", upload, new AbortController().signal);
  }

  /** Names a value in the data of a state, or in an entry of its journal that is long enough to be compressed. */
  name(id: string, key: string, place: "data" | "journal" = "data"): Promise<void> {
    return this.put(id, { value: { $slct: key, bytes: 3 }, more: "x".repeat(3000) }, place);
  }

  async put(id: string, json: unknown, place: "data" | "journal" = "data"): Promise<void> {
    const text = Buffer.from(JSON.stringify(json));
    const content = place === "data" ? { data: text } : { journal: { add: [text] } };
    const { outcome } = await this.node.submit({ kind: "put", id, digest: id, selects: [], ...content });
    expect(outcome.ok).toBe(true);
  }

  async forget(id: string): Promise<void> {
    expect((await this.node.submit({ kind: "delete", id, force: true })).outcome.ok).toBe(true);
  }

  async sweepAfter(minutes: number, isDryRun = false) {
    await this.cluster.until(() => this.node.ready());
    this.aheadMs += minutes * minuteMs;
    return this.node.values.sweep(isDryRun);
  }

  has(...keys: readonly string[]): boolean[] {
    return keys.map((key) => existsSync(join(this.dir, objectName(parseKey(key) as Key))));
  }
}
