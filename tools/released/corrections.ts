/**
 * The tests of releases that today's package fails, because their expected result was wrong.
 */
import { testsOf, type Tests } from "./verdict.js";

export interface Correction {
  /** What the release did wrong. Nothing else justifies another result. */
  readonly kind: "lost data" | "repeated an effect" | "hung" | "contradicted its manual";
  readonly why: string;
  readonly tests: readonly Tests[];
}

export const corrections: readonly Correction[] = [
  {
    kind: "hung",
    why: "A task with a limit waited for ever if its queue had only HTTP or Python workers. They now get it.",
    tests: testsOf("0.3.0", {
      "test/api/tasks.test.ts": [
        "a task is left alone, with a warning, if the caller knows",
        "a task is left alone, with a warning, if a worker knows",
      ],
      "python/tests/test_worker.py": ["test_a_task_with_a_limit_is_left_with_a_warning"],
    }),
  },
  {
    kind: "lost data",
    why: "A step or activity that returned bytes had done its work, but its result was thrown away. It is now stored.",
    tests: [
      ...testsOf(["0.2.0", "0.3.0"], { "test/sdk/process/values.test.ts": ["refused > W14 W33 bytes"] }),
      ...testsOf("0.3.0", { "python/tests/test_worker.py": ["test_what_no_retry_can_mend_fails_at_once"] }),
    ],
  },
  {
    kind: "repeated an effect",
    why: "While a proxy refused the result of a step with 413, the step ran again and again. The run is now paused.",
    tests: testsOf("0.3.0", { "test/sdk/worker/refusals.test.ts": ["after put-backs got a page with 413"] }),
  },
  {
    kind: "lost data",
    why: "A process() dropped an acknowledged value of a channel if its schema refused it. It pauses again, as in 0.3.0.",
    tests: testsOf("0.4.0", { "test/sdk/process/bugs.test.ts": ["a value that does not fit the schema of a channel"] }),
  },
  {
    kind: "contradicted its manual",
    why: "Programs of 0.3.0 were promised to work, but their retry after a correction of the code was refused. It runs again.",
    tests: testsOf("0.4.0", {
      "test/sdk/features/once.test.ts": ["a retry > is refused if it would repeat nothing"],
      "test/sdk/features/owed.test.ts": ["a retry that would repeat nothing is refused"],
    }),
  },
  {
    kind: "repeated an effect",
    why: "A retry finished a refund, and the same command then charged again. The second one now needs `from` or `force`.",
    tests: testsOf("0.4.0", {
      "test/sdk/features/owed.test.ts": [
        "a compensation that has failed in a",
        "a compensation that has failed in one of",
        "a compensation that has failed in the second",
        "the retry of a parent > finishes the compensation",
      ],
    }),
  },
  {
    kind: "repeated an effect",
    why: "A retry started a cancelled child again, which executed its finished steps again. The child now continues.",
    tests: testsOf("0.4.0", {
      "test/runs/named-children.test.ts": [
        "after terminate of the child 1, with the options {}",
        "after cancel of the child",
        "a child without an id stays",
      ],
      "test/runs/repeated-children.test.ts": [
        "a child in a ",
        "a child with an ID gets",
        "a child without a timeline gets",
        "a run further down gets",
      ],
    }),
  },
  {
    kind: "repeated an effect",
    why: "A repair executed an aborted step with one attempt again, or made a compensation run twice. It now needs `force`.",
    tests: testsOf("0.4.0", {
      "test/runs/repairs.test.ts": ["settle > of a failed run repeats the steps that its failure has aborted"],
      "test/runs/outline.test.ts": ["after undoing"],
    }),
  },
  {
    kind: "lost data",
    why: "A retry from a step dropped the accepted signals that the run had read in a loop. They now return to their inbox.",
    tests: testsOf("0.4.0", { "test/sdk/features/workflow.test.ts": ["a label follows its variable through a loop"] }),
  },
  {
    kind: "hung",
    why: "A retry blocked while a child compensated, and then gave up. It is now accepted, and the run waits for the child.",
    tests: testsOf("0.4.0", { "test/runs/repeated-children.test.ts": ["a retry waits for a short compensation"] }),
  },
  {
    kind: "contradicted its manual",
    why: "A run that a worker without its version released lost its turn at a limit. It now keeps its place for a minute.",
    tests: testsOf("0.4.0", {
      "test/sdk/limits/definitions.test.ts": ["in cluster version 3 > a run that no worker can run blocks no other"],
    }),
  },
  {
    kind: "contradicted its manual",
    why: "Tasks of HTTP workers could begin at twice their rate. A task whose worker reports nothing now counts a second later.",
    tests: testsOf("0.4.0", { "test/api/tasks.test.ts": ["limits > a rate counts a failed attempt and a lost one"] }),
  },
  {
    kind: "hung",
    why: "A run behind a circle waited for ever without a finding. It now has the finding `stuck`.",
    tests: [
      ...testsOf("0.3.0", { "test/runs/place.test.ts": ["a limit is no finding"] }),
      ...testsOf("0.4.0", { "test/runs/place.test.ts": ["in cluster version 3 > a limit is no finding"] }),
    ],
  },
  {
    kind: "contradicted its manual",
    why: "A stream of Chat Completions without `finish_reason` and `[DONE]` was stored as the whole answer. It is now retried.",
    tests: testsOf("0.4.0", {
      "python/tests/test_workflow_agents.py": ["test_a_model_of_chat_completions_streams_too"],
    }),
  },
];

/** A break of the promise to earlier programs that is known and not yet mended. */
export interface OpenFault {
  readonly fault: string;
  readonly tests: readonly Tests[];
}

export const openFaults: readonly OpenFault[] = [];
