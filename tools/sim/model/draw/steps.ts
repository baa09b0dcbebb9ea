/**
 * One random step of a run: the next command, and how far the clock moves before it.
 */
import type { Command } from "../../../../select/command.ts";
import type { Settings } from "../../../../select/types.ts";
import {
  anonymousOf,
  bufferOf,
  createOf,
  demandOf,
  lockOf,
  mutationOf,
  patchOf,
  commitOf,
  stateOf,
  unlockedOf,
  withLife,
  type Context,
} from "./generator.ts";
import { holdersOf } from "../plain.ts";

const chans = ["x", "y", "z"] as const;

export const settings: Settings = {
  attemptsMax: 3,
  retentionMs: 60_000,
  requestMemoryMs: 120_000,
  selectsMax: 1024,
  callbackLeaseMs: 20_000,
};

/** Milliseconds since the previous entry; often 0. */
export function pauseOf({ random }: Pick<Context, "random">): number {
  return random.chance(0.6) ? 0 : random.pick([1, 1, 9, 500, 1_000, 5_000, 31_000, 90_000]);
}

/** Keys for an `expire` command: those that are due, and sometimes early, old or invented ones. */
function expireOf(context: Context): Command {
  const { random, deadlines, nowMs } = context;
  const due = deadlines.filter((key) => Number(key.slice(2, 18)) <= nowMs);
  if (random.chance(0.2)) return { kind: "expire", keys: [...deadlines, "t\0nonsense", ""] };
  const keys = random.chance(0.1) ? due.slice(0, 1) : due;
  return { kind: "expire", keys };
}

function verbOf(context: Context): Command {
  const { random } = context;
  const state = stateOf(context, (one) => one.lock !== undefined);
  const id = state?.id ?? "заказ";
  const head = { id, ...mutationOf(context, state) };
  const lock = lockOf(context, state);
  const details = random.chance(0.5) ? { details: new Uint8Array(Buffer.from(`${random.below(9)}`)) } : {};
  switch (random.below(8)) {
    case 0:
      return { kind: "lock", ...head, ...lock, forMs: random.pick([1_000, 20_000]), ...details };
    case 1: {
      const other = stateOf(context, (one) => one.lock === undefined);
      return {
        kind: "lock",
        id: other?.id ?? id,
        forMs: 5_000,
        ...details,
        ...(random.chance(0.5) && { paused: true as const }),
      };
    }
    case 2:
    case 3:
      return { kind: "unlock", ...head, ...lock, delayMs: random.pick([0, 0, 1_000, 10_000]) };
    case 4:
      return { kind: "pause", ...head, reason: random.pick(["request", "other"]) };
    case 5:
      return { kind: "resume", ...head };
    case 6:
      return { kind: "delete", ...head, ...lock, ...(random.chance(0.3) ? { force: true } : {}) };
    default: {
      const delayMs = random.pick([0, 1_000]);
      return { kind: "callbackFailed", id, lock: lock.lock ?? "", error: "500", delayMs, pause: random.chance(0.2) };
    }
  }
}

function chanVerbOf(context: Context): Command {
  const { random } = context;
  const head = { chan: random.pick(chans), ...mutationOf(context) };
  const dice = random.next();
  if (dice < 0.5) return { kind: "make", ...head, ...bufferOf(random) };
  if (dice < 0.7) return { kind: "close", ...head, ...(random.chance(0.5) ? { value: new Uint8Array([0x31]) } : {}) };
  return { kind: "drop", ...head };
}

function goneOf(context: Context): Command {
  const { random } = context;
  if (random.chance(0.2)) return { kind: "forget", node: random.pick(["n1", "n2"]), epoch: random.pick([1, 2, 3]) };
  const refs = holdersOf(context.world).filter(() => random.chance(0.4));
  const waited = random.chance(0.3) ? { waited: true } : {};
  return { kind: "withdraw", refs: [...refs, { node: "n1", epoch: 1, seq: 999_999 }], ...waited };
}

export function commandOf(context: Context): Command {
  const { random } = context;
  if (random.chance(0.2)) return unlockedOf(context);
  const dice = random.next();
  const full = [...context.world.states.values()].filter((state) => !state.anonymous).length >= 5;
  if (dice < 0.2 && full && random.chance(0.8)) {
    const state = stateOf(context, (one) => one.lock === undefined);
    return random.chance(0.6) ? { kind: "delete", id: state?.id ?? "заказ", force: true } : anonymousOf(context);
  }
  if (dice < 0.2) return withLife(context, createOf(context));
  const held = [...context.world.states.values()].some((state) => state.lock);
  if (dice < 0.42 && !held && random.chance(0.9)) return demandOf(context);
  if (dice < 0.36) return withLife(context, commitOf(context));
  if (dice < 0.42) return withLife(context, patchOf(context));
  if (dice < 0.56) return demandOf(context);
  if (dice < 0.7) return anonymousOf(context);
  if (dice < 0.8) return verbOf(context);
  if (dice < 0.85) return chanVerbOf(context);
  if (dice < 0.9) return goneOf(context);
  if (dice < 0.905) {
    const attemptsMax = random.pick([2, 3, 10]);
    const later = { callbackRetryMs: attemptsMax === 10 ? 86_400_000 : null };
    return {
      kind: "configure",
      seed: new Uint8Array(16).fill(9),
      settings: { ...settings, attemptsMax, ...(random.chance(0.3) ? later : {}) },
    };
  }
  return expireOf(context);
}
