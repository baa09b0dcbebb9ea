/**
 * The tests of 0.1.0 and 0.2.0 that expect a value which the next releases have changed.
 *
 * Programs rely on the newer value by now, so today's package keeps it. The list is closed: it cannot excuse a change
 * of today, and each of its tests fails against the package of 0.4.0 too.
 */
import { testsOf, type Tests } from "./verdict.js";

export interface EarlierChange {
  readonly by: "0.2.0" | "0.3.0";
  /** The words with which a page of docs/upgrades/ tells users of the change. */
  readonly words: string;
  readonly tests: readonly Tests[];
}

export const earlierChanges: readonly EarlierChange[] = [
  {
    by: "0.2.0",
    words: "An error that is no `Failure` pauses the run",
    tests: testsOf("0.1.0", {
      "test/sdk/rows/activities.test.ts": ["T12 an activity is cancelled when its process fails"],
    }),
  },
  {
    by: "0.2.0",
    words: "A flow also compensates a step that was cancelled or timed out",
    tests: testsOf("0.1.0", {
      "test/sdk/flow/flow.test.ts": ["F1 a saga > stops what runs beside", "F8 a flow that runs > is aborted"],
      "test/sdk/flow/options.test.ts": ["F11 options > a flow has a time limit"],
    }),
  },
  {
    by: "0.2.0",
    words: "If a queue has workers but none knows the activity, the call fails after about five minutes",
    tests: testsOf("0.1.0", {
      "test/sdk/flow/flow.test.ts": ["F1 a saga > says what could not be undone"],
      "test/sdk/worker/activity.test.ts": ["an activity > T23 that the worker of its queue does not know"],
    }),
  },
  {
    by: "0.2.0",
    words: "The status of a flow has `effects`, and the variables of a machine have `state`",
    tests: testsOf("0.1.0", {
      "test/sdk/flow/flow.test.ts": ["F1 a saga > is done step by step"],
      "test/sdk/process/machine.test.ts": ["a machine > keeps its state and its data"],
    }),
  },
  {
    by: "0.2.0",
    words: "`explore` also runs a step on two workers at once",
    tests: testsOf("0.1.0", { "test/sdk/testing/explore.test.ts": ["code that bears everything is let pass"] }),
  },
  {
    by: "0.3.0",
    words: "A `Date` from a step, call, loop, signal, promise or stream arrives as a `Date`",
    tests: [
      ...testsOf(["0.1.0", "0.2.0"], { "test/sdk/process/steps.test.ts": ["steps > give what JSON keeps"] }),
      ...testsOf("0.2.0", {
        "test/sdk/process/dates.test.ts": [
          "W14 elsewhere it becomes text, which a worker says once: the result of step read has a Date",
          "W14 elsewhere it becomes text, which a worker says once: the result of the process has a Date",
          "W14 elsewhere it becomes text, which a worker says once: the carry of a loop has a Date",
        ],
        "test/sdk/process/values.test.ts": ["kept: what is ordinary, dates as text"],
      }),
    ],
  },
  {
    by: "0.3.0",
    words: "A finished run keeps its input and journal",
    tests: [
      ...testsOf(["0.1.0", "0.2.0"], {
        "test/sdk/worker/replay.test.ts": ["a replay of other code > takes the version of the state"],
      }),
      ...testsOf("0.2.0", { "test/sdk/process/journal.test.ts": ["W18 each put-back sends only the new steps"] }),
    ],
  },
  {
    by: "0.3.0",
    words: "`client.retry({})` throws `bad_request`",
    tests: testsOf("0.2.0", { "test/sdk/features/retry.test.ts": ["many, with a codec, by two clients at once"] }),
  },
  {
    by: "0.3.0",
    words: "The rule of a limit is a state that stays `waiting`",
    tests: testsOf("0.2.0", {
      "test/sdk/features/limits.test.ts": [
        "concurrency; ",
        "concurrency by key; ",
        "rate; ",
        "rate by key; ",
        "both; ",
      ],
    }),
  },
  {
    by: "0.3.0",
    words: "It begins the reason of a pause with",
    tests: testsOf("0.2.0", {
      "test/sdk/process/refusals.test.ts": [
        "W30 W33 in a variable > a Map pauses",
        "W30 W33 in a variable > a BigInt pauses",
        "W30 W33 in a variable > a circle pauses",
        "W30 W33 in a variable > an integer beyond 2^53 pauses",
        "W30 W33 in a variable > what is nested too deeply pauses",
      ],
    }),
  },
  {
    by: "0.3.0",
    words: "The values of `subscribe` have more members",
    tests: testsOf("0.2.0", { "test/sdk/features/streams.test.ts": ["a reader gets a value while the step runs"] }),
  },
  {
    by: "0.3.0",
    words: "`/console` opens on the runs",
    tests: testsOf("0.2.0", { "test/e2e/cli/dev.test.ts": ["--demo opens the order that is stuck"] }),
  },
];
