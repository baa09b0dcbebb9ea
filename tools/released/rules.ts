/**
 * The rules that leave out tests although they import only public names. None of them excuses a changed value.
 */
import { releases } from "./releases.js";
import { testsOf, type Tests } from "./verdict.js";

export interface FileRule {
  readonly reason: string;
  readonly covers: (file: { readonly path: string; readonly tier: string }) => boolean;
}

const named = (pattern: RegExp) => (file: { readonly path: string }) => pattern.test(file.path);

export const leftOutFiles: readonly FileRule[] = [
  { reason: "injects faults or load", covers: ({ tier }) => tier === "faults" || tier === "faults:isolated" },
  // Of the other tiers, these repeat a story with a fault at each point or for a long time, or they kill or load nodes.
  { reason: "injects faults or load", covers: named(/-crash\.|\/flow\/crash|_crashes|survival|seeded/) },
  {
    reason: "injects faults or load",
    covers: named(
      /endless|long-chat|\/chat\/history|large-body|features\/large-values|bad-input|lost-hand-outs|\/bench\/|\/worker\/memory/,
    ),
  },
  { reason: "injects faults or load", covers: named(/\/e2e\/(disasters\/|(cluster|members|snapshot|sdk\/kill)\.)/) },
  { reason: "needs other people's software", covers: ({ tier }) => tier.startsWith("integrations") },
  // Without such a worker, the test of 0.1.0 sends SIGKILL to the process ID 0, which ends its own process group.
  { reason: "needs the ingress workers, which 0.3.0 has removed", covers: named(/^test\/e2e\/ingress\./) },
  // Today's own tests do so with the frozen builds of all releases.
  { reason: "mixes releases", covers: named(/\/e2e\/.*upgrade|\/cli\/day\.|\/sdk\/(programs|takeover)\//) },
  {
    reason: "packs or inspects the repository",
    covers: named(/^test\/deploy\/|\/embedded\/package\.|_wheel\.py$|reference\.|\/compatibility\//),
  },
];

/**
 * An address at which the test has set up nothing. The test is cut, because a node or client that has a fault
 * would call it, and the result would depend on the machine. prune.py has the same pattern.
 */
export const foreignAddress = /169\.254\.[\d.]+|127\.0\.0\.1:\d\b|(?<=\/\/)\w+\.invalid\b/;

/**
 * Whether an import is cut like an internal name. `explore` repeats a story with a fault at each of its points, which
 * takes most of the time of a file. Its own tests stay.
 */
export function injectsFaults(path: string, name: string): boolean {
  return name === "explore" && !path.startsWith("test/sdk/testing/");
}

/** Tests that fail by an assertion about something which is no public interface. */
export interface TestRule {
  readonly asserts: string;
  readonly tests: readonly Tests[];
}

export const notPublic: readonly TestRule[] = [
  {
    asserts: "the wording of a message",
    tests: [
      ...testsOf("0.1.0", {
        "test/sdk/worker/payload.test.ts": [
          "a process that grows > however it is written",
          "a process that the service does not take",
        ],
      }),
      ...testsOf("0.2.0", {
        "test/e2e/cli/why.test.ts": ["a circle of two objects"],
        "test/sdk/process/dates.test.ts": [
          "W14 elsewhere it becomes text, which a worker says once: the result of step read has a URL",
          "W14 elsewhere it becomes text, which a worker says once: what is sent has a Date",
        ],
      }),
      ...testsOf(["0.2.0", "0.3.0"], {
        "test/e2e/cli/why.test.ts": ["pending, running, paused and failed", "a circle of plain states and their"],
        "test/sdk/client/not-ready.test.ts": ["W17 not_ready: ", "a process that no worker takes", "without a wait"],
        "test/sdk/process/bugs.test.ts": ["a bug in a loop is still one"],
        "test/sdk/process/lost-changes.test.ts": ["a test cluster reads methods and handlers"],
        "test/sdk/testing/explore.test.ts": [
          "found: 'a cancellation interrupts its refund",
          "found: 'does not await a s",
        ],
        "test/sdk/worker/payload.test.ts": [
          "what a process puts back > is warned of once",
          "what a process puts back > however it is written",
          "a process that the service does not take",
        ],
      }),
      ...testsOf("0.3.0", {
        "test/e2e/sdk/tutorial.test.ts": ["the commands of the tutorial"],
        "test/sdk/features/options.test.ts": ["a definition with { concurency", "machines, their", "a client and its"],
        "test/sdk/process/dates.test.ts": ["W14 elsewhere it becomes text"],
        "test/sdk/schedules-rules.test.ts": ["without a worker, a call says"],
        "test/sdk/worker/guard.test.ts": ["crypto.random", "Date() is stopped", "process.hrtime"],
        "test/sdk/worker/refusals.test.ts": [
          "a state whose Data names another process than its ID is not run > by a worker that has both",
        ],
      }),
    ],
  },
  {
    asserts: "the order of the commands that `slct dev` suggests",
    tests: testsOf(["0.2.0", "0.3.0"], { "test/e2e/cli/dev.test.ts": ["the three lines of `slct dev`"] }),
  },
  {
    asserts: "that a place in the code names the built file, although it has a source map",
    tests: testsOf(["0.2.0", "0.3.0"], { "test/e2e/sdk/places.test.ts": ["the line of the built file"] }),
  },
  {
    asserts: "that a schema from euros to cents gets no warning",
    tests: testsOf(["0.3.0", "0.4.0"], {
      "test/sdk/process/schemas.test.ts": ["every handler gets the output of an asynchronous"],
    }),
  },
  {
    asserts: "a word of a message that the manual does not use",
    tests: testsOf("0.4.0", {
      "test/e2e/cli/jobs.test.ts": ["why is it stuck? A retrying step is named"],
      "test/e2e/cli/why.test.ts": ["a circle of plain states and their"],
      "test/sdk/worker/payload.test.ts": [
        "what a process puts back > is warned of once",
        "what a process puts back > however it is written",
      ],
    }),
  },
  {
    asserts: "the data, states or channels that the SDK stores for itself",
    tests: [
      ...testsOf(releases, { "test/sdk/process/ending.test.ts": ["loops > keep what the body returns"] }),
      ...testsOf(["0.1.0", "0.2.0", "0.3.0"], {
        "test/sdk/process/leaving.test.ts": [
          "channels of processes that are forgotten > are deleted with the last",
          "channels of processes that are forgotten > so that another process",
        ],
      }),
      ...testsOf(["0.1.0", "0.2.0"], { "test/sdk/worker/worker.test.ts": ["a loop of many iterations keeps"] }),
      ...testsOf("0.2.0", {
        "test/sdk/features/combinations.test.ts": ["a run that waits with a priority has a", "all features in a"],
      }),
      ...testsOf("0.3.0", {
        "test/runs/timeline.test.ts": ["a run in format 4 has no version"],
        "test/sdk/features/combinations.test.ts": ["a run that waits for a limit has a format", "all features in a"],
      }),
      ...testsOf(["0.3.0", "0.4.0"], {
        "test/sdk/schedules-upgrade.test.ts": ["a schedule in version 2 stores this between two messages"],
      }),
      ...testsOf("0.4.0", { "test/sdk/limits/releases.test.ts": ["three releases share "] }),
    ],
  },
  {
    asserts: "the requests of the SDK, or when it polls",
    tests: [
      ...testsOf("0.1.0", { "test/sdk/worker/payload.test.ts": ["a process that grows > is warned of once"] }),
      ...testsOf(["0.1.0", "0.2.0"], { "test/sdk/worker/worker.test.ts": ["a process of quick steps asks for"] }),
      ...testsOf("0.2.0", {
        "test/sdk/process/journal.test.ts": ["on a service without journals all of it stays in Data"],
        "test/sdk/worker/outages.test.ts": ["heartbeats > W38 in great numbers"],
      }),
      ...testsOf(["0.2.0", "0.3.0"], {
        "test/sdk/features/limits.test.ts": ["a delete of a run and of one that waits"],
      }),
      ...testsOf("0.3.0", { "test/sdk/limits/starts.test.ts": ["a run that first "] }),
    ],
  },
  {
    asserts: "a complete list of routes or members",
    tests: [
      ...testsOf(releases, { "test/sdk/client/routes.test.ts": ["every route of the running service"] }),
      ...testsOf(["0.2.0", "0.3.0"], {
        "test/sdk/worker/log.test.ts": ["a line for each failure > names the process"],
      }),
      ...testsOf("0.1.0", {
        "test/e2e/readme.test.ts": ["the commands of the README"],
        "test/e2e/tutorial.test.ts": ["the commands of the tutorial"],
      }),
      ...testsOf("0.2.0", { "test/e2e/sdk/tutorial.test.ts": ["the commands of the tutorial"] }),
      ...testsOf("0.3.0", { "test/e2e/readme.test.ts": ["the program of the README > is the worker for the README"] }),
    ],
  },
  {
    asserts: "the number of the cluster version",
    tests: testsOf(["0.2.0", "0.3.0", "0.4.0"], {
      "test/e2e/readme.test.ts": ["the commands of docs/api/reference.md"],
    }),
  },
  {
    asserts: "the paths of the files in the package",
    tests: [
      ...testsOf(["0.2.0", "0.3.0", "0.4.0"], { "test/sdk/types.test.ts": ["W49 no declaration has"] }),
      ...testsOf(["0.3.0", "0.4.0"], { "test/sdk/commonjs.test.ts": ["slct/ai loads with require"] }),
    ],
  },
  {
    asserts: "that a client works with older nodes, although nodes are upgraded first",
    tests: testsOf("0.3.0", {
      "test/sdk/client/headers.test.ts": ["health with `ready` goes on"],
      "test/sdk/features/exact-streams.test.ts": [
        "so it does for a task, at nodes of 0.2.0",
        "a worker of 0.2.0 goes on",
      ],
    }),
  },
];
