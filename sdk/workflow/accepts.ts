/**
 * Handlers with a schema for their input. values/schemas.ts applies it.
 */
import type { Json } from "../../protocol/http/responses.ts";
import { inEitherView, type Checked, type StandardSchema } from "../values/channel.ts";
import { Failure, isSlctError } from "../values/errors.ts";
import { inRun, storedInput } from "../values/stored/json.ts";
import { applySchema } from "../values/schemas.ts";
import { hashIfReplaced, type WithInput } from "../../runs/format/values/input-hash.ts";
import type { Raw, StoredInput } from "../../runs/format/run.ts";
import { wrapping } from "./guard/wrapping.ts";

/** What the caller of a handler gives. */
export type HandlerInput<H> = H extends { readonly "~given": (given: infer Given) => void }
  ? Given
  : H extends (context: never, ...rest: [infer Input, ...never[]]) => unknown
    ? Input
    : null;
/** What the caller of a handler gets. */
export type HandlerOutput<H> = H extends (...args: never[]) => infer Output ? Awaited<Output> : never;

/** A handler that may have a schema. */
export interface Accepting {
  readonly accepts?: StandardSchema;
}

/** A handler whose callers give a `Given`, which is the input of its schema. */
export interface Accepts<Given> extends Accepting {
  /** This field is never set. It carries the type. */
  readonly "~given": (given: Given) => void;
}

/**
 * Adds a schema for the input to the function of a workflow, or to a handler of a service or an object. In an object,
 * write the type of the context: `accepts(count, (o: ObjectContext<number>, n) => …)`.
 * ```ts
 * const mail = service("mail", { version: 1 }, { welcome: accepts(address, async (p, { to }) => …) });
 * ```
 * @see docs/sdk/values.md#schemas
 */
export function accepts<Context, Input, Output, Given = Input>(
  schema: StandardSchema<Given, Input>,
  run: (context: Context, input: Input) => Output,
): ((context: Context, input: Input) => Output) & Accepts<Given> {
  const own = wrapping([run], (context: Context, input: Input) => run(context, input));
  return Object.assign(own, { accepts: schema } as Accepts<Given>);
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

/** An old sender has given the output, which has passed its check before a replay, even if the schema has changed since. */
export function needsSchema(raw: Raw | undefined, isReplay: boolean): boolean {
  return raw === true ? !isReplay : raw !== undefined;
}

/** The schema for the input of this run. For a task it covers the whole input, of which the activity's is a part. */
export function schemaOf(
  workflow: Accepting & { readonly acceptsOf?: (input: Json) => StandardSchema | undefined },
  { input }: StoredInput,
): StandardSchema | undefined {
  return workflow.accepts ?? workflow.acceptsOf?.(input);
}

/**
 * Applies the schema, and gives the input that is ready for the handler. Undefined if that is the stored input, which
 * spares a commit, and keeps the messages of a chat in its history.
 * @throws Failure `invalid_value`; Error after {@link schemaMsMax}, or if the output cannot be stored; what the schema throws
 */
export async function acceptInput(schema: StandardSchema, stored: RawInput): Promise<StoredInput | undefined> {
  const { input = null, none, dates, raw = true } = stored;
  const apply = (given: unknown) => applySchema(schema, given, raw, theInput);
  const verdict = (async () => await inEitherView({ value: input, none, dates }, apply))();
  const output = storedOutput(await inTime(verdict.catch(asFailure)));
  if (!dates && output.none === none && JSON.stringify(output.input) === JSON.stringify(input)) return undefined;
  return stored.handler === undefined ? Object.assign(output, hashIfReplaced(stored, output.input)) : output;
}

/** @throws TypeError, because that is a bug of the schema and no fault of the sender */
function storedOutput(output: unknown): StoredInput {
  try {
    const { input, none } = storedInput(output, "the output of the schema", "not_durable", inRun);
    return { input, none, dates: undefined };
  } catch (cause) {
    throw new TypeError((cause as Error).message, { cause });
  }
}

function inTime<T>(verdict: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const late = () => reject(new Error(`the schema of the input gave no answer within ${schemaMsMax} ms`));
    const timer = setTimer(late, schemaMsMax);
    void verdict.then(resolve, reject).finally(() => clearTimer(timer));
  });
}

function asFailure(error: unknown): never {
  if (!isSlctError(error, "invalid_value")) throw error;
  throw new Failure(error.message, { code: error.code, details: error.details });
}
