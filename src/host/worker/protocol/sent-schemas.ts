/**
 * The schemas of what the host sends. docs/api/sessions.md lists them, and the tests of the host check each line with them.
 *
 * The compiler keeps their fields equal to those of the types in messages.ts.
 */
import type { SchemaObject } from "ajv";
import type { WorkerAnswer, HostMessage, RunStart, TaskOrder } from "./messages.ts";
import { count, error, flag, listOf, ms, name, object, oneOf, record, text, texts, union } from "./schemas.ts";

type FieldsOf<T> = Record<Exclude<keyof T, "Is">, SchemaObject>;
type Kind = HostMessage["Is"];

const anything = {};
const yes = { const: true };
const number = { ...count, minimum: 1 };

/** All fields are required, except those that `optional` names. */
function objectOf<T>(fields: FieldsOf<T>, ...optional: readonly (keyof T)[]): SchemaObject {
  const required = Object.keys(fields).filter((field) => !optional.includes(field as keyof T));
  return { ...object({}, fields), required };
}

function eventOf(schema: SchemaObject): SchemaObject {
  const properties = { ...(schema["properties"] as object), At: ms, Epoch: number };
  return { ...schema, properties, required: [...(schema["required"] as string[]), "At"] };
}

const start = objectOf<RunStart>(
  {
    ID: text,
    Workflow: name,
    Version: name,
    Input: anything,
    Headers: texts,
    Seed: text,
    Older: listOf(object({ Version: text, In: text })),
    ScheduledAt: ms,
    Unaccepted: yes,
    Quirks: listOf(text),
    Retried: yes,
  },
  "ScheduledAt",
  "Unaccepted",
  "Quirks",
  "Retried",
);
const answer: FieldsOf<WorkerAnswer> = {
  Op: name,
  Branch: text,
  Case: count,
  Value: anything,
  Headers: texts,
  By: text,
  From: text,
  Closed: yes,
  Returned: yes,
  Writes: text,
  Error: error,
};

/** By the field that tells an event from the others. */
export const events = {
  Start: eventOf(object({ Start: start })),
  Op: eventOf(object({ Op: name }, answer)),
  Cancel: eventOf(object({ Cancel: error })),
  Undo: eventOf(object({ Undo: name })),
  Widen: eventOf(object({ Widen: name, Items: number })),
};
export const event = { anyOf: Object.values(events) };

type Of<Is extends Kind> = Extract<HostMessage, { Is: Is }>;
const task = objectOf<TaskOrder>(
  { ID: text, Queue: name, Activity: name, Input: anything, Headers: record, Never: listOf(text) },
  "Never",
);
const question = object({ N: number });

const messages: Record<Kind | "turns", SchemaObject> = {
  session: objectOf<Of<"session">>({ Session: text, BytesMax: number, Reports: yes }, "Reports"),
  turns: object(
    { N: number, Run: number, Replay: flag, Turns: listOf(listOf(event, { minItems: 1 }), { minItems: 1 }) },
    { Moved: text },
  ),
  attempt: objectOf<Of<"attempt">>(
    {
      N: number,
      Run: number,
      Op: name,
      Task: task,
      ID: text,
      Attempt: number,
      Key: text,
      LastDetails: anything,
      AwaitsBegin: yes,
    },
    ...(["Run", "Op", "Task", "LastDetails", "AwaitsBegin"] as const),
  ),
  input: objectOf<Of<"input">>({ N: number, ID: text, Value: anything, Timeout: ms }, "Timeout"),
  fields: objectOf<Of<"fields">>({ N: number, Value: anything, Fields: listOf(name) }),
  abort: question,
  stored: question,
  saved: question,
  forget: objectOf<Of<"forget">>({ Run: number }),
  log: objectOf<Of<"log">>({ Level: oneOf("debug", "info", "warn", "error"), Text: text }),
  report: objectOf<Of<"report">>({ Report: record }),
  left: objectOf<Of<"left">>({ ID: text, Workflow: text, Result: text, Error: error }, "Error"),
  attempted: objectOf<Of<"attempted">>({ Workflow: text, Step: text, Result: text, For: ms }),
  polled: objectOf<Of<"polled">>({ Result: text }),
  load: objectOf<Of<"load">>({ Slots: number, Running: count }),
  end: objectOf<Of<"end">>({ Code: text, Reason: text }),
};
export const hostMessage = union("Is", messages);
