/**
 * The input of a process. It is stored as JSON, with a list of the texts in it that were dates.
 */
import type { Json } from "../../api/answers.js";
import { copyOf, restore, store, type Code, type Path } from "./json.js";

export interface StoredInput {
  readonly input: Json;
  /** The input is `undefined`, for which JSON has null. */
  readonly none?: true | undefined;
  /** Where the input has dates. SDKs before 0.2 neither write nor read it: they leave them as text. */
  readonly dates?: readonly Path[] | undefined;
}

/**
 * What the schema of the handler has still to do with an input. Without it: nothing.
 * - `true`: code gave it, in the form that the handler gets. The schema checks it.
 * - `"outside"`: it has the form that the schema takes. The worker replaces it with the output of the schema. Workers of
 *   0.2 read this as `true`.
 */
export type Raw = true | "outside";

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
