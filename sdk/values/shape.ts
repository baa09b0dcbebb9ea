/**
 * What a workflow declares for its callers: signals, requests and variables, each with a schema.
 */
import type { Json } from "../../protocol/http/responses.ts";
import type { Rejection } from "../../runs/format/ask.ts";
import type { StandardSchema } from "./channel.ts";
import { readError, SlctError } from "./errors.ts";
import type { DefinitionRef } from "./reference.ts";
import type { Topic } from "./topics.ts";

/** The schema of each signal, by its name. */
export type Signals = { readonly [name: string]: StandardSchema };
/** The schemas of each request and of its reply, by its name. They must be synchronous. */
export type Requests = { readonly [name: string]: { readonly input: StandardSchema; readonly output: StandardSchema } };

/** The types that a workflow declares. */
export interface Shape {
  readonly signals: Signals;
  readonly requests: Requests;
  readonly vars: object;
}

/** The shape of a run whose workflow the compiler does not know. */
export interface Untyped extends Shape {
  readonly requests: { readonly [name: string]: Record<"input" | "output", StandardSchema<unknown, Json>> };
  readonly vars: { readonly [name: string]: Json };
}

/** What callers know of a workflow. */
export interface WorkflowRef<Input, Output, D extends Shape = Untyped> extends DefinitionRef<Input, Output> {
  readonly signals?: Signals | undefined;
  readonly requests?: Requests | undefined;
  /** This field is never set. It carries the types. */
  readonly "~shape"?: D;
}

export type Declarations = Pick<WorkflowRef<never, unknown>, "signals" | "requests">;

/** A schema that accepts every value. It gives a type to a signal, a request or the variables without a library. */
export function typed<T>(): StandardSchema<T, T> {
  return { "~standard": { version: 1, vendor: typeOnly, validate: (value) => ({ value: value as T }) } };
}

const typeOnly = "slct";

/** Whether {@link typed} has made the schema, so that it checks nothing. */
export function isTypeOnly(schema: StandardSchema): boolean {
  return schema["~standard"].vendor === typeOnly;
}

/** The signal with its schema, if it is declared. A channel brings its own schema. */
export function signalOf({ signals }: Declarations, name: Topic<unknown>): Topic<unknown> {
  if (typeof name !== "string") return name;
  const schema = ownField(signals, name);
  return schema ? named(name, schema, `the signal ${name}`) : name;
}

/** The request or its reply with its schema, if it is declared. */
export function requestOf({ requests }: Declarations, name: string, side: "input" | "output"): Topic<unknown> {
  const schema = ownField(requests, name)?.[side];
  return schema ? named(name, schema, side === "input" ? `the request ${name}` : `the answer to ${name}`) : name;
}

function ownField<T>(all: { readonly [name: string]: T } | undefined, name: string): T | undefined {
  return all && Object.hasOwn(all, name) ? all[name] : undefined;
}

function named(name: string, schema: StandardSchema, what: string): Topic<unknown> {
  return { name, schema, "~what": what };
}

/** The error for a rejected request. A refusal by the code is a Failure, like every outcome that user code decides. */
export function rejectionError({ why, error }: Rejection): Error {
  if (why === "refused") return readError(error);
  return new SlctError(why, error.message, { status: why === "unanswered" ? 409 : 422 });
}
