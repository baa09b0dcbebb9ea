/**
 * Schemas of answers: for /openapi.json, and for tests that hold real answers against them. Their types: answers.ts.
 * Request bodies: bodies.ts.
 */
import { errorCodes } from "../protocol/errors.js";
import { eventTypes } from "../select/outcome.js";
import type {
  AlarmOut,
  CaseOut as CaseAnswer,
  ChannelOut,
  EventOut,
  Json,
  NodeOut,
  ResultOut,
  SelectOut as SelectAnswer,
  SpawnedOut,
  StateOut,
} from "../protocol/answers.js";
import { ref } from "./bodies.js";
import { Type, type Schema, type Static } from "./schema.js";
import type { CallbackBody } from "../protocol/requests.js";

export const text = Type.String();
export const whole = Type.Integer();
export const ms = Type.Integer({ description: "Unix milliseconds." });
export const yes = Type.Boolean();
export const maybe = Type.Optional;
const op = Type.Enum([1, 2, 3, 4]);
export const status = Type.Enum(["waiting", "pending", "running", "done", "failed", "paused"], { type: "string" });
const chan = Type.Unsafe<string | number | null>({ type: ["string", "number", "null"] });
export const cursor = Type.Unsafe<string | null>({
  type: ["string", "null"],
  description: "Pass it as cursor for the rest; null at the end.",
});
const json = (description = "Any JSON, exactly as it was put.") => maybe(Type.Unsafe<Json>({ description }));
export const list = <T extends Schema>(items: T) => Type.Unsafe<readonly Static<T>[]>({ type: "array", items });

// --------------------------------------------------------------------------------------------------------- states

const Result = Type.Object({
  Select: text,
  Case: whole,
  Op: op,
  Chan: maybe(chan),
  Data: json("Only of a receive."),
  Ok: yes,
  /** A receive on a closed, drained channel. */
  Closed: maybe(yes),
  /** A send that met a closed channel. */
  Error: maybe(Type.Unsafe<"closed">({ const: "closed" })),
  At: ms,
  /** Log index of the entry in which the select resolved. */
  Index: whole,
});

const CaseOut = Type.Object({ Op: op, Chan: maybe(chan), Data: json(), At: maybe(ms), NotBefore: maybe(ms) });

const SelectOut = Type.Object({
  ID: text,
  Cases: list(ref<CaseAnswer>("CaseOut")),
  Choice: Type.Enum(["random", "order"]),
  Result: maybe(ref<ResultOut>("Result")),
});

const stateMembers = {
  ID: text,
  Data: json(),
  Selects: list(ref<SelectAnswer>("SelectOut")),
  /** In the order in which the selects resolved; processed ones are gone. */
  Results: list(ref<ResultOut>("Result")),
  Callback: maybe(ref<CallbackBody>("Callback")),
  Vars: maybe(Type.Unsafe<{ readonly [key: string]: Json }>({ type: "object" })),
  Labels: maybe(Type.Unsafe<{ readonly [name: string]: string }>({ type: "object", additionalProperties: text })),
  Priority: maybe(whole),
  /** Only if the state has a limit of its own. */
  AttemptsMax: maybe(whole),
  /** Entries of its journal, if it has one. */
  JournalLength: maybe(whole),
  /** Changes when entries of the journal are dropped. */
  JournalID: maybe(whole),
  Status: status,
  /** Grows by one with each log entry that changes the state. */
  Version: whole,
  CreatedAt: ms,
  UpdatedAt: ms,
  PausedReason: maybe(text),
  LastError: maybe(text),
  LastErrorAt: maybe(ms),
  /** When a callback that failed is repeated. */
  NextCallAt: maybe(ms),
  /** What the last holder sent with its heartbeats. */
  LastDetails: json(),
};
const leaseMembers = { Lock: text, LockUntil: ms };
const holderMembers = { ...leaseMembers, Attempt: whole };
const State = Type.Object(stateMembers);
const HandOut = Type.Object({ ...stateMembers, ...holderMembers });
const Lease = Type.Object(leaseMembers);
const Leases = Type.Object({ Leases: list(Type.Object({ ID: text, ...leaseMembers })), Cursor: cursor });
const Holder = Type.Partial(Type.Object(holderMembers));

const JournalOut = Type.Object({
  ID: text,
  From: whole,
  Entries: list(Type.Unsafe<Json>({})),
  JournalLength: whole,
  JournalID: whole,
  Version: whole,
});
const States = Type.Object({
  States: list(ref<StateOut>("State")),
  Cursor: cursor,
  Counts: maybe(
    Type.Object({ waiting: whole, pending: whole, running: whole, done: whole, failed: whole, paused: whole }),
  ),
  Complete: maybe(yes),
  Minutes: maybe(list(Type.Object({ At: ms, Started: whole, Ended: whole }))),
});

const StateAnswer = Type.Object({ ID: text, Status: status, Version: whole });

const Resumed = Type.Object({ Resumed: whole, Cursor: cursor });

const Spawned = Type.Union([StateAnswer, Type.Object({ ID: text, Code: Type.Unsafe<"exists">({ const: "exists" }) })]);

const PutAnswer = Type.Object({
  ...StateAnswer.properties,
  CreatedAt: ms,
  UpdatedAt: ms,
  JournalLength: stateMembers.JournalLength,
  ...Holder.properties,
  Spawned: maybe(list(ref<SpawnedOut>("Spawned"))),
});

// ------------------------------------------------------------------------------------------------------- channels

const Channel = Type.Object({
  Chan: text,
  Buffer: whole,
  /** Values in the buffer. */
  Values: whole,
  Senders: whole,
  Receivers: whole,
  Closed: yes,
  /** From cluster version 2 on. */
  ClosedAt: maybe(ms),
  OldestWaiter: Type.Unsafe<number | null>({
    type: ["integer", "null"],
    description: "Since when it waits, unix milliseconds.",
  }),
  /** IDs of states. The channel goes with the last of them. */
  Owners: maybe(list(text)),
});

const ChannelsDeleted = Type.Object({ Deleted: whole, Cursor: cursor });

const Channels = Type.Object({ Channels: list(ref<ChannelOut>("Channel")), Cursor: cursor });

// --------------------------------------------------------------------------------------------------------- events

const Event = Type.Object({
  Index: whole,
  At: ms,
  Type: Type.Enum([...eventTypes], { type: "string" }),
  ID: maybe(text),
  Chan: maybe(text),
  Status: maybe(status),
  Version: maybe(whole),
});

const Events = Type.Object({ Events: list(ref<EventOut>("Event")) });

// ----------------------------------------------------------------------------------------------------- operations

const Alarm = Type.Object({ Kind: text, Since: ms, About: text });

const Node = Type.Object({
  ID: text,
  Address: text,
  /** Where the other members reach it. */
  Peer: text,
  /** `learner`: it catches up and does not vote yet. */
  Role: Type.Enum(["leader", "follower", "candidate", "preCandidate", "learner"], { type: "string" }),
  Voter: yes,
  /** Random name of its data directory; empty if the node has never been heard of. */
  Instance: text,
  Term: whole,
  Leader: Type.Unsafe<string | null>({ type: ["string", "null"] }),
  LastIndex: whole,
  CommitIndex: whole,
  AppliedIndex: whole,
  FlushedIndex: whole,
  LagMs: Type.Number(),
  DBBytes: whole,
  ClockSkewMs: Type.Number(),
  Reachable: yes,
  At: ms,
  Version: text,
  StateHash: maybe(Type.Object({ Index: whole, Hash: text })),
  /** Bytes that may still be written to the disk with the data directory. */
  DiskFreeBytes: maybe(whole),
  /** The kinds of alarms: docs/operations.md. */
  Alarms: list(ref<AlarmOut>("Alarm")),
});

const Cluster = Type.Object({
  ID: text,
  /** What members write: docs/upgrades.md. */
  ClusterVersion: whole,
  Nodes: list(ref<NodeOut>("Node")),
  /** IDs of former members, which cannot be used again. */
  Removed: list(text),
  /** A change of the members is not committed yet. */
  Changing: yes,
});

const Problem = Type.Object({
  type: Type.String({ format: "uri-reference" }),
  title: text,
  status: whole,
  code: Type.Enum([...errorCodes], { type: "string" }),
  detail: maybe(text),
  instance: maybe(text),
  /** Why there is no lock, or what exists. */
  reason: maybe(text),
});

/** Every answer by its name in the components of /openapi.json. */
export const answerSchemas = {
  CaseOut,
  Result,
  SelectOut,
  State,
  HandOut,
  HandOuts: list(ref("HandOut")),
  States,
  JournalOut,
  PutAnswer,
  PutOrHandOut: Type.Union([ref("HandOut"), ref("PutAnswer")], {
    description: "With `wait`, the state as by poll if it became pending in that time.",
  }),
  Spawned,
  StateAnswer,
  Resumed,
  StateDeleted: Type.Object({ ID: text, Deleted: yes }),
  Lease,
  Leases,
  LeaseOrHandOut: Type.Union([ref("HandOut"), ref("Lease")]),
  Channel,
  Channels,
  ChannelsDeleted,
  ChannelDeleted: Type.Object({ Chan: text, Deleted: yes }),
  BatchAnswer: Type.Object({ Answers: list(Type.Object({ Status: whole, Index: whole, Body: Type.Unknown() })) }),
  Event,
  Events,
  Node,
  Alarm,
  Cluster,
  Member: Type.Object({ ID: text, Peer: text, API: text }),
  MemberRemoved: Type.Object({ ID: text, Removed: yes }),
  Leader: Type.Object({ Leader: text }),
  Alive: Type.Object({ Alive: yes }),
  Ready: Type.Object({ Ready: yes }),
  MetricsText: text,
  BatchLines: Type.String({ description: "A line of JSON for each request: Request, Status, Index, Warning, Body." }),
  EventStream: Type.String({ description: "Server-sent events. `data` is an Event, `id` its index." }),
  StreamEvents: Type.String({ description: "Server-sent events. `data` is one of the Values of a Stream." }),
  Archive: Type.String({ contentMediaType: "application/octet-stream" }),
  Document: Type.Unsafe({ type: "object" }),
  Problem,
};
