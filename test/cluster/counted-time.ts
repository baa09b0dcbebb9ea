/** Lets a test see whether a part of a node leaves timers behind. */
import { systemTime, type Time } from "../../cluster/environment.ts";

/**
 * The time of the system, with a count of the timeouts that were set through it and are still to fire.
 *
 * `vi.getTimerCount()` would also count those that code of an earlier test file sets in the same process.
 */
export function countedTime(): Time & { pending(): number } {
  const timeouts = new Set<object>();
  return {
    ...systemTime,
    after(ms, run) {
      const timeout = {};
      timeouts.add(timeout);
      const cancel = systemTime.after(ms, () => {
        timeouts.delete(timeout);
        run();
      });
      return () => {
        timeouts.delete(timeout);
        cancel();
      };
    },
    pending: () => timeouts.size,
  };
}
