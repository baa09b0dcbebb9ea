/** How a program of the table says that a release gives it another value than the release before. */
import type { Version } from "../releases.js";
import type { Stage } from "./stage.js";

export interface Program {
  /** The first release that has all that the program uses. Default: 0.1.0. */
  readonly since?: Version;
  /** Its result is compared. It must not throw. */
  readonly run: (stage: Stage) => Promise<unknown>;
  readonly changes?: { readonly [V in Version]?: Values & (Correction | Mistake | BreakOf<V>) };
}

export type Programs = Readonly<Record<string, Program>>;

/** These may contain matchers, such as `expect.any`. */
interface Values {
  readonly from: unknown;
  readonly to: unknown;
}

interface Correction {
  /** Why the old value was wrong, so that no working program can have relied on it. */
  readonly wasWrong: string;
}

interface Mistake {
  /** The release has broken the program, and the next one gives the old value again. */
  readonly isUndone: true;
}

type BreakOf<V> = V extends keyof typeof breaks ? { readonly breaks: keyof (typeof breaks)[V] } : never;

/**
 * Values that working programs could rely on, and that a release has changed. Both releases are in use, so today keeps the
 * newer value. Each has words of its row in docs/upgrades/. The list is closed: today must not break a program.
 */
export const breaks = {
  "0.2.0": {
    undefinedValues: "`undefined` stays `undefined`",
    errorMembers: "Errors keep their `cause`",
    bugsPause: "An error that is no `Failure` pauses the run",
    inputDates: "A `Date` in an input arrives as a `Date`",
    failedStatus: "A run that fails has the status `failed`",
    messageIds: "The `id` of a message to a keyed object counts for one key and handler",
  },
  "0.3.0": {
    dates: "A `Date` from a step, call, loop, signal, promise or stream arrives as a `Date`",
    retryByCause: "A retry finds the failed step by the error or its `cause`",
    resultSchema: "The `result` schema of an activity checks what its function returns",
    filters: "`client.retry({})` throws `bad_request`",
    largeInput: "An input above 4 KiB is stored once, in the journal",
    keptInput: "A finished run keeps its input and journal",
    newestLimit: "The value of the newest worker counts for a limit",
    limitRules: "The rule of a limit is a state that stays `waiting`",
    labels: "A worker adds the label `slct`",
    pausedReason: "It begins the reason of a pause with",
    streamMembers: "The values of `subscribe` have more members",
  },
} as const;
