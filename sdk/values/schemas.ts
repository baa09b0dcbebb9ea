/**
 * Applies a schema to the input of a run, to a message, or to the result of an activity. A schema may convert, so it
 * is applied exactly once: every sender gives its input, and its output is stored.
 */
import type { Raw } from "../../runs/format/run.ts";
import { checked, type Checked, type StandardSchema } from "./channel.ts";
import { SlctError } from "./errors.ts";
import { storeResult, unparsed } from "./stored/json.ts";

/**
 * Gives the output of the schema. If a second application would change that again, as from euros to cents, the compiler
 * cannot tell an input from an output. Code must then say with `external` that it gives the input.
 * @throws SlctError `invalid_value`, with the reason `converts` for that case
 */
export async function applySchema(schema: StandardSchema, given: unknown, raw: Raw, about: Checked): Promise<unknown> {
  const output = await checked(schema, given, about);
  if (raw === "outside" || isSame(output, given) || !(await changes(schema, output, about))) return output;
  if (raw === true) return given;
  const advice = "Give the unconverted value (euros), and say so with external(…)";
  const message = `${about.what}: its schema converts a value and keeps its type, as from euros to cents. ${advice}`;
  throw new SlctError("invalid_value", message, { details: { reason: "converts", Issues: [] } });
}

/** A schema need not be written for its own output, so any error counts as a refusal. */
async function changes(schema: StandardSchema, output: unknown, about: Checked): Promise<boolean> {
  try {
    return !isSame(await checked(schema, output, about), output);
  } catch {
    return false;
  }
}

function isSame(one: unknown, other: unknown): boolean {
  return JSON.stringify(storeResult(one, unparsed)) === JSON.stringify(storeResult(other, unparsed));
}
