/**
 * Handlers with a schema for their input.
 */
import type { Json } from "../../api/answers.js";
import { checked, type StandardSchema } from "../client/channel.js";
import { Failure, isSlctError } from "../client/errors.js";
import { copyOfInput } from "../client/input.js";
import { wrapping } from "./wrapping.js";

/** What the caller of a handler gives. */
export type HandlerInput<H> = H extends (context: never, ...rest: [infer Input, ...never[]]) => unknown ? Input : null;
/** What the caller of a handler gets. */
export type HandlerOutput<H> = H extends (...args: never[]) => infer Output ? Awaited<Output> : never;

/** A handler that may have a schema. */
export interface Accepting {
  readonly accepts?: StandardSchema;
}

/**
 * Adds a schema for the input to a process, or to a handler of a service or object. {@link ingress} gives the handler what
 * the schema makes of a request, which must be JSON or dates. Callers in code give what the handler gets: the worker checks it and
 * changes nothing. In an object, write down the type of the context: `accepts(count, (o: ObjectContext<number>, n) => …)`.
 * ```ts
 * const mail = service("mail", { version: 1 }, { welcome: accepts(address, async (p, { to }) => …) });
 * ```
 */
export function accepts<Context, Input, Output>(
  schema: StandardSchema<unknown, Input>,
  run: (context: Context, input: Input) => Output,
): ((context: Context, input: Input) => Output) & Accepting {
  const own = wrapping([run], (context: Context, input: Input) => run(context, input));
  return Object.assign(own, { accepts: schema });
}

/**
 * Checks what a caller in code gave. Such a caller gives a result of the schema, which may not take its own results: one
 * that makes numbers of text takes no numbers. So a value that the schema makes of text is right, too.
 * @throws Failure `invalid_value`
 */
export async function checkInput(schema: StandardSchema, input: unknown): Promise<void> {
  try {
    await checked(schema, copyOfInput(input), { what: "the input" });
  } catch (error) {
    if (!isSlctError(error, "invalid_value")) throw error;
    const issues = error.details["Issues"] as readonly { readonly Path: readonly string[] }[];
    const text = issues.reduce((value, { Path }) => withText(value, Path), copyOfInput(input));
    const made = await schema["~standard"].validate(text);
    if (made.issues === undefined && JSON.stringify(made.value) === JSON.stringify(input)) return;
    throw new Failure(error.message, { code: error.code, details: error.details as { readonly Issues: Json } });
  }
}

/** `value` with text in place of what is at the path. */
function withText(value: unknown, [key, ...rest]: readonly string[]): unknown {
  if (key === undefined) return value instanceof Date ? value.toJSON() : String(value);
  if (typeof value !== "object" || value === null) return value;
  return Object.assign(value, { [key]: withText((value as Readonly<Record<string, unknown>>)[key], rest) });
}
