/**
 * What a log line calls a run. Alerts may match the lines of release 0.3.0 and before, so a worker keeps their noun
 * until its program uses the option `workflows`.
 */
export type Noun = "run" | "process";

export function nounFor(options: { readonly workflows?: unknown }): Noun {
  return options.workflows ? "run" : "process";
}
