/**
 * Tells a receive that it has lost a `Promise.race` or a `Promise.any`. A promise cannot see who awaits it, so these two
 * functions are replaced during a turn.
 */
import { Swap } from "./swap.js";

/** A case has this member if it wants to know that a race with it is over. */
export const afterRace = Symbol("after a race");

export interface Racing {
  readonly [afterRace]?: () => void;
}

export const raceSwaps = ["race", "any"].map(
  (name) =>
    new Swap(
      Promise,
      name,
      (real) =>
        function (this: unknown, racers: unknown): unknown {
          const result = real.call(this, racers) as Promise<unknown>;
          const all = Array.isArray(racers) || racers instanceof Set ? [...(racers as Iterable<Racing | null>)] : [];
          for (const end of all.flatMap((one) => one?.[afterRace] ?? [])) result.then(end, end);
          return result;
        },
    ),
);
