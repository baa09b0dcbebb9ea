/**
 * The schemas of what a worker sends. reading.ts checks each body with them, and docs/api/sessions.md lists them.
 */
import type { SchemaObject } from "ajv";
import { SlctError } from "../../../../sdk/values/errors.ts";
import type { Command, WorkerMessage } from "./messages.ts";

type Fields = Readonly<Record<string, SchemaObject>>;

export const protocolVersion = 1;
/** Workflows, schedules and windows of one session, each. A worker has one poll for each name. */
const declaredMax = 500;
const activitiesMax = 10_000;
const concurrencyMax = 10_000;
const leaseMs = { minimum: 1000, maximum: 3_600_000 };
/**
 * The deepest nesting of a value, as in the rest of the API. Code that copies or checks a value uses the stack for each
 * level.
 */
export const levelsMax = 64;

export const name = { type: "string", minLength: 1, maxLength: 1024 };
export const text = { type: "string" };
export const flag = { type: "boolean" };
export const whole = { type: "integer" };
export const count = { type: "integer", minimum: 0 };
export const ms = { type: "number", minimum: 0 };
export const record = { type: "object" };
export const texts = { type: "object", additionalProperties: text };
export const listOf = (items: SchemaObject, more: SchemaObject = {}) => ({ type: "array", items, ...more });
export const oneOf = (...values: readonly unknown[]) => ({ enum: values });

export function object(required: Fields, optional: Fields = {}): SchemaObject {
  return { type: "object", required: Object.keys(required), properties: { ...required, ...optional } };
}

export function union(tag: string, kinds: Fields): SchemaObject {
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
export const error = { $ref: "error" };
export const errorSchema = object({ Message: text }, { Code: text, ...trace, Cause: error, MaybeDone: flag });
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
const stepLimits = listOf(object({ limit: name }, { key: text, name, weight: ms }));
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
    Receipt: flag,
    Result: name,
    ResultOf: name,
    Take: needs,
    After: ms,
    Idle: ms,
    At: ms,
  },
);

const commands: Record<Command["Do"], SchemaObject> = {
  step: object(
    { Op: name, Name: name },
    {
      Options: object({}, { ...stepOptions, concurrency: stepLimits, rate: stepLimits }),
      Args: { ...name, maxLength: 64 },
      Checkpoint: flag,
      Handling: flag,
      KeyOf: name,
    },
  ),
  select: object({ Op: name, Cases: listOf(wireCase) }, { Choice: oneOf("random", "order"), Group: name }),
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
  drop: object({ Op: name }, { Return: flag, Unread: flag, Unanswered: flag }),
  finish: object({ Op: name }, { Failed: flag }),
  reply: object({ Op: name }, { Error: error }),
  refuse: object({ Op: name, Message: text }),
  defer: object({ Op: text, Key: name }),
  since: object({ Op: text, Version: name, Value: flag }),
  free: object({ Value: name }),
  report: object({ Message: text }),
  forgo: object({ Quirks: listOf(oneOf("hiddenResults", "sentFields", "stoppedWork")) }),
  vars: object({ Value: record }),
  headers: object({ Value: texts }),
  next: object({ Key: name }, { Done: flag, ...outcome, Left: name, GivenUp: listOf(name) }),
  end: object({}, outcome),
  bug: object({ Message: text }, { ...trace, Cause: error, Shielded: flag }),
};
export const command = { ...union("Do", commands), properties: { Place: name } };

const messages: Record<WorkerMessage["Is"], SchemaObject> = {
  turns: object({ N: count, Turns: listOf(listOf(command), { minItems: 1 }) }),
  ended: object({ N: count }, { Notes: record, Writes: text, Error: error, Final: flag, RetryAfter: ms, Counts: flag }),
  heartbeat: object({ N: count }, { Queued: flag, Begun: flag }),
  returned: object({ N: count }),
  publish: object({ N: count, Stream: text }, { Confirm: flag, WithResult: flag }),
  fields: object({ N: count }),
  input: object({ N: count }, { Problem: text }),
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
    Timeout: ms,
    Priority: whole,
    Keep: oneOf("timeline", "result"),
    Labels: listOf(name),
    Migrate: flag,
    IdempotencyKeys: oneOf("random", "id"),
    Concurrency: limitsOf(count),
    Rate: limitsOf(name),
    RequireCodec: flag,
  },
);
const starters = listOf(object({ Name: name, Workflow: name, Options: record }, { Version: name }), {
  maxItems: declaredMax,
});
export const hello = object(
  { Epochs: { const: true } },
  {
    Workflows: listOf(workflow, { maxItems: declaredMax }),
    Activities: listOf(object({ Queue: name, Name: name }), { minItems: 1, maxItems: activitiesMax }),
    Protocol: { const: protocolVersion },
    Schedules: starters,
    Batches: starters,
    Debounces: starters,
    Namespace: name,
    Concurrency: { ...count, minimum: 1, maximum: concurrencyMax },
    Cached: count,
    Lease: { ...ms, ...leaseMs },
    Resumed: flag,
    Attempts: listOf(name),
    Scheduler: flag,
    Codec: flag,
    Reports: listOf(name),
    Check: object({}, { Types: listOf(name), Ignore: listOf(name), Samples: count }),
  },
);

export const message = union("Is", messages);
/** What the host needs of a message to find its question. */
export const envelope = union("Is", {
  ...Object.fromEntries(Object.keys(messages).map((kind) => [kind, object({ N: count })])),
  turns: object({ N: count, Turns: listOf({ type: "array" }, { minItems: 1 }) }),
  evict: object({}),
  stop: object({}),
});

/** The error for a worker that does not follow the protocol. */
export function wrong(what: string): SlctError {
  return new SlctError("bad_request", `The worker does not follow the protocol: ${what}.`, { status: 400 });
}
