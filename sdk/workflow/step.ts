/**
 * The code of a step, and what the workflow gets when a step has ended.
 */
import type { Json } from "../../protocol/responses.js";
import { codeOf, SlctError } from "../values/errors.js";
import { restore } from "../values/json.js";
import { readAs } from "../../runs/format/format.js";
import type { JournalEntry } from "../../runs/format/run.js";
import { readLoopError, causedBy } from "./thrown.js";
import type { NotedStepOptions, StepContext } from "./context.js";

export interface StepCode {
  readonly run: (step: StepContext) => unknown;
  readonly options: NotedStepOptions<never>;
}

export function isNeverRetried({ options }: StepCode, error: unknown): boolean {
  const { never = [] } = options.retry ?? {};
  if (typeof never === "function") return never(error);
  const code = codeOf(error);
  return code !== undefined && never.includes(code);
}

/** What the code gets when a step or a loop has ended. @throws Failure */
export function valueOf(entry: JournalEntry): Json | undefined {
  const { result, error } = readAs(entry, "step", "loop") ?? {};
  if (error) throw causedBy(readLoopError(error), entry.op);
  if (result?.lost !== undefined) return unusable(result.lost);
  return result ? (restore(result) as Json | undefined) : null;
}

/** Stands for a value that could not be stored. The code may await it, but any other use throws. */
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
