/**
 * Channels with a type, and optionally a schema that checks their values at run time.
 *
 * A schema comes from any library that implements Standard Schema version 1 (https://standardschema.dev), such as zod,
 * valibot or arktype. The SDK depends on none of them.
 */
import { withDateStrings } from "./stored/quirks.ts";
import type { Json } from "../../protocol/http/responses.ts";
import { SlctError } from "./errors.ts";
import { copyOf, restore } from "./stored/json.ts";
import type { Stored } from "../../runs/format/run.ts";

/**
 * The interface of schemas from zod, valibot, arktype and others: https://standardschema.dev, version 1. `Out` is the
 * type of a value after validation.
 */
export interface StandardSchema<In = unknown, Out = In> {
  readonly "~standard": {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Out> | Promise<SchemaResult<Out>>;
    readonly types?: { readonly input: In; readonly output: Out } | undefined;
  };
}

/** What a schema says about a value: the value as the receiver gets it, or why it is not valid. */
export type SchemaResult<Out> =
  { readonly value: Out; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

/** A reason why a value is not valid, and where in the value. */
export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** What a schema takes. */
export type SchemaInput<S> = S extends StandardSchema<infer In, unknown> ? In : never;
/** What a schema gives. */
export type SchemaOutput<S> = S extends StandardSchema<unknown, infer Out> ? Out : never;

/** A named channel. Senders give an `In`, receivers get it as an `Out`, and an `End` when the channel is closed. */
export interface Channel<In, Out = In, End = Json | undefined> {
  readonly name: string;
  readonly schema?: StandardSchema<unknown, Out>;
  /** How errors name its values, if it is a declared signal or request. */
  readonly "~what"?: string;
  /** This field is never set. It makes channels of different types incompatible. */
  readonly "~types"?: { readonly in: (value: In) => void; readonly out: Out; readonly end: End };
}

/** A channel, or the name of an untyped one. `null` is Go's nil channel, which is never ready. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- it takes channels with any value of the close
export type ChannelLike<In, Out = In, End = any> = Channel<In, Out, End> | string | null;

/** What closes a channel: any JSON if the channel has no type for it. */
export type EndOf<End> = Json | undefined extends NoInfer<End> ? unknown : NoInfer<End>;

const nameBytesMax = 256;
const encoder = new TextEncoder();
const control = /[\u0000-\u001f\u007f-\u009f]/;

/**
 * Names a channel and its type. With a schema, sends and receives check their values. This does not call the service.
 * @throws SlctError `bad_id` unless the name has 1–256 bytes of UTF-8 and no control characters
 * @see docs/sdk/values.md#schemas
 */
export function channel<T = Json, End = Json | undefined>(name: string): Channel<T, T, End>;
export function channel<S extends StandardSchema>(name: string, schema: S): Channel<SchemaInput<S>, SchemaOutput<S>>;
export function channel<T, End = Json | undefined>(
  name: string,
  schema: StandardSchema<unknown, T>,
): Channel<T, T, End>;
export function channel(name: string, schema?: StandardSchema): Channel<unknown> {
  checkName(name);
  return schema === undefined ? { name } : { name, schema };
}

export function nameOf(chan: ChannelLike<never, unknown>): string | null {
  if (chan === null) return null;
  const name = typeof chan === "string" ? chan : chan.name;
  checkName(name);
  return name;
}

/**
 * Checks `value` with the schema of the channel, if it has one. Returns a promise if the schema is asynchronous.
 * @throws SlctError `invalid_value` with `details.Issues`
 */
export function validate<Out>(chan: ChannelLike<never, Out>, value: unknown): Out | Promise<Out> {
  if (chan === null || typeof chan === "string" || chan.schema === undefined) return value as Out;
  const { name, "~what": what = `a value of channel ${name}` } = chan;
  return checked(chan.schema, value, { what, details: { Chan: name } });
}

/** Makes a new copy of a stored value. */
export type Read = (stored: Stored) => unknown;

/** Like {@link validate}, for a value that was stored. @throws SlctError `invalid_value` */
export function validateStored<Out>(chan: ChannelLike<never, Out>, stored: Stored, read?: Read): Out | Promise<Out> {
  if (chan === null || typeof chan === "string" || chan.schema === undefined) return (read ?? restore)(stored) as Out;
  return inEitherView(stored, (value) => validate(chan, value), read);
}

/**
 * Gives a stored value to a schema. If that refuses its dates, it gets them as texts, as from a sender over HTTP.
 * @throws what the first application throws
 */
export function inEitherView<Out>(
  stored: Stored,
  apply: (value: unknown) => Out | Promise<Out>,
  read: Read = restore,
): Out | Promise<Out> {
  const asText = (refusal: unknown) => {
    const value = withDateStrings(stored.value);
    const refuse = () => {
      throw refusal;
    };
    return value === stored.value && !stored.dates ? refuse() : orElse(() => apply(read({ value })), refuse);
  };
  return orElse(() => apply(read(stored)), asText);
}

/** `try` and `catch` for a function that may be asynchronous. */
function orElse<T>(run: () => T | Promise<T>, onError: (error: unknown) => T | Promise<T>): T | Promise<T> {
  try {
    const result = run();
    return result instanceof Promise ? result.catch(onError) : result;
  } catch (error) {
    return onError(error);
  }
}

/**
 * Gives what `schema` makes of a copy of `value`. `about.what` names the value in the error message.
 * @throws SlctError `invalid_value` with `details.Issues`
 */
export function checked<Out>(schema: StandardSchema<unknown, Out>, value: unknown, about: Checked): Out | Promise<Out> {
  try {
    const result = schema["~standard"].validate(copyOf(value));
    return result instanceof Promise ? result.then((later) => outputOf(later, about)) : outputOf(result, about);
  } catch (error) {
    if (typeof error === "object" && error !== null) schemaErrors.add(error);
    throw error;
  }
}

const schemaErrors = new WeakSet<object>();

/** Whether a synchronous schema has refused a value with this error. A schema that transforms may throw anything. */
export function isSchemaError(error: unknown): error is object {
  return schemaErrors.has(error as object);
}

export interface Checked {
  readonly what: string;
  readonly details?: Readonly<Record<string, unknown>>;
}

function outputOf<Out>(result: SchemaResult<Out>, { what, details }: Checked): Out {
  if (result.issues === undefined) return result.value;
  const issues = result.issues.map(({ message, path = [] }) => ({
    Message: message,
    Path: path.map((key) => String(typeof key === "object" ? key.key : key)),
  }));
  const first = issues[0];
  const where = first === undefined || first.Path.length === 0 ? "" : ` at ${first.Path.join(".")}`;
  throw new SlctError("invalid_value", `${what}${where}: ${first?.Message ?? "not valid"}`, {
    details: { ...details, Issues: issues },
  });
}

function checkName(name: string): void {
  const bytes = encoder.encode(name).length;
  if (bytes === 0 || bytes > nameBytesMax || control.test(name)) {
    throw new SlctError("bad_id", `not a name of a channel: ${JSON.stringify(name)}`);
  }
}
