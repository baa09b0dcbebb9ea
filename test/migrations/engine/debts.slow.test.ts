/**
 * A run of 0.4.0 was cancelled, and its refund has failed. That release has armed its removal, like that of any other run.
 */
import { afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { Timers } from "../../../cluster/deadlines/timers.ts";
import { VersionedMachine } from "../../../cluster/machine.ts";
import { frozenVersion } from "../../../migrations/version.ts";
import { newestVersion } from "../../../protocol/frozen/versions.ts";
import type { Command, Entry } from "../../../select/command.ts";
import { keys } from "../../../select/keys.ts";
import { readState } from "../../../cluster/requests/queries.ts";
import type { Meta, State } from "../../../select/types.ts";
import { MapView } from "../../../select/view.ts";
import { needs } from "../../needs.ts";
import { entriesOf, storeOf } from "./logs.ts";

const owing = "booking/owing";
const retentionMs = 60_000;
const weekMs = 7 * 86_400_000;

class Upgraded {
  readonly #view = new MapView();
  readonly #machine = new VersionedMachine(this.#view);
  #index = 0;
  readonly #timers = new Timers({
    store: storeOf(this.#view),
    submit: (command) => Promise.resolve(this.apply(command)),
    clock: () => Date.now(),
    observeLateness: () => undefined,
    onError: (error) => expect.unreachable(String(error)),
  });

  constructor(entries: readonly Entry[]) {
    for (const entry of entries) this.#machine.apply(entry);
    this.#index = entries.at(-1)?.index ?? 0;
    vi.useFakeTimers({ now: this.#meta.nowMs });
    this.configure(frozenVersion);
  }

  get #meta(): Meta {
    return this.#view.get(keys.meta) as Meta;
  }

  get record(): State | undefined {
    return this.#view.get(keys.state(owing)) as State | undefined;
  }

  read(id: string): object | undefined {
    const found = readState(storeOf(this.#view), id);
    return found && { data: found.data, state: { ...found.state, retainKey: undefined } };
  }

  apply(command: Command) {
    const index = ++this.#index;
    const { outcome, effects } = this.#machine.apply({ index, nowMs: Date.now(), command });
    for (const effect of effects) if (effect.kind === "armed") this.#timers.onArmed(effect.key);
    return { index, outcome };
  }

  configure(version: number): void {
    const { seed, settings } = this.#meta;
    this.apply({ kind: "configure", seed, settings: { ...settings, retentionMs, version } });
  }

  /** What a leader of 0.5.0 proposes for the shorter retention time, and again when that is over. */
  proposeRemoval(): void {
    this.apply({ kind: "expire", keys: [this.record?.retainKey ?? ""] });
  }

  /** A leader of today's release serves all deadlines, for the new retention time and again after the old one. */
  async lead(): Promise<void> {
    for (const laterMs of [0, weekMs]) {
      vi.setSystemTime(Date.now() + laterMs);
      this.#timers.start();
      void this.#timers.hasten();
      await vi.advanceTimersByTimeAsync(2 * retentionMs);
      this.#timers.stop();
    }
  }
}

describe.runIf(needs("tar"))("a cancelled run of 0.4.0 that owes a compensation", () => {
  let entries: readonly Entry[];
  beforeAll(async () => void (entries = await entriesOf("0.4.0")));
  afterEach(() => void vi.useRealTimers());

  test("is deleted by the frozen engine, if a leader proposes its removal", () => {
    const cluster = new Upgraded(entries);
    expect(cluster.record).toMatchObject({ status: "done", labels: ["slct=owed"] });
    cluster.proposeRemoval();
    vi.advanceTimersByTime(retentionMs);
    cluster.proposeRemoval();
    expect(cluster.record).toBeUndefined();
  });

  test.for([
    [frozenVersion, "as it was"],
    [frozenVersion, "packed by 0.5.0"],
    [newestVersion, "as it was"],
    [newestVersion, "packed by 0.5.0"],
  ] as const)("stays whole in cluster version %i, %s", async ([version, form]) => {
    const cluster = new Upgraded(entries);
    const before = cluster.read(owing);
    if (form === "packed by 0.5.0") cluster.proposeRemoval();
    expect(cluster.record?.packed !== undefined).toBe(form === "packed by 0.5.0");
    cluster.configure(version);
    expect(cluster.read("order/ended-c")).toBeDefined();
    await cluster.lead();
    expect(cluster.read("order/ended-c")).toBeUndefined();
    expect(cluster.read(owing)).toEqual(before);

    cluster.configure(newestVersion);
    await cluster.lead();
    expect(cluster.read(owing)).toEqual(before);
    expect(cluster.record?.retainKey).toBeUndefined();
  });
});
