/** The types that are written out for the SDK say the same as the schemas. The compiler checks it. */
import { expectTypeOf, test } from "vitest";
import type * as answers from "../../protocol/answers.js";
import type { BodyOf, bodySchemas } from "../../api/bodies.js";
import type { answerSchemas } from "../../api/contract.js";
import type * as requests from "../../protocol/requests.js";
import type { Schema, Static } from "../../api/schema.js";
import type { inspectionSchemas } from "../../api/openapi/inspection.js";
import type { runSchemas } from "../../api/openapi/runs.js";
import type * as inspection from "../../protocol/inspection.js";
import type * as runs from "../../protocol/runs.js";
import type { StreamOut } from "../../protocol/streams.js";

interface Bodies {
  Case: requests.CaseBody;
  Select: requests.SelectBody;
  Callback: requests.CallbackBody;
  Make: requests.MakeBody;
  CloseItem: requests.CloseItem;
  Journal: requests.JournalBody;
  Spawn: requests.SpawnBody;
  PutBody: requests.PutBody<unknown>;
  PatchBody: requests.PatchBody;
}

interface Answers {
  CaseOut: answers.CaseOut;
  Result: answers.ResultOut;
  SelectOut: answers.SelectOut;
  State: Omit<answers.StateOut, "Lock" | "LockUntil" | "Attempt">;
  HandOut: answers.StateOut & Required<Pick<answers.StateOut, "Lock" | "LockUntil" | "Attempt">>;
  States: answers.StatesOut;
  JournalOut: answers.JournalOut;
  PutAnswer: answers.PutAnswerOut;
  Spawned: answers.SpawnedOut;
  StateAnswer: answers.StateAnswerOut;
  Resumed: answers.ResumedOut;
  Lease: answers.LeaseOut;
  Channel: answers.ChannelOut;
  Channels: answers.ChannelsOut;
  ChannelsDeleted: answers.ChannelsDeletedOut;
  Event: answers.EventOut;
  Events: answers.EventsOut;
  Node: answers.NodeOut;
  Alarm: answers.AlarmOut;
  Cluster: answers.ClusterOut;
}

interface Inspections {
  Why: inspection.WhyOut;
  History: inspection.HistoryOut;
  Traffic: inspection.TrafficOut;
  Waiters: inspection.WaitersOut;
  Values: inspection.ValuesOut;
  Findings: inspection.FindingsOut;
  Groups: inspection.GroupsOut;
  Timers: inspection.TimersOut;
  Workers: runs.WorkersOut;
  Queues: runs.QueuesOut;
  Token: inspection.TokenOut;
}

interface Runs {
  Run: runs.RunOut;
  RunError: runs.ErrorOut;
  RunLimit: runs.LimitWaitOut;
  RunRecord: runs.RecordOut;
  Runs: runs.RunsOut;
  Timeline: runs.TimelineOut;
  Stream: StreamOut;
  Retried: runs.RetryOut;
  Tasks: readonly runs.TaskOut[];
  Heartbeat: runs.HeartbeatOut;
  TaskEnd: runs.TaskEndOut;
  RunsChanged: runs.RunsChangedOut;
}

type Flat<T> = { readonly [Name in keyof T]: T[Name] };
type Same<A, B> = (<T>() => T extends Flat<A> ? 1 : 2) extends <T>() => T extends Flat<B> ? 1 : 2 ? true : false;
/** The names whose type differs from the schema. */
type Different<Types, Schemas> = {
  [Name in keyof Types]: Name extends keyof Schemas
    ? Schemas[Name] extends Schema
      ? Same<Types[Name], Static<Schemas[Name]>> extends true
        ? never
        : Name
      : Name
    : Name;
}[keyof Types];

test("types and schemas agree", () => {
  expectTypeOf<Different<Bodies, typeof bodySchemas>>().toBeNever();
  expectTypeOf<Different<Inspections, typeof inspectionSchemas>>().toBeNever();
  expectTypeOf<Different<Runs, typeof runSchemas>>().toBeNever();
  // These schemas also take null, and numbers for versions.
  expectTypeOf<keyof runs.StartBody>().toEqualTypeOf<keyof BodyOf<"StartBody">>();
  expectTypeOf<keyof runs.TellBody>().toEqualTypeOf<keyof BodyOf<"TellBody">>();
  expectTypeOf<runs.StartBody>().toExtend<BodyOf<"StartBody">>();
  expectTypeOf<Different<Answers, typeof answerSchemas>>().toBeNever();
});
