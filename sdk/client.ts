/**
 * `slct/client`: a typed client of the service. It needs nothing but `fetch`, and is faster with `node:http`.
 */
import { Histories } from "./values/stored/histories.ts";
import { pageReader } from "./client/runs/histories.ts";
import { tokenNameOf, withAccess, type Access } from "./client/runs/access.ts";
import { channelCalls, type ChannelCalls } from "./client/states/channels.ts";
import { checkOptions } from "./values/options.ts";
import { checked, codecKind, transportKinds, warnerOf } from "./client/checks.ts";
import { codecList, type Codec, type Codecs } from "./values/codecs/codec.ts";
import { eventCalls, type EventCalls } from "./client/states/events.ts";
import { handleCalls, type HandleCalls } from "./client/runs/handles.ts";
import type { ClientInterceptor } from "./values/intercept.ts";
import { holdCalls, type HoldCalls } from "./client/holds.ts";
import { operationCalls, type OperationCalls } from "./client/operations.ts";
import { callable, listOf, record, type KindsOf } from "./values/options.ts";
import { workflowCalls, type WorkflowCalls } from "./client/runs/workflows.ts";
import { randomHex, Requester } from "./client/http/request.ts";
import { largeValueCalls, valueStoreOver, type LargeValueCalls } from "./client/large-values.ts";
import { limitCalls, type LimitCalls } from "./client/runs/limits.ts";
import { runCalls, type RunCalls } from "./client/runs/runs.ts";
import { stateCalls, type StateCalls } from "./client/states/states.ts";
import { takeCalls, type TakeCalls } from "./client/states/takes.ts";
import { withTarget } from "./client/http/target.ts";
import { Transport, type TransportOptions } from "./client/http/transport.ts";

export { after, at, otherwise, recv, send } from "./values/cases.ts";
export type {
  Case,
  CaseOptions,
  Cases,
  ComputedCases,
  Fired,
  OptionalCase,
  Received,
  Selected,
  Sent,
} from "./values/cases.ts";
export { take } from "./values/take.ts";
export type { Need, Place, Taken } from "./values/take.ts";
export type { PutLimitOptions, TakeOptions } from "./client/states/takes.ts";
export { registerForm } from "./values/stored/classes.ts";
export type { ClassForm, RegisteredClasses, Restored } from "./values/stored/classes.ts";
export { channel } from "./values/channel.ts";
export type {
  Channel,
  ChannelLike,
  EndOf,
  SchemaInput,
  SchemaIssue,
  SchemaOutput,
  SchemaResult,
  StandardSchema,
} from "./values/channel.ts";
export type {
  AnyChannel,
  CloseOptions,
  ListChannelsOptions,
  SelectOptions,
  WaitOptions,
} from "./client/states/channels.ts";
export { systemClock } from "./client/clock.ts";
export type { Clock } from "./client/clock.ts";
export { encrypted, packed } from "./values/codecs/codec.ts";
export type { Codec, Codecs, EncryptionOptions } from "./values/codecs/codec.ts";
export { durationMs } from "./client/duration.ts";
export type { Duration } from "./values/duration.ts";
export { Failure, isSlctError, SlctError } from "./values/errors.ts";
export type { FailureOptions, SlctErrorCode } from "./values/errors.ts";
export type { Completion, FailedIteration, Fields, JournalEntry, LoopFrame } from "../runs/format/run.ts";
export type { MapNote, Notes, Outcome, RunHeaders, Stored, Try, WrittenError } from "../runs/format/run.ts";
export type { EventsOptions, ListEventsOptions } from "./client/states/events.ts";
export { isHandedOut } from "./client/states/states.ts";
export type {
  GetOptions,
  JournalHead,
  ListStatesOptions,
  PollOptions,
  PutOptions,
  ResumeFilter,
  StateFilter,
  StateOptions,
  WholeState,
} from "./client/states/states.ts";
export type { FoundRunOut, FoundRunsOut, RunCountOut, RunGroupOut } from "../protocol/http/queries.ts";
export type { DefinitionRef } from "./values/reference.ts";
export type { StartOptions } from "./client/runs/starts.ts";
export type { CancelOptions, ResultOptions, VarsOptions } from "./client/runs/workflows.ts";
export type { LimitValues } from "./client/runs/limits.ts";
export type { LimitKind } from "../protocol/frozen/limits.ts";
export type { DeclaredRule, LimitOut } from "../protocol/limits.ts";
export type { BoundOut, LimitTraitOut, NeedOut, PlaceOut } from "../protocol/http/responses.ts";
export type { DefinedLimit, DefinitionOut, InputPart } from "../protocol/definitions.ts";
export type { LimitUseOut } from "../protocol/http/inspection.ts";
export type { BoundBody, IfBody, LimitBody, NeedBody, RestBody, SendItem } from "../protocol/http/requests.ts";
export { typed } from "./values/shape.ts";
export type { Requests, Shape, Signals, Untyped, WorkflowRef } from "./values/shape.ts";
export type { HandleCalls, RunHandle, StartedRun } from "./client/runs/handles.ts";
export type { AskOptions, StartAndTellOptions, TellOptions } from "./client/runs/inboxes.ts";
export type { Topic } from "./values/topics.ts";
export type { ClientCall, ClientInterceptor, Hook } from "./values/intercept.ts";
export type { ListLeasesOptions } from "./client/operations.ts";
export type {
  RepairOptions,
  ResetOptions,
  ResumeOptions,
  RetryRunOptions,
  Settlement,
  SettleOptions,
} from "./client/runs/repairs.ts";
export type {
  ChangeRunsOptions,
  CountRunsOptions,
  ForkOptions,
  GetRunOptions,
  ListRunsOptions,
  RunCount,
  RunFilter,
  RunList,
  RunRef,
  TimelineOptions,
} from "./client/runs/runs.ts";
export type {
  AgainOut,
  AttemptOut,
  DroppedOut,
  SetAsideOut,
  TotalOut,
  ErrorOut,
  ItemsOut,
  QueueOut,
  QueuesOut,
  RecordCaseOut,
  RecordOut,
  RetryOut,
  SettledOut,
  RunOut,
  LimitWaitOut,
  RunProblemOut,
  RunsChangedOut,
  RunsOut,
  RunStatus,
  RunStatusFilter,
  RunSummaryOut,
  TimelineOut,
  TokensOut,
  WorkerOut,
  WorkersOut,
} from "../protocol/http/runs.ts";
export type { RunOptions, Started } from "./values/start.ts";
export type { Published, SubscribeOptions } from "./client/runs/streams.ts";
export { supersedes, type Provenance } from "../runs/format/values/streams.ts";
export type { CallOptions, MutationOptions, ReadOptions } from "./client/http/request.ts";
export type { Fetch } from "./client/http/exchange.ts";
export type { RetryOptions, TransportOptions } from "./client/http/transport.ts";
export type {
  CallbackBody,
  CaseBody,
  CloseItem,
  ContentBody,
  ExtrasBody,
  JournalBody,
  MakeBody,
  PatchBody,
  PutBody,
  RetryBody,
  SelectBody,
  SpawnBody,
  UnreadItem,
} from "../protocol/http/requests.ts";
export type {
  AlarmOut,
  BackupOut,
  CaseOut,
  ChannelOut,
  ChannelsDeletedOut,
  ChannelsOut,
  ClusterOut,
  CountsOut,
  EventOut,
  EventsOut,
  JournalOut,
  Json,
  LeaseOut,
  LeasesOut,
  MinuteOut,
  NodeOut,
  ProblemOut,
  PutAnswerOut,
  ResultOut,
  ResumedOut,
  SelectOut,
  SpawnedOut,
  StateAnswerOut,
  StateOut,
  StatesOut,
  Status,
} from "../protocol/http/responses.ts";
export type {
  ChangeKind,
  ChangeOut,
  FindingOut,
  FindingsOut,
  GroupOut,
  GroupsOut,
  HistoryOut,
  LinkOut,
  PartnerOut,
  PartyOut,
  TimerOut,
  TimersOut,
  TokenOut,
  TrafficOut,
  ValuesOut,
  WaitOut,
  WaitersOut,
  WhyOut,
} from "../protocol/http/inspection.ts";

/** Options of {@link createClient}: endpoints, retries, freshness of reads, and the format of stored data. */
export interface ClientOptions extends TransportOptions {
  /**
   * Encodes all values of users, for example to encrypt them. Default: plain JSON.
   * @see docs/sdk/values.md#codecs
   */
  readonly codec?: Codec | Codecs;
  /**
   * Makes the seed of each new run, as 32 hex digits. The random numbers and secret IDs of the run come from it, so it
   * must not be guessable. Default: `crypto.getRandomValues`.
   */
  readonly newSeed?: () => string;
  /** Hooks around `start`, `tell`, `ask`, `cancel` and `retry`. */
  readonly interceptors?: readonly ClientInterceptor[];
}

const clientKinds: KindsOf<ClientOptions> = {
  ...transportKinds,
  codec: codecKind,
  newSeed: callable,
  interceptors: listOf("interceptors", record),
};

/**
 * Every call of the service. A call that changes something carries a `Request-Id`, so a retry does not do it twice.
 * @throws SlctError from every call: the code of the service's response, or `unreachable`, `bad_answer` or
 *   `node_too_old`
 */
export interface Client
  extends
    StateCalls,
    Omit<ChannelCalls, "select">,
    TakeCalls,
    EventCalls,
    OperationCalls,
    HoldCalls,
    Omit<WorkflowCalls, keyof HandleCalls>,
    HandleCalls,
    Omit<RunCalls, keyof HandleCalls>,
    LargeValueCalls,
    LimitCalls {
  /** The highest log index that this client has seen in a response. */
  readonly index: number;
  /** The cluster version in the last response. It is undefined before the first one. */
  readonly clusterVersion?: number | undefined;
  /** The namespace of this client, if it has one. */
  readonly namespace: string | undefined;
}

/**
 * Makes a client for the nodes at `endpoints`. A string in place of the options is the URL of one node. You need not
 * close a client.
 * ```ts
 * const client = createClient({ endpoints: ["http://10.0.0.1:8081", "http://10.0.0.2:8081"] });
 * await client.send("jobs", { n: 1 }, { wait: "30s" });
 * ```
 */
export function createClient(options: ClientOptions | string): Client {
  const given = typeof options === "string" ? { endpoints: options } : options;
  checkOptions("createClient", given, clientKinds);
  const warn = warnerOf(given);
  const transport = new Transport(given, given.interceptors);
  const requester = new Requester(transport);
  const { newSeed = () => randomHex(16), interceptors = [] } = given;
  const codecs = codecList(given.codec);
  const calls = { ...stateCalls(requester), ...channelCalls(requester, codecs) };
  const tokenName = tokenNameOf(requester, transport.hasToken);
  const store = valueStoreOver(transport, given.namespace);
  const access: Access = {
    tokenName,
    calls,
    requester,
    clock: transport.clock,
    codecs,
    store,
    histories: new Histories(
      pageReader(() => access),
      store,
    ),
    newSeed,
    interceptors,
    warn,
  };
  const all = {
    ...calls,
    ...takeCalls(calls, transport.clock, codecs),
    ...eventCalls(requester),
    ...operationCalls(requester),
    ...holdCalls(requester),
    ...workflowCalls(access),
    ...runCalls(access),
    ...limitCalls(access),
    ...largeValueCalls(access.store, access.codecs),
  };
  const own = checked(all);
  const client = withTarget<Client>(transport, {
    get index() {
      return transport.index;
    },
    get clusterVersion() {
      return transport.clusterVersion;
    },
    namespace: given.namespace,
    ...own,
    ...handleCalls(access, own),
  });
  return withAccess(access, client);
}
export type { HoldOut } from "../protocol/http/holds.ts";
