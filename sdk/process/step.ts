/**
 * A step of a process, between the code that asks for it and the worker that runs it.
 */
import type { Json } from "../../protocol/answers.js";
import { SlctError } from "../values/errors.js";
import { restore } from "../values/json.js";
import type { Stored, JournalEntry } from "../../protocol/run.js";
import { readLoopError } from "./bug.js";
import type { StepContext, StepOptions } from "./context.js";
import { causedBy } from "./causes.js";

/** A step that the code has asked for and that has no result yet. */
export interface OpenStep {
  readonly kind: "step";
  readonly op: string;
  readonly label: string;
  readonly run: (step: StepContext) => unknown;
  readonly options: StepOptions;
  /** `sleeping`: between two attempts. */
  state: "due" | "running" | "sleeping";
  /** Why it was aborted, for example because the process was cancelled. No further attempt follows. */
  aborted: Error | undefined;
}

/** An attempt that the worker is to run. */
export interface DueStep {
  readonly step: OpenStep;
  readonly attempt: number;
  /** The result, if the step ended in an earlier run of the code that could not be stored. */
  readonly known: JournalEntry | undefined;
  /** The last details that the previous attempt reported and that were stored. */
  readonly lastDetails: Json | undefined;
}

/** How an attempt ended. */
export type StepResult =
  | (Stored & { readonly lost?: string })
  | { readonly thrown: unknown; readonly details?: Json; readonly next?: NextAttempt };

/** When the next attempt begins, if the failed one has set it. */
export type NextAttempt = { readonly After: number } | { readonly At: number };

/** What the code gets when a step or a loop has ended. @throws Failure */
export function outcomeOf(entry: JournalEntry): Json | undefined {
  if ("error" in entry) throw causedBy(readLoopError(entry.error), entry.op);
  if ("lost" in entry && entry.lost !== undefined) return unusable(entry.lost);
  return "value" in entry ? (restore(entry) as Json | undefined) : null;
}

/** Stands for a value that was lost. To await it is fine, to use it is an error. */
function unusable(why: string): Json {
  const refuse = () => {
    throw new SlctError("not_durable", why);
  };
  const get = (_: object, name: string | symbol) => (name === "then" ? undefined : refuse());
  return new Proxy({}, { get, has: refuse, ownKeys: refuse });
}

export function never<T>(): Promise<T> {
  return new Promise(() => undefined);
}
