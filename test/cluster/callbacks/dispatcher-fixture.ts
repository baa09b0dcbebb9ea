/**
 * A callback dispatcher between real receivers and a log whose responses the test decides.
 */
import type { Command } from "../../../select/command.ts";
import type { StateDelivery, Outcome } from "../../../select/outcome.ts";
import type { State } from "../../../select/types.ts";
import { SlctError } from "../../../protocol/errors.ts";
import type { CallbackEnd } from "../../../cluster/callbacks/delivery.ts";
import { Dispatcher, type DispatcherOptions } from "../../../cluster/callbacks/dispatcher.ts";
import { receiverOf } from "../../../cluster/callbacks/receivers.ts";
import type { CallbackConfig } from "../../../cluster/config.ts";
import { onCleanUp } from "../cleanup.ts";

export const secret = Buffer.alloc(32, 7);
export const config: CallbackConfig = {
  slots: 4,
  timeoutMs: 20_000,
  responseBytesMax: 10_000,
  allow: ["127.0.0.0/8"],
  secrets: [`whsec_${secret.toString("base64")}`],
  backoffMs: { first: 100, max: 5000, factor: 3, jitter: 0.2 },
};

/** A dispatcher, and what it did. */
export interface DispatcherFixture {
  readonly dispatcher: Dispatcher;
  readonly proposed: Command[];
  readonly ends: CallbackEnd[];
  /** How often the dispatcher has said that there may be room for another call. */
  rooms(): number;
  /** Takes a place and makes the call, as a node does with a state that it has claimed. */
  call(claimed: StateDelivery): void;
  /** Resolves when `holds` is true. */
  until(holds: () => boolean): Promise<void>;
}

export const accepted: Outcome = { ok: true, answer: { kind: "done" } };

export function openDispatcher(
  change: Partial<CallbackConfig> = {},
  decide: (command: Command, proposals: number) => Outcome | SlctError = () => accepted,
  more: Partial<DispatcherOptions> = {},
): DispatcherFixture {
  const proposed: Command[] = [];
  const ends: CallbackEnd[] = [];
  let rooms = 0;
  const waiting = new Set<() => void>();
  const look = () => [...waiting].forEach((check) => check());
  const dispatcher = new Dispatcher({
    config: { ...config, ...change },
    nodeId: "n1",
    propose: (command) => {
      proposed.push(command);
      const outcome = decide(command, proposed.length);
      return outcome instanceof SlctError ? Promise.reject(outcome) : Promise.resolve({ index: 1, outcome });
    },
    render: ({ state }) => Buffer.from(JSON.stringify({ ID: state.id, Lock: state.lock?.token })),
    parse: ({ id, lock }, body) => {
      const text = body.toString();
      if (!text.startsWith("{")) throw new SlctError("bad_json", "no state\nin sight");
      return { kind: "put", id, lock: lock?.token ?? "", digest: text, selects: [] };
    },
    random: () => 0.5,
    now: Date.now,
    onRoom: () => {
      rooms++;
      look();
    },
    onEnd: (end) => {
      ends.push(end);
      look();
    },
    ...more,
  });
  onCleanUp(() => dispatcher.close());
  const until = (holds: () => boolean) =>
    new Promise<void>((resolve) => {
      const check = () => {
        if (!holds()) return;
        waiting.delete(check);
        resolve();
      };
      waiting.add(check);
      check();
    });
  const call = (claimed: StateDelivery) =>
    dispatcher.call(claimed, dispatcher.receivers.started(receiverOf(claimed.state)));
  return { dispatcher, proposed, ends, rooms: () => rooms, call, until };
}

/** The lock of a delivery that ends at `untilMs`. */
export function lockUntil(id: string, untilMs: number): NonNullable<State["lock"]> {
  return { token: `lock-${id}`, untilMs, leaseMs: 60_000, deadlineKey: "", delivered: [] };
}

export function deliver(id: string, uri: string, change: Partial<State> = {}): StateDelivery {
  const state: State = {
    id,
    status: "running",
    version: 3,
    selects: [],
    callback: { type: 1, uri },
    lock: lockUntil(id, Infinity),
    attempt: 1,
    createdAtMs: 0,
    updatedAtMs: 0,
    ...change,
  };
  return { state };
}

export const failed = (id: string, error: string, delayMs: number, pause = false): Command => ({
  kind: "callbackFailed",
  id,
  lock: `lock-${id}`,
  error,
  delayMs,
  pause,
});
export const put = (id: string, digest: string): Command => ({
  kind: "put",
  id,
  lock: `lock-${id}`,
  digest,
  selects: [],
});
