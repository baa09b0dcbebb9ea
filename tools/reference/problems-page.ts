/**
 * Generates docs/reference/problems.md. The compiler demands a row for each code. test/api/pages.test.ts compares it.
 */
import type { FindingOut } from "../../protocol/http/inspection.ts";
import type { RunProblemOut } from "../../protocol/http/runs.ts";
import { code, table } from "./markdown.ts";

const problems: Readonly<Record<RunProblemOut["Code"], { readonly meaning: string; readonly remedy: string }>> = {
  retrying: {
    meaning: "A step has failed, and will be tried again at `NextAt`.",
    remedy:
      "Repair the system that the step calls before its last attempt. By default that comes after about an hour, and pauses the run. `slct run retry ID --now` skips the wait, and `slct run settle` gives the step its outcome.",
  },
  stalled: {
    meaning: "The step at `Op` has run for an hour without a heartbeat. slct does not end it.",
    remedy:
      "If the step hangs, stop its worker, and give the step a `timeout`. If it is healthy, let it send heartbeats.",
  },
  held: {
    meaning:
      "The run is pending, and its workflow, its namespace or the cluster is [held](../operations.md#hold-the-work).",
    remedy: "End the hold with `slct release`.",
  },
  no_worker: {
    meaning: "The run is pending, and no active worker polls for its workflow or queue.",
    remedy: "Start a worker.",
  },
  no_version: {
    meaning: "Workers poll, but none has the version of this run or the activity of this task.",
    remedy: "Deploy that version, move the run with `slct run reset ID --from STEP --code-version N`, or terminate it.",
  },
  given_back: {
    meaning: "A worker has released the run after an error, for example in its codec. The run is pending.",
    remedy: "Remove the cause that the message names. The run continues by itself.",
  },
  bug: {
    meaning: "The workflow threw an error that is not a `Failure`. The run is paused.",
    remedy: "Deploy corrected code, and resume the run.",
  },
  code_changed: {
    meaning:
      "The code asks for something other than the journal has at `Op`. The run is paused. With `migrate`, it first waits five minutes for a worker with its own version.",
    remedy:
      "Deploy the old code with the change as a [new version](../sdk/changing-code.md), and resume the run. Or keep the new code, and use `slct run reset ID --from STEP`.",
  },
  too_large: {
    meaning:
      "The data of the run exceeds a [maximum size](../guarantees.md#maximum-sizes). `Op` names the step if its result is the cause. The run is paused.",
    remedy: "Deploy code that stores less, or raise the maximum of the nodes or the proxy. Then resume the run.",
  },
  refused: {
    meaning:
      "A proxy or the rights of the token refuse every commit of the run, or a worker has found that its repair is unsafe. The run is paused.",
    remedy: "Remove the cause that the message names, and resume the run.",
  },
  out_of_attempts: {
    meaning:
      'Workers took the run again and again without a commit, or its callback failed for too long. With `Op`, that step has used up its attempts, and its [retry policy](../sdk/guide.md#steps) has `exhausted: "pause"`. The run is paused.',
    remedy: "Remove the cause, and resume the run.",
  },
  stuck: {
    meaning:
      "No timer or signal ends the wait at `Op`, and the runs that could end it cannot continue. They wait in a cycle, do not exist, are paused, or lack the handler of a message. Or a waiting run has left a request unanswered for 10 minutes. A schedule is stuck if it waits for the end of such a run.",
    remedy: "Resume, start or cancel the run that the message names last.",
  },
  owed: {
    meaning:
      "The run has ended, and [a compensation has failed](../sdk/failed-runs.md#failed-compensations), or broken code has kept it from running those that it may have. An ended run can have no other problem.",
    remedy: "Remove the cause, and use `slct run retry ID`.",
  },
};

const grouped =
  "Runs have [this problem](#problems-of-runs). Runs with the same cause are one finding, with up to 10 of them as `Members`.";
const single = "A run has [this problem](#problems-of-runs). It is not also listed as `failed`.";

const findings: Readonly<Record<FindingOut["Kind"], string>> = {
  circle:
    "States wait for each other in a deadlock. All their known senders and receivers wait too, and no plain HTTP request was the last to serve one of their cases. If a timer can end the deadlock, the finding has `Until`, and appears only after `older`.",
  orphan:
    "No case of the state has a known sender or receiver. Its select has no timer, and has waited for `older` and twice as long as any wait at similar channels.",
  full: "A buffer has been full for `older`. A buffer for one value counts only while a sender waits.",
  failed:
    "The state has ended as `failed`, and has `Ended: true`. A run that has failed with its own `Failure`, such as a declined card, is an outcome and is left out. So this lists failures that nobody has decided: those with `maybeDone`, such as a step without further attempts, and those with a [code of slct](errors.md) or an HTTP status as their code, such as `timeout`. It includes a child or a task whose caller has handled the failure, until that is retried or deleted. Or the state is paused with the `Problem` `bug`, `refused` or `out_of_attempts`.",
  held: grouped,
  no_worker: grouped,
  no_version: grouped,
  given_back: grouped,
  stopped:
    "A limit is set to 0, for all keys or for some, and runs or steps wait at it. `Chan` is the ID of the limit, which the prefix must cover, and `Members` are the first that wait. `slct limit set` or `slct limit reset` lets them pass.",
  retrying: "A step has been failing for `older`, or is at its tenth attempt or a later one.",
  stalled: single,
  stuck: "A run has had [this problem](#problems-of-runs) for `older`, and is no `circle` or `orphan`.",
  undelivered: "A signal has waited for `older` for [a run that does not exist](../sdk/waiting.md#signals).",
  unread:
    "A run has received values at a shared channel, and its code has not dealt with them. It has ended, or is paused with them. `slct run show ID` shows each value and its sender. Check whether the value has had an effect, and send it again if not. Then delete an ended run with `slct state rm ID`, because retention keeps it.",
  returned:
    "A value has returned to its channel from a run that was stopped, and has waited there for ten minutes and for `older`. Its sender was told that it is sent. `slct chan show CHAN` shows it, and the next receiver gets it.",
  code_changed: single,
  too_large: single,
  owed: single,
};

export function problemsPage(): string {
  const parts = [
    "# Problems",
    "This page lists each reason why a run does not continue, and what helps. It is generated from `tools/reference/problems-page.ts`. [Debugging](../sdk/debugging.md) shows how to use the commands.",
    "## Problems of runs",
    "A run that does not continue has a `Problem`, with a `Code` and a `Message` for people. `slct run why ID` prints it, and suggests the next command.",
    table(
      ["code", "meaning", "what helps"],
      Object.entries(problems).map(([name, { meaning, remedy }]) => [code(name), meaning, remedy]),
    ),
    "To list runs with a problem, use `slct run ls --status` with `retrying`, `paused` or `owed`, or a [query](../queries.md) such as `problem == 'stuck'`.",
    "The search for the problem `stuck` reads up to 300 runs. Of a limit it knows 10 holders, and those whose children wait there.",
    "## Findings",
    "`slct findings` and [`GET /findings`](routes.md#get-findings) search the whole cluster. They report long waits after `older` seconds, by default 60. Each finding has one of these kinds:",
    table(
      ["kind", "meaning"],
      [...Map.groupBy(Object.entries(findings), ([, meaning]) => meaning)].map(([meaning, kinds]) => [
        kinds.map(([name]) => code(name)).join(", "),
        meaning,
      ]),
    ),
    "A pause that a person has asked for is not a finding, and a run with a callback never lacks a worker.",
    "A finding describes the past, so any client can still send the missing value. slct [infers the senders and receivers](routes.md#get-stateidwhy) of a channel. It cannot find a deadlock between states that have never exchanged a value, unless owners or names connect them.",
  ];
  return `${parts.join("\n\n")}\n`;
}
