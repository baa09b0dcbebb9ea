/**
 * Reads the bodies that a worker sends. A field that is null counts as missing, unless null is one of its values.
 */
import { Ajv, type SchemaObject, type ValidateFunction } from "ajv";
import { SlctError } from "../values/errors.js";
import type { Command, Hello, WorkerMessage } from "./messages.js";

type Fields = Readonly<Record<string, SchemaObject>>;

export const protocolVersion = 1;
/** Workflows, schedules and windows of one session, each. A worker has one poll for each name. */
const declaredMax = 500;
const concurrencyMax = 10_000;
const leaseMs = { minimum: 1000, maximum: 3_600_000 };
/** As in the rest of the API. Code that copies or checks a value uses the stack for each level. */
const levelsMax = 64;

const name = { type: "string", minLength: 1, maxLength: 1024 };
const text = { type: "string" };
const flag = { type: "boolean" };
const whole = { type: "integer" };
const count = { type: "integer", minimum: 0 };
const ms = { type: "number", minimum: 0 };
const record = { type: "object" };
const texts = { type: "object", additionalProperties: text };
const listOf = (items: SchemaObject, more: SchemaObject = {}) => ({ type: "array", items, ...more });
const oneOf = (...values: readonly unknown[]) => ({ enum: values });

function object(required: Fields, optional: Fields = {}): SchemaObject {
  return { type: "object", required: Object.keys(required), properties: { ...required, ...optional } };
}

function union(tag: string, kinds: Fields): SchemaObject {
  const tagged = ([value, one]: [string, SchemaObject]) => ({
    ...one,
    properties: { ...(one["properties"] as Fields), [tag]: { const: value } },
  });
  return {
    type: "object",
    required: [tag],
    discriminator: { propertyName: tag },
    oneOf: Object.entries(kinds).map(tagged),
  };
}

const trace = { Class: text, Frames: listOf(text) };
const error = { $ref: "error" };
const errorSchema = object({ Message: text }, { Code: text, ...trace, Cause: error, MaybeDone: flag });
const outcome = { Error: error, Causes: listOf(text) };

const factor = { type: "number", minimum: 1 };
const retry = object(
  {},
  {
    attempts: { ...count, minimum: 1 },
    first: ms,
    max: ms,
    factor,
    never: listOf(text),
    exhausted: oneOf("fail", "pause"),
  },
);
const stepOptions = { retry, timeout: ms, heartbeat: ms };
const startOptions = { id: text, startAt: ms, priority: whole, labels: texts, headers: texts, within: ms };
const start = object(
  { Op: name, Name: name },
  { Version: name, Queue: name, Options: object({}, { ...stepOptions, ...startOptions }) },
);

const channel = { type: ["string", "null"] };
const needs = listOf(object({ Limit: name }, { Key: text, Weight: ms }));
const wireCase = object(
  {},
  {
    Inbox: text,
    Request: text,
    Recv: channel,
    Send: channel,
    Result: name,
    ResultOf: name,
    Take: needs,
    After: ms,
    At: ms,
  },
);

const commands: Record<Command["Do"], SchemaObject> = {
  step: object(
    { Op: name, Name: name },
    { Options: object({}, stepOptions), Args: { ...name, maxLength: 64 }, Checkpoint: flag },
  ),
  select: object({ Op: name, Cases: listOf(wireCase) }, { Choice: oneOf("random", "order") }),
  call: start,
  spawn: start,
  branch: object({ Op: name }),
  item: object({ Op: name }),
  promise: object({ Op: name }),
  loop: object({ Op: name }),
  map: object({ Op: name, Count: count, Concurrency: count }, { Fingerprint: name }),
  resolve: object({ Op: name, ID: text }, { Error: error }),
  tell: object({ Op: name, ID: text, Name: text }),
  ask: object({ Op: name, ID: text, Name: text }, { Wait: ms }),
  cancel: object({ Op: name, ID: text }),
  make: object({ Op: name, Chan: text, Buffer: count }),
  close: object({ Op: name, Chan: text }),
  interrupt: object({ Op: name }, { Return: flag }),
  drop: object({ Op: name }, { Return: flag, Unread: flag }),
  finish: object({ Op: name }, { Failed: flag }),
  reply: object({ Op: name }, { Error: error }),
  refuse: object({ Op: name, Message: text }),
  defer: object({ Op: text, Key: name }),
  since: object({ Op: text, Version: name, Value: flag }),
  free: object({ Value: name }),
  vars: object({ Value: record }),
  headers: object({ Value: texts }),
  next: object({ Key: name }, { Done: flag, ...outcome }),
  end: object({}, outcome),
  bug: object({ Message: text }, { ...trace, Cause: error }),
};
const command = { ...union("Do", commands), properties: { Place: name } };

const messages: Record<WorkerMessage["Is"], SchemaObject> = {
  turns: object({ N: count, Turns: listOf(listOf(command), { minItems: 1 }) }),
  ended: object({ N: count }, { Notes: record, Writes: text, Error: error, Final: flag, RetryAfter: ms }),
  heartbeat: object({ N: count }),
  returned: object({ N: count }),
  publish: object({ N: count, Stream: text }, { Confirm: flag }),
  evict: object({ Run: count }),
  stop: object({}, { Grace: ms }),
};

function limitsOf(Limit: SchemaObject): SchemaObject {
  const limit = object(
    { Limit },
    { Key: name, Weight: name, KeyDefault: {}, WeightDefault: {}, Name: name, Full: oneOf("wait", "drop", "replace") },
  );
  return { if: { type: "array" }, then: listOf(limit), else: limit };
}

const workflow = object(
  { Name: name, Version: name },
  {
    ...{ Timeout: ms, Priority: whole, Keep: oneOf("timeline", "result"), Labels: listOf(name), Migrate: flag },
    ...{ Concurrency: limitsOf(count), Rate: limitsOf(name) },
  },
);
const starters = listOf(object({ Name: name, Workflow: name, Options: record }, { Version: name }), {
  maxItems: declaredMax,
});
const hello = object(
  { Workflows: listOf(workflow, { maxItems: declaredMax }) },
  {
    ...{ Protocol: { const: protocolVersion }, Schedules: starters, Batches: starters, Debounces: starters },
    ...{ Namespace: name, Concurrency: { ...count, minimum: 1, maximum: concurrencyMax }, Cached: count },
    ...{ Lease: { ...ms, ...leaseMs }, Epochs: flag, Resumed: flag, Attempts: listOf(name) },
    Scheduler: flag,
    Reports: listOf(name),
    Check: object({}, { Types: listOf(name), Ignore: listOf(name), Samples: count }),
  },
);

const ajv = new Ajv({ discriminator: true, allowUnionTypes: true, code: { optimize: false } });
ajv.addSchema(errorSchema, "error");

/** @throws SlctError `bad_request` */
export const readHello = reader<Hello>(hello);
/** @throws SlctError `bad_request` */
export const readMessages = reader<readonly WorkerMessage[]>(listOf(union("Is", messages)));

function reader<T>(schema: SchemaObject): (body: string) => T {
  let validate: ValidateFunction<T> | undefined;
  return (body) => {
    const given = parsed(body);
    dropNulls(given, levelsMax + ownLevels, false);
    validate ??= ajv.compile<T>(schema);
    if (validate(given)) return given;
    const { instancePath = "", message, params } = validate.errors?.[0] ?? {};
    const allowed = params?.["allowedValues"] as unknown[] | undefined;
    const only = allowed?.join(", ") ?? (params?.["allowedValue"] as number | undefined);
    const what = params?.["error"] === "mapping" ? `has an unknown ${params["tag"] as string}` : message;
    throw wrong(`body${instancePath.replaceAll("/", ".")} ${what}${only === undefined ? "" : ` (${only})`}`);
  };
}

function parsed(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    // The message of the parser has a part of the body.
    throw wrong("the body is not JSON");
  }
}

/** A value of a command is so deep in its body. */
const ownLevels = 7;
/** Fields with users' values, or in which null has a meaning. */
const valueFields: ReadonlySet<string> = new Set(["Value", "Input", "Details", "Notes", "Recv", "Send"]);

function dropNulls(given: unknown, levelsLeft: number, isValue: boolean): void {
  if (typeof given !== "object" || given === null) return;
  if (levelsLeft === 0) throw wrong(`a value has more than ${levelsMax} levels`);
  if (Array.isArray(given)) {
    for (const item of given) dropNulls(item, levelsLeft - 1, isValue);
    return;
  }
  const fields = given as Record<string, unknown>;
  for (const field in fields) {
    const isInValue = isValue || valueFields.has(field);
    if (fields[field] === null && !isInValue) delete fields[field];
    else dropNulls(fields[field], levelsLeft - 1, isInValue);
  }
}

/** The error for a worker that does not follow the protocol. */
export function wrong(what: string): SlctError {
  return new SlctError("bad_request", `The worker does not follow the protocol: ${what}.`, { status: 400 });
}
