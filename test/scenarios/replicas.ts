/**
 * A {@link Timeline} in which each node applies the committed entries to its own select engine, as in cluster/driver.ts.
 */
import type { NodeId } from "../../raft/types.ts";
import { decodeEntry, encodeEntry, stampEntry } from "../../cluster/codec.ts";
import type { Command } from "../../select/command.ts";
import { waitersIn } from "../../select/channels/chan.ts";
import { keys } from "../../select/keys.ts";
import { Machine } from "../../select/machine.ts";
import type { Outcome } from "../../select/outcome.ts";
import type { PendingRecord } from "../../select/leases/pending.ts";
import type { Chan, Demand, State } from "../../select/types.ts";
import { settings } from "../select/engine-fixture.ts";
import { Timeline } from "./timeline.ts";
import { MapView } from "../../select/view.ts";

const entryVersion = 1;
const sides = ["send", "recv"] as const;

/** A request of a client. It has no outcome until it is answered. */
export interface Ask {
  outcome?: Outcome;
  index?: number;
}

class Replica {
  readonly view = new MapView();
  machine = new Machine(this.view);
  nowMs = 0;
  index = 0;
  outcome: Outcome | undefined;
}

export class Replicas {
  readonly timeline: Timeline;
  /** The wall clock of all nodes. */
  nowMs = 1_000_000;
  /** The result of each entry by index. It must be the same on every replica. */
  readonly #applied = new Map<number, string>();
  readonly #replicas: ReadonlyMap<NodeId, Replica>;
  #seq = 0;

  /** Three nodes, led by n1. */
  constructor() {
    this.timeline = new Timeline(3);
    this.#replicas = new Map(this.timeline.ids.map((id) => [id, new Replica()]));
    this.timeline.onApplied = (id, { index, data }) => this.#apply(id, index, data);
    this.timeline.elect("n1");
    this.ask({ kind: "configure", seed: new Uint8Array(16), settings });
  }

  /** Proposes a command at the leader `by` and delivers all messages, so that the command is answered if possible. */
  ask(command: Command, by: NodeId = this.timeline.leaders[0] ?? "n1"): Ask {
    const ask = this.begin(command, by);
    this.timeline.settle();
    return ask;
  }

  /** Proposes a command without delivering any message, so that several commands can be in one batch. */
  begin(command: Command, by: NodeId = this.timeline.leaders[0] ?? "n1"): Ask {
    const ask: Ask = {};
    this.#seq += 1;
    const entry = encodeEntry({ node: by, epoch: 1, seq: this.#seq }, command);
    stampEntry(entry, this.nowMs);
    const replica = this.#of(by);
    const taken = this.timeline.submit(by, entry, () => {
      Object.assign(ask, { index: replica.index, outcome: replica.outcome });
    });
    if (!taken) throw new Error(`${by} does not lead`);
    return ask;
  }

  /** Restarts a node. It keeps its records. */
  restart(id: NodeId): void {
    const replica = this.#of(id);
    replica.machine = new Machine(replica.view);
    replica.machine.load(
      replica.view.entries("p\0").map(([key, state]) => [Number(key.slice(2)), state as PendingRecord] as const),
      replica.view.entries("q\0").map(([, demand]) => demand as Demand),
      replica.view.entries("l\0").map(([key]) => key),
    );
    this.timeline.start(id);
  }

  state(id: string, on: NodeId = "n1"): State | undefined {
    return this.#of(on).view.get(keys.state(id)) as State | undefined;
  }

  /** IDs of the states that wait on a channel, one for each waiting case. */
  waiting(on: NodeId = "n1"): string[] {
    const { view } = this.#of(on);
    const chans = view.entries("c\0").map(([, chan]) => chan as Chan);
    const waiters = chans.flatMap((chan) =>
      sides.flatMap((side) => [...waitersIn(chan, side, (key) => view.get(key))]),
    );
    return waiters.map(({ state }) => state);
  }

  /** The records, without the one that holds counters and log time. */
  records(on: NodeId = "n1"): [key: string, value: unknown][] {
    return this.#of(on)
      .view.entries()
      .filter(([key]) => key !== keys.meta);
  }

  #of(id: NodeId): Replica {
    return this.#replicas.get(id) as Replica;
  }

  #apply(id: NodeId, index: number, data: Uint8Array): void {
    // The timeline itself proposes digits, which are not commands.
    if (data.length === 0 || data[0] !== entryVersion) return;
    const replica = this.#of(id);
    const { nowMs, command } = decodeEntry(data);
    replica.nowMs = Math.max(replica.nowMs, nowMs);
    const applied = replica.machine.apply({ index, nowMs: replica.nowMs, command });
    Object.assign(replica, { index, outcome: applied.outcome });
    const text = JSON.stringify(applied);
    if ((this.#applied.get(index) ?? text) !== text) throw new Error(`${id} differs at ${index}`);
    this.#applied.set(index, text);
  }
}
