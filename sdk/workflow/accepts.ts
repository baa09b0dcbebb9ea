/**
 * Handlers with a schema for their input. A schema may transform, so it must be applied exactly once.
 *
 * A value from outside has the form of the schema's input, and is replaced with the schema's output. A value from code
 * has the form of the output already, as the types say, and is only checked.
 */
import type { Json } from "../../protocol/responses.js";
import { checked, type Checked, type StandardSchema } from "../values/channel.js";
import { Failure, isSlctError, type SlctError } from "../values/errors.js";
import { inputOf, checkPlain, copyOf, isDate, store } from "../values/json.js";
import { hashIfReplaced, type WithInput } from "../../runs/format/input-hash.js";
import type { Raw, StoredInput, Path } from "../../runs/format/run.js";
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
 * Adds a schema for the input to the function of a workflow, or to a handler of a service or an object. The function
 * gets the output of the schema, which must be JSON or dates. In an object, write the type of the context:
 * `accepts(count, (o: ObjectContext<number>, n) => …)`.
 * ```ts
 * const mail = service("mail", { version: 1 }, { welcome: accepts(address, async (p, { to }) => …) });
 * ```
 * @remarks
 * - The output of the schema is stored before the first step, so a replay does not apply the schema again.
 * - An asynchronous schema has 20 seconds. If it throws or takes longer, the run is paused.
 * - The HTTP gateway, `slct run start` and a start of `external(workflow)` give the input of the schema.
 *   `client.start`, `p.call`, `p.spawn` and a schedule give its output, which is only checked. Some schemas refuse
 *   their own output, so use `external` if a schema transforms the input.
 * - If the schema changes a value from code and keeps its type, as from euros to cents, the worker warns. Pass cents,
 *   or use `external` and pass euros. Cents get the warning too, unless their field has another name or type.
 */
export function accepts<Context, Input, Output>(
  schema: StandardSchema<unknown, Input>,
  run: (context: Context, input: Input) => Output,
): ((context: Context, input: Input) => Output) & Accepting {
  const own = wrapping([run], (context: Context, input: Input) => run(context, input));
  return Object.assign(own, { accepts: schema });
}

/** The longest time that a worker waits for an asynchronous schema. */
export const schemaMsMax = 20_000;
/** These are the real timers, because tests may replace the global ones later. */
const setTimer = setTimeout;
const clearTimer = clearTimeout;

const theInput: Checked = { what: "the input" };

/** The data of a run, or a message, before the schema has seen its input. */
export interface RawInput extends Partial<StoredInput>, WithInput {
  readonly raw?: Raw | undefined;
  /** Only a message to an object has this field. */
  readonly handler?: string;
}

/** Gets the warning about a value whose form the schema leaves open. The text has no subject. */
type Warn = (text: string) => void;

const ambiguity = "changes a value and keeps its type, as from euros to cents, and was not applied";
const renaming = "If the value is converted already, give it another name or type in the schema to end this warning";
const inputAdvice =
  "Pass the converted value (cents), or wrap the callee in external(…) and pass the unconverted one (euros)";
const inputWarning = `${ambiguity} to an input from code. ${inputAdvice}. ${renaming}`;
const resultWarning = `${ambiguity} to the result of the function. Return the converted value (cents). ${renaming}`;

/**
 * Applies the schema, and gives the input that is ready for the handler. Undefined if that is the stored input.
 * @throws Failure `invalid_value`; Error after {@link schemaMsMax}; what the schema throws
 */
export async function acceptInput(
  schema: StandardSchema,
  stored: RawInput,
  warn?: Warn,
): Promise<StoredInput | undefined> {
  const given = inputOf(stored);
  const input = await inTime(stored.raw === "outside" ? applyToInput(schema, given) : checkInput(schema, given, warn));
  if (input === given) return undefined;
  const output = storedOutput(input);
  if (isSameList(output, stored)) return undefined;
  return stored.handler === undefined ? Object.assign(output, hashIfReplaced(stored, output.input)) : output;
}

/**
 * An equal list does not replace the stored one, because the messages of a chat stay in its history only as long as
 * they are the list that was read from there.
 */
function isSameList(one: StoredInput, other: RawInput): boolean {
  const textOf = ({ input, dates }: RawInput) => JSON.stringify([input, dates]);
  return Array.isArray(one.input) && textOf(one) === textOf(other);
}

/** @throws Failure `invalid_value` */
function storedOutput(output: unknown): StoredInput {
  const what = "what the schema makes of the input";
  try {
    const { value: input, none, dates } = store(output, what);
    checkPlain(input, what);
    return { input, none, dates };
  } catch (cause) {
    throw new Failure((cause as Error).message, { code: "invalid_value", cause });
  }
}

function inTime<T>(verdict: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const late = () => reject(new Error(`the schema of the input gave no answer within ${schemaMsMax} ms`));
    const timer = setTimer(late, schemaMsMax);
    void verdict.then(resolve, reject).finally(() => clearTimer(timer));
  });
}

/** What the handler gets for an input from outside. @throws Failure `invalid_value` */
export async function applyToInput(schema: StandardSchema, given: unknown): Promise<unknown> {
  try {
    return await checked(schema, given, theInput);
  } catch (error) {
    throw failureOf(error);
  }
}

/** What the handler gets for an input from code. @throws Failure `invalid_value` */
export async function checkInput(schema: StandardSchema, given: unknown, warn?: Warn): Promise<unknown> {
  try {
    const { made, trial } = await madeOf(schema, given, theInput);
    if (hasOtherForm(made, given) && (await outputOf(schema, made)) === refused) return made;
    warnOfChange(trial, () => warn?.(inputWarning));
    return given;
  } catch (error) {
    throw failureOf(error);
  }
}

/**
 * What the caller of an activity gets for the result of its function. That is the output of the schema only if a second
 * application would not change it, as with a schema that trims or drops unknown fields.
 * @throws SlctError `invalid_value`
 */
export async function checkResult(
  schema: StandardSchema,
  given: unknown,
  about: Checked,
  warn: Warn,
): Promise<unknown> {
  const { made, trial } = await madeOf(schema, given, about);
  const output = (await takesOutput(schema, given, made)) ? made : given;
  if (output === given) warnOfChange(trial, () => warn(resultWarning));
  return output;
}

async function takesOutput(schema: StandardSchema, given: unknown, made: unknown): Promise<boolean> {
  if (isSame(made, given) && !hasOtherForm(made, given)) return true;
  const twice = await outputOf(schema, made);
  return twice === refused ? hasOtherForm(made, given) : isSame(twice, made);
}

/** A value that the schema has accepted, and what it has made of it. */
interface Trial {
  readonly input: unknown;
  readonly output: unknown;
  /** The input is a guess that still has fields of the output, so its changes tell nothing. */
  readonly isRenamed?: boolean;
}

/** This does not call the schema again, because a schema may be slow or have effects. */
function warnOfChange({ input, output, isRenamed }: Trial, warn: () => void): void {
  try {
    if (!isRenamed && hasChangedPart(input, output)) warn();
  } catch {
    // A value may contain itself, and a warning must not fail the run.
  }
}

/** Whether a part has the same type in both, and another value. The compiler cannot tell those two apart. */
function hasChangedPart(input: unknown, output: unknown): boolean {
  if (input === output || typeOf(input) !== typeOf(output)) return false;
  if (typeof input !== "object") return true;
  if (isDate(input)) return !isSame(input, output);
  if (Array.isArray(input) && input.length !== (output as unknown[]).length) return true;
  if (ArrayBuffer.isView(input)) return false;
  return Object.entries(input ?? {}).some(([key, part]) => hasChangedPart(part, memberAt(output, [key])));
}

function typeOf(value: unknown): string {
  return Object.prototype.toString.call(value);
}

function failureOf(error: unknown): unknown {
  if (!isSlctError(error, "invalid_value")) return error;
  return new Failure(error.message, { code: error.code, details: error.details as { readonly Issues: Json } });
}

/**
 * `made` is what the schema makes of a value from code, or that value if it is an output.
 * @throws SlctError `invalid_value`
 */
async function madeOf(
  schema: StandardSchema,
  given: unknown,
  about: Checked,
): Promise<{ made: unknown; trial: Trial }> {
  try {
    const made = await checked(schema, given, about);
    return { made, trial: { input: given, output: made } };
  } catch (error) {
    const trial = isSlctError(error, "invalid_value") && (await guessInput(schema, given, pathsOf(error)));
    if (trial) return { made: given, trial };
    throw error;
  }
}

/** How many fields of an object are tried in place of one that the schema misses. */
const guessesMax = 32;

/**
 * Finds an input if `given` looks like an output of the schema, although the schema refuses it at `paths`. Standard
 * Schema cannot check an output, so this guesses: a string for each refused field, and a neighbouring field for each
 * missing one, which the schema may have renamed.
 */
async function guessInput(schema: StandardSchema, given: unknown, paths: readonly Path[]): Promise<Trial | undefined> {
  const present = paths.filter((path) => memberAt(given, path) !== undefined);
  let missing = paths.filter((path) => !present.includes(path));
  let guess = present.reduce((value, path) => withMember(value, path, textOf(memberAt(given, path))), copyOf(given));
  for (let round = 0; round < guessesMax; round++) {
    for (const path of missing) {
      const neighbours: unknown[] = Object.values(memberAt(given, path.slice(0, -1)) ?? {});
      if (round >= neighbours.length) return undefined;
      const one = neighbours[round];
      guess = withMember(guess, path, isDate(one) ? one.toJSON() : one);
    }
    try {
      const made = await checked(schema, guess, theInput);
      const isKept = (path: Path) => isSame(memberAt(made, path), memberAt(given, path));
      const isOutput = isSame(made, given) || (!hasOtherForm(made, given) && present.every(isKept));
      return isOutput ? { input: guess, output: made, isRenamed: present.length < paths.length } : undefined;
    } catch (error) {
      const wrong = isSlctError(error, "invalid_value") ? pathsOf(error) : [];
      missing = missing.filter((path) => wrong.some((other) => isSame(other, path)));
      if (missing.length === 0) return undefined;
    }
  }
  return undefined;
}

function pathsOf({ details }: SlctError): readonly Path[] {
  return (details["Issues"] as readonly { readonly Path: Path }[]).map(({ Path }) => Path);
}

const refused = Symbol("refused");

/** Tries the schema on a value that it may not be written for. Any error counts as a refusal. */
async function outputOf(schema: StandardSchema, value: unknown): Promise<unknown> {
  try {
    return await checked(schema, value, theInput);
  } catch {
    return refused;
  }
}

function isSame(one: unknown, other: unknown): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}

/**
 * Whether `made` has a field that `given` lacks, or one of another type. If the schema also refuses `made`, then the
 * code has given an input of the schema, and the handler needs the output.
 */
function hasOtherForm(made: unknown, given: unknown): boolean {
  if (made === undefined || made === null) return false;
  if (typeOf(made) !== typeOf(given)) return true;
  const members = given as Readonly<Record<string, unknown>>;
  return typeof made === "object" && Object.entries(made).some(([key, one]) => hasOtherForm(one, members[key]));
}

function textOf(value: unknown): string {
  return isDate(value) ? value.toJSON() : String(value);
}

function memberAt(value: unknown, path: Path): unknown {
  return path.reduce((outer, key) => (outer as Readonly<Record<string, unknown>> | undefined)?.[key], value);
}

function withMember(value: unknown, [key, ...rest]: Path, member: unknown): unknown {
  if (key === undefined) return member;
  if (typeof value !== "object" || value === null) return value;
  return Object.assign(value, { [key]: withMember(memberAt(value, [key]), rest, member) });
}
