/**
 * An engine that counts what it reads and writes, with short names for commands and responses.
 */
import { compareDue, isDeadlineKey, keys } from "../../select/keys.ts";
import { Machine } from "../../select/machine.ts";
import type { Command, PutCommand } from "../../select/command.ts";
import type { EngineResponse, Effect, Refusal } from "../../select/outcome.ts";
import type { PendingRecord } from "../../select/leases/pending.ts";
import type { Demand, Ref, SelectSpec } from "../../select/types.ts";
import { MapView } from "../../select/view.ts";

export const settings = {
  attemptsMax: 2,
  retentionMs: 60_000,
  requestMemoryMs: 10_000,
  selectsMax: 3,
  callbackLeaseMs: 30_000,
};

/** Counts what an entry reads and writes. */
class CountingView extends MapView {
  reads = 0;
  writes = 0;
  override get(key: string): unknown {
    this.reads += 1;
    return super.get(key);
  }
  override put(key: string, value: unknown): void {
    this.writes += 1;
    super.put(key, value);
  }
  override del(key: string): void {
    this.writes += 1;
    super.del(key);
  }
}

export class TestEngine {
  readonly view = new CountingView();
  machine = new Machine(this.view);
  nowMs = 1_000_000;
  index = 0;

  constructor() {
    this.run({ kind: "configure", seed: new Uint8Array(16), settings });
  }

  run(command: Command) {
    this.index += 1;
    return this.machine.apply({ index: this.index, nowMs: this.nowMs, command });
  }

  respond(command: Command): EngineResponse {
    const { outcome } = this.run(command);
    if (!outcome.ok) throw new Error(`refused: ${outcome.code} ${outcome.message}`);
    return outcome.answer;
  }

  effects(command: Command): readonly Effect[] {
    return this.run(command).effects.filter((effect) => ["granted", "answered", "withdrawn"].includes(effect.kind));
  }

  refusal(command: Command): Refusal {
    const { outcome } = this.run(command);
    if (outcome.ok) throw new Error(`accepted: ${outcome.answer.kind}`);
    return outcome;
  }

  /** Takes one state and gives its token. */
  hand(prefix = ""): string {
    const response = this.respond({ ...poll(ref(900 + this.index), prefix), park: false });
    const token = response.kind === "handOuts" ? response.handOuts[0]?.state.lock?.token : undefined;
    if (token === undefined) throw new Error("nothing was delivered");
    return token;
  }

  restart(): void {
    this.machine = new Machine(this.view);
    const pending = this.view.entries("p\0").map(([key, id]) => [Number(key.slice(2)), id as PendingRecord] as const);
    this.machine.load(
      pending,
      this.view.entries("q\0").map(([, demand]) => demand as Demand),
      this.view.entries("l\0").map(([key]) => key),
    );
  }

  /** All armed deadlines, the earliest first. */
  deadlines(): [key: string, deadline: unknown][] {
    return this.view.entriesWhere(isDeadlineKey).sort(([a], [b]) => compareDue(a, b));
  }

  /** Kinds of the records that are there, `m` aside, each with its count. All deadlines count as `t`. */
  census(): Record<string, number> {
    const counts: Record<string, number> = {};
    for (const [key] of this.view) {
      const kind = isDeadlineKey(key) ? "t" : key.charAt(0);
      if (key !== keys.meta) counts[kind] = (counts[kind] ?? 0) + 1;
    }
    return counts;
  }
}

export const ref = (seq: number, epoch = 1): Ref => ({ node: "n", epoch, seq });
export const recv = (chan: string, id = "1"): SelectSpec => ({ id, choice: "random", cases: [{ op: "recv", chan }] });
export const now = (id = "1"): SelectSpec => ({ id, choice: "random", cases: [{ op: "default" }] });
export const put = (id: string, selects: SelectSpec[], more: Partial<PutCommand> = {}): PutCommand => ({
  kind: "put",
  id,
  digest: JSON.stringify(selects),
  selects,
  ...more,
});
export const poll = (by: Ref, prefix = "") =>
  ({ kind: "demand", for: "poll", prefix, max: 2, leaseMs: 5000, park: true, ref: by }) as const;
export const receive = (by: Ref, requestId?: string): Command => ({
  kind: "select",
  route: "recv",
  cases: [{ op: "recv", chan: "c" }],
  choice: "random",
  wait: { ref: by },
  ...(requestId !== undefined && { requestId }),
});
export const send = (chan = "c"): Command => ({
  kind: "select",
  route: "send",
  cases: [{ op: "send", chan }],
  choice: "random",
});
