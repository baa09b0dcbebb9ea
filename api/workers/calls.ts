/**
 * Remote calls between the node and its workers, the processes that serve HTTP for it.
 */
import type { Committed, Node, Waitable } from "../../cluster/node.js";
import type { Command } from "../../select/command.js";

/** An answer with the log index that the node had applied by then. */
export interface WithIndex<T> {
  readonly appliedIndex: number;
  readonly value: T;
}

type Options<K extends "watch" | "events"> = Omit<Parameters<Node[K]>[K extends "watch" ? 2 : 0], "signal">;
type Value<K extends keyof Node> = Node[K] extends (...args: never[]) => infer R ? Awaited<R> : never;

/** A backup that a worker reads piece by piece. */
export interface OpenBackup {
  readonly number: number;
  readonly clusterId: string;
  readonly index: number;
  readonly records: number;
  readonly hash: string;
}

/** Calls to the node: the methods of {@link Node}. The connection carries the abort signal. */
export type NodeCalls = {
  submit: (command: Command, mayShare: boolean) => WithIndex<Committed>;
  /** The node replaces the ref in the command. */
  submitAndWait: (command: Waitable, waitMs: number) => WithIndex<Committed>;
  sharesId: (...args: Parameters<Node["sharesId"]>) => WithIndex<boolean>;
  fresh: (...args: Parameters<Node["fresh"]>) => WithIndex<void>;
  state: (...args: Parameters<Node["state"]>) => WithIndex<Value<"state">>;
  journal: (...args: Parameters<Node["journal"]>) => WithIndex<Value<"journal">>;
  chan: (...args: Parameters<Node["chan"]>) => WithIndex<Value<"chan">>;
  inspect: (...args: Parameters<Node["inspect"]>) => WithIndex<Value<"inspect">>;
  states: (...args: Parameters<Node["states"]>) => WithIndex<Value<"states">>;
  chans: (...args: Parameters<Node["chans"]>) => WithIndex<Value<"chans">>;
  watch: (id: string, until: Parameters<Node["watch"]>[1], options: Options<"watch">) => WithIndex<void>;
  events: (query: Options<"events">) => WithIndex<Value<"events">>;
  cluster: () => WithIndex<Value<"cluster">>;
  change: (...args: Parameters<Node["change"]>) => WithIndex<Value<"change">>;
  pulse: (...args: Parameters<Node["pulse"]>) => WithIndex<void>;
  hangUp: (worker: string) => WithIndex<void>;
  ready: () => WithIndex<boolean>;
  metrics: () => WithIndex<string>;
  backup: () => WithIndex<OpenBackup>;
  /** The next piece; undefined at the end. */
  piece: (backup: number) => WithIndex<Uint8Array | undefined>;
  endBackup: (backup: number) => WithIndex<void>;
};

/** Calls to a worker. */
export type WorkerCalls = {
  /** Starts to serve. Port 0: any free one. Answers with the port. */
  listen: (port: number) => number;
  /** The worker's metrics, as JSON of prom-client. */
  metrics: () => readonly object[];
  /** As `Drain.begin`. */
  beginDrain: () => boolean;
  /** Accepts no more requests. Answers when the open ones have ended, in bounded time. */
  drain: () => void;
};
