/**
 * The input of a process. It is stored as JSON, with a list of the texts in it that were dates.
 */
import type { Json } from "../../protocol/answers.js";
import { copyOf, restore, store, type Code } from "./json.js";
import type { StoredInput } from "../../protocol/run.js";

/** An input as its process will get it. @throws SlctError as {@link store} */
export function copyOfInput(given: unknown, what = "the input of a process", code?: Code): unknown {
  return restore(store(given, what, code));
}

/** @param copy made by {@link copyOfInput} */
export function storedInput(copy: unknown): StoredInput {
  const { value: input, ...rest } = store(copy, "an input");
  return { input, ...rest };
}

/** A new copy of a stored input. */
export function inputOf({ input, none, dates }: Partial<StoredInput>): unknown {
  return restore({ value: copyOf(input) as Json, none, dates });
}
