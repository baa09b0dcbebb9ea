/**
 * The type of each body and each response, by its name in the components of openapi.json.
 *
 * tools/reference/openapi/ generates that file from these types, their comments, and the rows of the routes.
 */
import type { HealthOut } from "../protocol/health.ts";
import type * as holds from "../protocol/http/holds.ts";
import type * as requests from "../protocol/http/requests.ts";
import type * as runRequests from "../protocol/http/run-requests.ts";
import type * as responses from "../protocol/http/responses.ts";
import type * as config from "../protocol/http/config.ts";
import type { DefinitionsOut } from "../protocol/definitions.ts";
import type { LimitsOut } from "../protocol/limits.ts";
import type { SignInOut } from "../protocol/http/sign-in.ts";
import type * as inspection from "../protocol/http/inspection.ts";
import type * as values from "../protocol/large-values.ts";
import type * as queries from "../protocol/http/queries.ts";
import type * as runs from "../protocol/http/runs.ts";
import type { StreamOut } from "../runs/format/values/streams.ts";
import generated from "./openapi.json" with { type: "json" };

/** A JSON schema, with the keywords that describe its structure. */
export interface Schema {
  readonly $ref?: string;
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly [keyword: string]: unknown;
}

export const openapi = generated as { components: { schemas: object } };
export const schemas = openapi.components.schemas as Readonly<Record<BodyName | ResponseName, Schema>>;

export type BodyName = keyof Bodies;
export type BodyOf<N extends BodyName> = Bodies[N];
export type ResponseName = keyof Responses;

export interface Bodies {
  readonly Case: requests.CaseBody;
  readonly Select: requests.SelectBody;
  readonly Callback: requests.CallbackBody;
  readonly Make: requests.MakeBody;
  readonly CloseItem: requests.CloseItem;
  readonly If: requests.IfBody;
  readonly SendItem: requests.SendItem;
  readonly Bound: requests.BoundBody;
  readonly Limit: requests.LimitBody;
  readonly Need: requests.NeedBody;
  readonly Rest: requests.RestBody;
  readonly Journal: requests.JournalBody;
  readonly Spawn: requests.SpawnBody;
  readonly PutBody: requests.PutBody<unknown>;
  readonly PatchBody: requests.PatchBody;
  readonly LockBody: requests.LockBody;
  readonly HolderBody: requests.HolderBody;
  readonly PauseBody: requests.PauseBody;
  readonly ResumeBody: requests.ResumeBody;
  readonly ResumeAllBody: requests.ResumeAllBody;
  readonly BufferBody: requests.BufferBody;
  readonly CloseBody: requests.CloseBody;
  readonly PlainSelectBody: requests.PlainSelectBody;
  readonly SendBody: {
    /** Any JSON. */
    readonly Data?: unknown;
  };
  /** May be left out. */
  readonly EmptyBody: object;
  readonly BatchItem: requests.BatchItem;
  readonly BatchBody: requests.BatchBody;
  readonly LinesItem: requests.LinesItem;
  readonly LinesBody: { readonly Requests: readonly requests.LinesItem[] };
  readonly HoldBody: holds.HoldBody;
  readonly EndHoldBody: holds.EndHoldBody;
  readonly MemberBody: requests.MemberBody;
  readonly AddressBody: requests.AddressBody;
  readonly TransferBody: requests.TransferBody;
  readonly ConfigBody: config.ConfigBody;
  /** What the worker serves: Workflows, Schedules and more. See docs/api/sessions.md. */
  readonly SessionBody: object;
  /** Messages of the worker, each with its kind in Is. See docs/api/sessions.md. */
  readonly SessionMessages: readonly object[];

  readonly DefinitionBody: runRequests.DefinitionBody;
  readonly DefinitionsBody: runRequests.DefinitionsBody;
  readonly SetLimitBody: runRequests.SetLimitBody;
  readonly StartBody: runRequests.StartBody;
  readonly AskBody: runRequests.AskBody;
  readonly TellBody: runRequests.TellBody;
  readonly CancelBody: runRequests.CancelBody;
  readonly TerminateBody: runRequests.TerminateBody;
  readonly RetryRunBody: runRequests.RetryRunBody;
  readonly SettleBody: runRequests.SettleBody;
  readonly ResetBody: runRequests.ResetBody;
  readonly ResumeRunBody: runRequests.ResumeRunBody;
  readonly ForkBody: runRequests.ForkBody;
  readonly PreviewForkBody: runRequests.PreviewForkBody;
  readonly EndRunsBody: runRequests.EndRunsBody;
  readonly ResumeRunsBody: runRequests.ResumeRunsBody;
  readonly RetryRunsBody: runRequests.RetryRunsBody;
  readonly TellRunsBody: runRequests.TellRunsBody;
  readonly HeartbeatBody: runRequests.HeartbeatBody;
  readonly CompleteBody: runRequests.CompleteBody;
  readonly FailBody: runRequests.FailBody;
  readonly ReleaseBody: runRequests.ReleaseBody;
}

type State = Omit<responses.StateOut, "Lock" | "LockUntil" | "Attempt">;

/** A state that was delivered, with its lock. */
export interface Delivery extends responses.LeaseOut, State {
  /** The number of this delivery since the last commit. */
  readonly Attempt: number;
}

export interface Responses {
  readonly CaseOut: responses.CaseOut;
  readonly Result: responses.ResultOut;
  readonly SelectOut: responses.SelectOut;
  /** A state, without its lock. */
  readonly State: State;
  readonly HandOut: Delivery;
  readonly HandOuts: readonly Delivery[];
  readonly States: responses.StatesOut;
  readonly JournalOut: responses.JournalOut;
  readonly BufferOut: responses.BufferOut;
  readonly PutAnswer: responses.PutAnswerOut;
  /** With `wait`, the state as by poll if it became pending in that time. */
  readonly PutOrHandOut: Delivery | responses.PutAnswerOut;
  readonly Spawned: responses.SpawnedOut;
  readonly StateAnswer: responses.StateAnswerOut;
  readonly Resumed: responses.ResumedOut;
  readonly StateDeleted: { readonly ID: string; readonly Deleted: boolean };
  readonly Lease: responses.LeaseOut;
  readonly Leases: responses.LeasesOut;
  readonly LeaseOrHandOut: Delivery | responses.LeaseOut;

  readonly Channel: responses.ChannelOut;
  readonly Channels: responses.ChannelsOut;
  readonly ChannelsDeleted: responses.ChannelsDeletedOut;
  readonly ChannelDeleted: { readonly Chan: string; readonly Deleted: boolean };
  readonly BatchAnswer: {
    readonly Answers: readonly { readonly Status: number; readonly Index: number; readonly Body: unknown }[];
  };
  readonly Event: responses.EventOut;
  readonly Events: responses.EventsOut;

  readonly Node: responses.NodeOut;
  readonly Alarm: responses.AlarmOut;
  readonly Cluster: responses.ClusterOut;
  readonly Health: HealthOut;
  readonly Holds: holds.HoldsOut;
  readonly Member: { readonly ID: string; readonly Peer: string; readonly API: string };
  readonly MemberRemoved: { readonly ID: string; readonly Removed: boolean };
  readonly Config: config.ConfigOut;
  readonly ConfigChanged: config.ConfigChangedOut;
  readonly Leader: { readonly Leader: string };
  readonly Alive: { readonly Alive: boolean };
  readonly Ready: { readonly Ready: boolean };

  readonly MetricsText: string;
  /** A line of JSON for each request: Request, Status, Index, Warning, Body. */
  readonly BatchLines: string;
  /** A line of JSON for each message of the host, and an empty line every second. */
  readonly SessionLines: string;
  /** Server-sent events. `data` is an Event, `id` its index. */
  readonly EventStream: string;
  /** Server-sent events. `data` is one of the Values of a Stream. */
  readonly StreamEvents: string;
  /** @contentMediaType application/octet-stream */
  readonly Archive: string;
  readonly Document: object;
  readonly Problem: responses.ProblemOut;

  readonly Why: inspection.WhyOut;
  readonly History: inspection.HistoryOut;
  readonly Traffic: inspection.TrafficOut;
  readonly Waiters: inspection.WaitersOut;
  readonly Values: inspection.ValuesOut;
  readonly Findings: inspection.FindingsOut;
  readonly Groups: inspection.GroupsOut;
  readonly Timers: inspection.TimersOut;
  readonly TakeLimits: inspection.TakeLimitsOut;
  readonly Workers: runs.WorkersOut;
  readonly Queues: runs.QueuesOut;
  readonly Use: inspection.UseOut;
  readonly Namespaces: inspection.NamespacesOut;
  readonly Token: inspection.TokenOut;
  readonly SignIn: SignInOut;

  readonly Run: runs.RunOut;
  readonly RunError: runs.ErrorOut;
  readonly RunLimit: runs.LimitWaitOut;
  readonly RunRecord: runs.RecordOut;
  readonly Runs: runs.RunsOut;
  readonly FoundRuns: queries.FoundRunsOut;
  readonly RunCount: queries.RunCountOut;
  readonly Timeline: runs.TimelineOut;
  readonly Stream: StreamOut;
  readonly Definitions: DefinitionsOut;
  readonly DeclaredLimits: LimitsOut;
  readonly Tasks: readonly runs.TaskOut[];
  readonly Heartbeat: runs.HeartbeatOut;
  readonly TaskEnd: runs.TaskEndOut;
  readonly Told: runs.ToldOut;
  readonly RunResult: runs.RunResultOut;
  readonly Answered: runs.AnsweredOut;
  readonly Retried: runs.RetryOut;
  readonly Forked: runs.ForkedOut;
  readonly RunsChanged: runs.RunsChangedOut;

  readonly ValueStore: values.ValueStoreOut;
  readonly Sweep: values.SweepOut;
  readonly ValueKey: values.ValueKeyOut;
  /** @contentMediaType application/octet-stream */
  readonly ValueBytes: string;
}
