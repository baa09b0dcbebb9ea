/**
 * The callbacks of this node: takes states with a callback, as many as it can call, and calls their URIs.
 *
 * The node says in the log that it makes callbacks, and chooses its share of the pending states itself.
 */
import type { Counter } from "prom-client";
import type { Logger } from "pino";
import { holdOf } from "../../select/leases/pending.ts";
import { keys } from "../../select/keys.ts";
import type { Engine } from "../../select/machine.ts";
import type { Applied, StateDelivery } from "../../select/outcome.ts";
import type { Command } from "../../select/command.ts";
import type { Meta, Ref, State } from "../../select/types.ts";
import { isRising } from "../../select/version.ts";
import type { NodeConfig } from "../config.ts";
import { pause } from "../environment.ts";
import type { ReplicaContext } from "../replica-context.ts";
import type { Store } from "../storage.ts";
import { Claims } from "./claims.ts";
import { readRestore, type Restore } from "../../select/restore.ts";
import { Dispatcher } from "./dispatcher.ts";
import { Reports } from "./reports.ts";
import { Sign } from "./sign.ts";

export interface CallbacksOptions {
  readonly context: ReplicaContext & {
    readonly machine: Pick<Engine, "callers" | "pendingCallbacks" | "holds">;
    readonly store: Pick<Store, "get">;
  };
  readonly config: NodeConfig;
  /** Number of this start of the node. */
  readonly epoch: number;
  readonly newRef: () => Ref;
  readonly hooks: {
    /** Renders a delivery as the JSON of the API. @throws SlctError if the receiver may not get it */
    readonly render: (delivery: StateDelivery, restore: Restore | undefined) => Buffer;
    /** Turns the response to a callback into a command. @throws SlctError if it is not a valid state */
    readonly parseReturned: (sent: State, body: Buffer) => Command | Promise<Command>;
    readonly logger: Pick<Logger, "info" | "warn">;
  };
  readonly ended: Counter<"end">;
}

/** An applied entry, with the request that it comes from. */
interface Entry {
  readonly index: number;
  readonly origin: Ref;
  readonly command: Command;
  readonly applied: Applied;
}

function deliveriesOf({ outcome }: Applied): readonly StateDelivery[] {
  return outcome.ok && outcome.answer.kind === "handOuts" ? outcome.answer.handOuts : [];
}

/** When the node stops, claims that are under way have this long to be applied. */
const claimsMs = 600;
/** Records that are read at once when the node starts. */
const loadMax = 500;

export class Callbacks {
  readonly #options: CallbacksOptions;
  readonly #sign: Sign;
  readonly #claims: Claims;
  readonly #dispatcher: Dispatcher;
  readonly #reports: Reports;
  /** Whether the node has begun to choose states, which it does once the cluster serves. */
  #chooses = false;
  #isRunning = false;
  #isStopping = false;

  constructor(options: CallbacksOptions) {
    const { context, config, newRef, hooks, ended } = options;
    const { time, random } = context.environment;
    const leaseMs = () =>
      (context.store.get(keys.meta) as Meta | undefined)?.settings.callbackLeaseMs ?? config.settings.callbackLeaseMs;
    const submit = (command: Command) => context.submit(command);
    this.#options = options;
    this.#sign = new Sign({ leaseMs, time, newRef, submit });
    this.#reports = new Reports({ logger: hooks.logger, time });
    this.#dispatcher = new Dispatcher({
      config: config.callback,
      nodeId: config.id,
      random,
      render: (delivery) => hooks.render(delivery, readRestore(context.store)),
      parse: hooks.parseReturned,
      now: () => context.stampMs(),
      propose: submit,
      onRoom: () => this.#pump(),
      onEnd: (end) => ended.inc({ end }),
      reserve: (state) => this.#claims.reserve(state),
      release: (id) => this.#claims.onClaimed([id], []),
      onHost: (name, error) => this.#reports.onHost(name, error),
    });
    this.#claims = new Claims({
      self: config.id,
      receivers: this.#dispatcher.receivers,
      leaseMs,
      submit,
      call: (delivery, slot) => this.#dispatcher.call(delivery, slot),
      now: () => context.stampMs(),
      time,
    });
  }

  /** Hosts that cannot be reached. */
  get hostsDown(): number {
    return this.#dispatcher.receivers.hostsDown;
  }

  start(): void {
    if (this.#options.config.callback.slots === 0) return;
    this.#isRunning = true;
    this.#begin();
    void this.#load();
  }

  /** An entry was applied. */
  onApplied({ index, origin, command, applied }: Entry): void {
    if (!this.#isRunning) return;
    const { config, epoch, context } = this.#options;
    const isOwn = origin.node === config.id && origin.epoch === epoch;
    for (const effect of applied.effects) {
      if (effect.kind !== "state") continue;
      this.#onState(effect.id, effect.state);
      if (isOwn && effect.type === "state.paused" && effect.state) this.#reports.onPaused(effect.state);
    }
    if (command.kind === "configure" || command.kind === "convert") this.#begin();
    if (command.kind === "beginHold" || command.kind === "endHold") void this.#load();
    if (!this.#chooses) return;
    // The command has ended everything that this node had parked.
    if (command.kind === "forget" && command.node === config.id && command.epoch > epoch) this.#sign.onForgotten(index);
    if (command.kind === "demand" || command.kind === "withdraw" || command.kind === "forget")
      this.#claims.onCallers(context.machine.callers);
    if (isOwn && command.kind === "claim") this.#claims.onClaimed(command.ids, deliveriesOf(applied));
    if (isOwn && command.kind === "put" && command.again) this.#claims.onClaimed([command.id], deliveriesOf(applied));
    this.#pump();
  }

  /** Takes no more states. Running calls continue, and states whose claim is under way are still taken. */
  stop(): void {
    this.#isStopping = true;
    this.#sign.stop();
    this.#claims.stop();
  }

  /** Resolves when all calls have ended, after 2 s at the latest. */
  async close(): Promise<void> {
    await Promise.race([this.#claims.settled(), pause(this.#options.context.environment.time, claimsMs)]);
    this.#reports.close();
    await this.#dispatcher.close();
  }

  /** A held state does not wait for a call. */
  #onState(id: string, state: State | undefined): void {
    this.#claims.onState(id, holdOf(this.#options.context.machine.holds, id) ? undefined : state);
  }

  #pump(): void {
    if (this.#chooses && !this.#isStopping) this.#claims.pump();
  }

  #begin(): void {
    const { store, machine } = this.#options.context;
    if (this.#chooses || store.get(keys.meta) === undefined || isRising(store)) return;
    this.#chooses = true;
    this.#sign.start();
    this.#claims.onCallers(machine.callers);
  }

  /** Loads the states that were pending before this node started, or before the holds changed. */
  async #load(): Promise<void> {
    const { machine, store, environment } = this.#options.context;
    const ids = machine.pendingCallbacks;
    for (let at = 0; at < ids.length && !this.#isStopping; at += loadMax) {
      for (const id of ids.slice(at, at + loadMax)) this.#onState(id, store.get(keys.state(id)) as State | undefined);
      this.#pump();
      await pause(environment.time, 0);
    }
  }
}
