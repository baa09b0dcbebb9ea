/**
 * Clocks and timers of a process. They use the node's own clocks, and timers wait while the process is paused.
 */
import type { Time } from "../../../cluster/environment.ts";
import type { NodeClock } from "./clock.ts";
import type { Event, Loop } from "../loop.ts";

export function timeOf(process: {
  readonly loop: Loop;
  readonly clock: NodeClock;
  /** Calls `run` in the process as soon as that is not paused, or never if it has ended. */
  readonly enter: (run: () => void) => void;
}): Time {
  const { loop, clock, enter } = process;
  const after = (ms: number, run: () => void): Event => {
    const event: Event = loop.after(clock.trueDelay(ms), () =>
      enter(() => {
        // An earlier timer that was due during the pause may have cancelled this one.
        if (!event.cancelled) run();
      }),
    );
    return event;
  };
  return {
    wallMs: () => clock.wallMs(loop.nowMs),
    nowMs: () => clock.monotonicMs(loop.nowMs),
    after: (ms, run) => {
      const event = after(ms, run);
      return () => {
        event.cancelled = true;
      };
    },
    every: (ms, run) => {
      let event: Event;
      const again = (): void => {
        event = after(ms, () => {
          again();
          run();
        });
      };
      again();
      return () => {
        event.cancelled = true;
      };
    },
    soon: (run) => void loop.soon(() => enter(run)),
  };
}
