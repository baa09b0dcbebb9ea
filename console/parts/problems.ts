/** What each problem of a run is called, and what helps. */
import type { RunProblemOut } from "../../protocol/runs.js";

export const problemWords: Record<RunProblemOut["Code"], { readonly brief: string; readonly help: string }> = {
  retrying: {
    brief: "Retrying",
    help: "The run goes on by itself once the cause of the error is gone.",
  },
  no_worker: {
    brief: "No worker",
    help: "Start a worker for this type, or terminate the run.",
  },
  no_version: {
    brief: "Version missing",
    help: "Deploy a worker with this version. Or fork the run to another version, and terminate this one.",
  },
  code_changed: {
    brief: "Code changed",
    help: "Deploy the code that this run began with, then resume it. Or fork it from before the marked operation.",
  },
  bug: {
    brief: "Bug",
    help: "Correct the code and deploy it, then resume the run. It repeats no finished step.",
  },
  too_large: {
    brief: "Too large",
    help: "Deploy code that stores less, or raise the limit, then resume the run. Or terminate it.",
  },
  given_back: {
    brief: "Given back",
    help: "Remove the cause that the worker names. The run then continues by itself.",
  },
  refused: {
    brief: "Commit refused",
    help: "Let the proxy or the token allow this request, then resume the run.",
  },
  owed: {
    brief: "Compensation failed",
    help: "Remove the cause, then retry the run. That only finishes the compensation, with the same idempotency key.",
  },
  out_of_attempts: {
    brief: "Out of attempts",
    help: "Find out why its workers or its callback did not finish, then resume the run.",
  },
};
