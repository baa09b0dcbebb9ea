/**
 * Tells a worker what only its host knows: the results of polls and attempts, and the stored ends of its runs.
 */
import type { Observer } from "../../../../sdk/worker/telemetry/reports.ts";
import { wireErrorOf } from "../protocol/errors.ts";
import type { Report } from "../protocol/messages.ts";

export interface ReportOptions {
  /** The kinds of report that the worker has asked for. */
  readonly kinds: readonly string[];
  readonly send: (report: Report) => void;
}

const sampleMs = 1000;

export function observerOf({ kinds, send }: ReportOptions): Observer {
  const report = (one: Report) => {
    if (kinds.includes(one.Is)) send(one);
  };
  return {
    polled: (Result) => report({ Is: "polled", Result }),
    attempted: ({ workflow, step = "" }, { result, seconds }) =>
      report({ Is: "attempted", Workflow: workflow, Step: step, Result: result, For: Math.round(seconds * 1000) }),
    left: ({ runId, workflow }, Result, error) => {
      const Error = error === undefined ? undefined : wireErrorOf(error);
      report({ Is: "left", ID: runId, Workflow: workflow, Result, Error });
    },
  };
}

/** Reports the load of the worker at once, and then whenever a sample differs from the last one. */
export function reportLoad(
  { kinds, send }: ReportOptions,
  read: () => { readonly Slots: number; readonly Running: number },
  signal: AbortSignal,
): void {
  if (!kinds.includes("load")) return;
  let reported: number | undefined;
  const sample = () => {
    const load = read();
    if (load.Running !== reported) send({ Is: "load", ...load });
    reported = load.Running;
  };
  sample();
  const timer = setInterval(sample, sampleMs);
  signal.addEventListener("abort", () => clearInterval(timer));
}
