/**
 * Runs the real work of a simulated process, which is all calls of a store on a real disk.
 *
 * Simulated time stands still during the work, and the result arrives at a simulated time that was drawn before. So a run
 * does not depend on the speed of the disk.
 */
import type { Loop } from "../loop.ts";

export interface WorkHost {
  readonly loop: Pick<Loop, "after" | "soon" | "hold">;
  /** Runs the continuation of the work in the node, if its process still lives. */
  readonly complete: (run: () => void) => void;
}

/** @param afterMs how long the work takes in simulated time */
export type Work = <T>(run: () => Promise<T>, afterMs?: number) => Promise<T>;

export function workOf({ loop, complete }: WorkHost): Work {
  return (run, afterMs) =>
    new Promise((resolve, reject) => {
      let settle = (): void => undefined;
      loop.hold(
        run().then(
          (value) => (settle = () => resolve(value)),
          (error: Error) => (settle = () => reject(error)),
        ),
      );
      const arrive = (): void => complete(() => settle());
      if (afterMs === undefined) loop.soon(arrive);
      else loop.after(afterMs, arrive);
    });
}
