/** The label of each problem of a run. */
import type { RunProblemOut } from "../../protocol/http/runs.ts";

export const problemLabels: Readonly<Record<RunProblemOut["Code"], string>> = {
  retrying: "Retrying",
  held: "Held",
  no_worker: "No worker",
  no_version: "Version missing",
  code_changed: "Code changed",
  bug: "Bug",
  too_large: "Too large",
  given_back: "Released",
  refused: "Commit refused",
  owed: "Not compensated",
  out_of_attempts: "Out of attempts",
  stalled: "Stalled",
  stuck: "Stuck",
};
