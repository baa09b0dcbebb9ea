/**
 * The clock of clients and workers, for deadlines, pauses and heartbeats. Tests replace it with virtual time.
 */
import type { Codecs } from "../values/codecs/codec.ts";
import type * as web from "../values/web.ts";
import { offAbort, onAbort } from "./http/abort.ts";

/** Tells the time and calls back later. */
export interface Clock {
  /** The current time, in unix ms. */
  now(): number;
  /** Calls `run` once, after `ms`. The returned function cancels it. */
  after(ms: number, run: () => void): () => void;
  /** @internal Replaces `after` for the `timeout` and the `heartbeat` of an attempt. A test cluster must know these timers. */
  afterLimit?(attempt: object, ms: number, run: () => void): () => void;
  /**
   * Tells a virtual clock that an attempt may wait for a timer of its run while `isWaiting` returns true. Such a clock
   * otherwise waits for the attempt.
   * @returns a function that takes this back
   */
  mayHang?(attempt: object, isWaiting: () => boolean): () => void;
  /** @internal Virtual time stands still until `call` has ended. */
  hold?: <T>(call: () => T | Promise<T>) => Promise<T>;
}

/** A codec takes real time, and a test cluster must not mistake that for a wait. */
export function heldCodecs(codecs: Codecs, clock: Clock | undefined): Codecs {
  const hold = clock?.hold;
  if (hold === undefined) return codecs;
  return codecs.map((codec) => ({
    name: codec.name,
    encrypts: codec.encrypts,
    encode: (text) => hold(() => codec.encode(text)),
    decode: (bytes) => hold(() => codec.decode(bytes)),
  }));
}

/** This is the longest delay of `setTimeout`. With a longer one, the timer fires at once. */
const legMs = 0x7fffffff;

/** The clock of the machine. */
export const systemClock: Clock = {
  now: () => Date.now(),
  after: (ms, run) => {
    let timer: ReturnType<typeof setTimeout>;
    const set = (left: number) => {
      timer = left > legMs ? setTimeout(() => set(left - legMs), legMs) : setTimeout(run, Math.max(left, 0));
    };
    set(ms);
    return () => clearTimeout(timer);
  },
};

/** @throws the reason of `signal` when it aborts */
export function sleep(clock: Clock, ms: number, signal?: web.AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason as Error);
    const end = () => {
      cancel();
      offAbort(signal, abort);
    };
    const abort = () => {
      end();
      reject(signal?.reason as Error);
    };
    const cancel = clock.after(ms, () => {
      end();
      resolve();
    });
    onAbort(signal, abort);
  });
}
