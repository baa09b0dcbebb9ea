/**
 * Schemas of the answers of docs/api/runs.md. Their types: protocol/runs.ts.
 */
import type { Json } from "../../protocol/answers.js";
import { limitKinds } from "../../protocol/limits.js";
import { problemCodes, recordKinds, recordStatuses, runStatuses } from "../../protocol/runs.js";
import type { ErrorOut, LimitWaitOut, RecordOut } from "../../protocol/runs.js";
import { ref } from "../bodies.js";
import { cursor, list, maybe, ms, text, whole, yes } from "../contract.js";
import { Type, type Schema, type Static } from "../schema.js";

const json = (description: string) => maybe(Type.Unsafe<Json>({ description }));
const byName = <T extends Schema>(value: T) =>
  Type.Unsafe<{ readonly [name: string]: Static<T> }>({ type: "object", additionalProperties: value });
const about = (description: string) => maybe(Type.String({ description }));
const error = ref<ErrorOut>("RunError");
const limit = maybe(ref<LimitWaitOut>("RunLimit"));
const records = list(ref<RecordOut>("RunRecord"));
export const problemCode = Type.Enum(problemCodes, { type: "string" });

const RunError = Type.Object({
  Message: text,
  Code: maybe(text),
  Details: json("Any JSON."),
  Cause: maybe(error),
  Class: about("The class of what the code threw."),
  Frames: maybe(
    Type.Unsafe<readonly string[]>({
      ...list(text),
      description: "The stack frames of the user's code, the innermost first.",
    }),
  ),
});

const RunLimit = Type.Object(
  {
    Name: text,
    Kind: Type.Enum(limitKinds, { type: "string" }),
    Key: maybe(text),
    Message: text,
    Value: about("The value that applies, such as 5 or 100/15m."),
    Declared: about("The value of the definition."),
    InUse: maybe(whole),
    Place: maybe(Type.Integer({ description: "From 1. If it is absent, more than Ahead runs are ahead." })),
    Ahead: maybe(whole),
    Waiting: maybe(whole),
    HeldUntil: maybe(ms),
    UnservedSince: maybe(ms),
    Holders: maybe(list(Type.Object({ ID: text }))),
  },
  { description: "The limit that the run waits for. A list has only its name, kind and key." },
);

const RunSummary = Type.Object({
  ID: text,
  Type: Type.String({ description: "The workflow, or the queue of a task." }),
  Status: Type.Enum(runStatuses, { type: "string" }),
  CodeVersion: about("Absent until a worker has chosen it."),
  Activity: about("Only of a task."),
  Parent: about("The run that has started this one."),
  Labels: maybe(byName(text)),
  Priority: maybe(whole),
  CreatedAt: ms,
  UpdatedAt: ms,
  EndedAt: maybe(ms),
  Version: Type.Integer({ description: "Grows with each change. Pass it as after to wait for the next one." }),
  Error: maybe(error),
  Problem: maybe(
    Type.Object(
      { Code: problemCode, Message: text, Since: ms, Op: maybe(text), NextAt: maybe(ms) },
      { description: "Why the run does not go on." },
    ),
  ),
  Limit: limit,
  PausedReason: maybe(text),
  Codec: about("The codec that hides the data of this run from the nodes."),
});

const Run = Type.Object({
  ...RunSummary.properties,
  Input: json("Absent if there was none, or it was not kept."),
  Output: json("Of a completed run."),
  Vars: maybe(byName(Type.Unsafe<Json>({}))),
  ForkOf: maybe(text),
  Worker: about("The worker that has it now."),
  Streams: maybe(byName(whole)),
  Now: records,
});

const Counts = Type.Object({
  ...{ pending: whole, running: whole, waiting: whole, paused: whole },
  ...{ completed: whole, failed: whole, cancelled: whole, terminated: whole, retrying: whole },
  owed: maybe(whole),
});

const Attempt = Type.Object({
  Attempt: whole,
  StartedAt: maybe(ms),
  EndedAt: maybe(ms),
  Worker: maybe(text),
  Error: error,
});

const Case = Type.Object({
  Op: Type.Enum(["recv", "send", "time", "default"]),
  Chan: maybe(Type.Union([text, Type.Null()])),
  Inbox: about("The name of the inbox, if Chan has only its fingerprint."),
});

const tokens = maybe(Type.Object({ Input: whole, Output: whole }, { description: "Of model calls of an agent." }));

const RunRecord = Type.Object({
  Op: Type.String({ description: "Unique within the run. 3.2 is the second operation of the thread that 3 started." }),
  Kind: Type.Enum(recordKinds, { type: "string" }),
  Name: maybe(text),
  Status: Type.Enum(recordStatuses, { type: "string" }),
  StartedAt: maybe(ms),
  EndedAt: maybe(ms),
  QueuedMs: maybe(whole),
  Attempt: maybe(whole),
  AttemptAt: maybe(ms),
  Attempts: maybe(list(Attempt)),
  Worker: maybe(text),
  DueAt: maybe(ms),
  Cases: maybe(list(Case)),
  Case: maybe(whole),
  Child: maybe(text),
  From: about("The run or the token that has sent a message. Writers of the raw channel can forge it."),
  SentAt: maybe(ms),
  Output: json("Of start: the input. Of a step that runs: its last heartbeat. Otherwise what the code got."),
  Cut: maybe(Type.Integer({ description: "Output is the beginning of a JSON text with so many characters." })),
  Tokens: tokens,
  Error: maybe(error),
  Past: maybe(Type.Unsafe<true>({ const: true, description: "It belongs to an iteration that has ended." })),
  Iteration: maybe(whole),
  Problem: maybe(problemCode),
  Limit: limit,
});

const StreamValue = Type.Object({
  Offset: whole,
  Value: Type.Unsafe<Json>({}),
  Dates: maybe(list(list(Type.Union([text, whole])))),
  Step: Type.String({ description: "The Op of the step. Empty if a worker of release 0.2.0 has published the value." }),
  StepName: text,
  Attempt: Type.Integer({ description: "The values of earlier attempts of this step are void." }),
  Run: text,
  Voids: maybe(list(Type.String({ description: "The Op of a step or a loop whose earlier values are void." }))),
});

const Stream = Type.Object({
  Run: Type.String({ description: "Tells this run from others with its ID. Pass it as run." }),
  Values: list(StreamValue),
  Batches: maybe(list(Type.Object({ Offset: whole, Encoded: Type.Object({ codec: text, bytes: text }) }))),
  Next: Type.Integer({ description: "Pass it as from." }),
  More: yes,
  Ended: yes,
});

const { Op, Kind, Name, Status, Child } = RunRecord.properties;
const again = list(Type.Object({ ID: text, Op, Kind, Name, Status, Child, Keys: Type.Enum(["same", "new"]) }));

export const runSchemas = {
  Run,
  RunError,
  RunLimit,
  RunRecord,
  Runs: Type.Object({ Runs: list(RunSummary), Cursor: cursor, Counts: maybe(Counts), Complete: maybe(yes) }),
  Timeline: Type.Object({
    ID: text,
    Records: records,
    Totals: maybe(list(Type.Object({ Name: text, Count: whole, Ms: whole, Tokens: tokens }))),
    Missing: maybe(list(Type.Enum(["times", "steps"]))),
    Version: whole,
    Cursor: cursor,
  }),
  Stream,
  Tasks: list(
    Type.Object({
      ...{ ID: text, Activity: text, Input: Type.Unsafe<Json>({}), Attempt: whole, IdempotencyKey: text },
      ...{ LastDetails: Type.Unsafe<Json>({}), Headers: byName(text), Lock: text, LockUntil: ms, LeaseMs: whole },
      ...{ TimeoutMs: maybe(Type.Number()), HeartbeatMs: maybe(Type.Number()) },
    }),
  ),
  Heartbeat: Type.Object({ Cancelled: yes, Reason: maybe(text), LockUntil: ms, LeaseMs: whole }),
  TaskEnd: Type.Object({ ID: text, Status: RunSummary.properties.Status }),
  Told: Type.Object({ ID: text, Inbox: text, Created: Type.Optional(yes) }),
  Retried: Type.Object({
    ID: text,
    DryRun: yes,
    Again: again,
    MaybeAgain: again,
    Owed: maybe(list(text)),
    Complete: yes,
  }),
  RunsChanged: Type.Object({
    DryRun: yes,
    Changed: list(text),
    Refused: list(Type.Object({ ID: text, Error: error })),
    Cursor: cursor,
  }),
};
