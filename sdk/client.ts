/**
 * `slct/client`: a typed client of the service. It needs nothing but `fetch`, and is faster with `node:http`.
 */
import { Histories } from "./values/stored/histories.js";
import { pageReader } from "./client/runs/histories.js";
import { tokenNameOf, withAccess, type Access } from "./client/runs/access.js";
import { channelCalls, type ChannelCalls } from "./client/states/channels.js";
import { checkOptions } from "./values/options.js";
import { checked, codecKind, transportKinds, warnerOf } from "./client/checks.js";
import { codecList, type Codec, type Codecs } from "./values/codecs/codec.js";
import { eventCalls, type EventCalls } from "./client/states/events.js";
import { handleCalls, type HandleCalls } from "./client/runs/handles.js";
import type { ClientInterceptor } from "./values/intercept.js";
import { holdCalls, type HoldCalls } from "./client/holds.js";
import { operationCalls, type OperationCalls } from "./client/operations.js";
import { callable, listOf, record, type KindsOf } from "./values/options.js";
import { workflowCalls, type WorkflowCalls } from "./client/runs/workflows.js";
import { randomHex, Requester } from "./client/http/request.js";
import { largeValueCalls, valueStoreOver, type LargeValueCalls } from "./client/large-values.js";
import { limitCalls, type LimitCalls } from "./client/runs/limits.js";
import { runCalls, type RunCalls } from "./client/runs/runs.js";
import { stateCalls, type StateCalls } from "./client/states/states.js";
import { takeCalls, type TakeCalls } from "./client/states/takes.js";
import { withTarget } from "./client/http/target.js";
import { Transport, type TransportOptions } from "./client/http/transport.js";

export { after, at, otherwise, recv, send } from "./values/cases.js";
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
} from "./values/cases.js";
export { take } from "./values/take.js";
export type { Need, Place, Taken } from "./values/take.js";
export type { PutLimitOptions, TakeOptions } from "./client/states/takes.js";
export { registerForm } from "./values/stored/classes.js";
export type { ClassForm, RegisteredClasses, Restored } from "./values/stored/classes.js";
export { channel } from "./values/channel.js";
export type {
  Channel,
  ChannelLike,
  EndOf,
  SchemaInput,
  SchemaIssue,
  SchemaOutput,
  SchemaResult,
  StandardSchema,
} from "./values/channel.js";
export type {
  AnyChannel,
  CloseOptions,
  ListChannelsOptions,
  SelectOptions,
  WaitOptions,
} from "./client/states/channels.js";
export { systemClock } from "./client/clock.js";
export type { Clock } from "./client/clock.js";
export { encrypted, packed } from "./values/codecs/codec.js";
export type { Codec, Codecs, EncryptionOptions } from "./values/codecs/codec.js";
export { durationMs } from "./client/duration.js";
export type { Duration } from "./values/duration.js";
export { Failure, isSlctError, SlctError } from "./values/errors.js";
export type { FailureOptions, SlctErrorCode } from "./values/errors.js";
export type { Completion, FailedIteration, Fields, JournalEntry, LoopFrame } from "../runs/format/run.js";
export type { MapNote, Notes, Outcome, RunHeaders, Stored, Try, WrittenError } from "../runs/format/run.js";
export type { EventsOptions, ListEventsOptions } from "./client/states/events.js";
export { isHandedOut } from "./client/states/states.js";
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
} from "./client/states/states.js";
export type { FoundRunOut, FoundRunsOut, RunCountOut, RunGroupOut } from "../protocol/http/queries.js";
export type { DefinitionRef } from "./values/reference.js";
export type { StartOptions } from "./client/runs/starts.js";
export type { CancelOptions, ResultOptions, VarsOptions } from "./client/runs/workflows.js";
export type { LimitValues } from "./client/runs/limits.js";
export type { LimitKind } from "../protocol/frozen/limits.js";
export type { DeclaredRule, LimitOut } from "../protocol/limits.js";
export type { BoundOut, LimitTraitOut, NeedOut, PlaceOut } from "../protocol/http/responses.js";
export type { DefinedLimit, DefinitionOut, InputPart } from "../protocol/definitions.js";
export type { LimitUseOut } from "../protocol/http/inspection.js";
export type { BoundBody, IfBody, LimitBody, NeedBody, RestBody, SendItem } from "../protocol/http/requests.js";
export { typed } from "./values/shape.js";
export type { Requests, Shape, Signals, Untyped, WorkflowRef } from "./values/shape.js";
export type { HandleCalls, RunHandle, StartedRun } from "./client/runs/handles.js";
export type { AskOptions, StartAndTellOptions, TellOptions } from "./client/runs/inboxes.js";
export type { Topic } from "./values/topics.js";
export type { ClientCall, ClientInterceptor, Hook } from "./values/intercept.js";
export type { ListLeasesOptions } from "./client/operations.js";
export type {
  RepairOptions,
  ResetOptions,
  ResumeOptions,
  RetryRunOptions,
  Settlement,
  SettleOptions,
} from "./client/runs/repairs.js";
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
} from "./client/runs/runs.js";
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
} from "../protocol/http/runs.js";
export type { RunOptions, Started } from "./values/start.js";
export type { Published, SubscribeOptions } from "./client/runs/streams.js";
export { supersedes, type Provenance } from "../runs/format/values/streams.js";
export type { CallOptions, MutationOptions, ReadOptions } from "./client/http/request.js";
export type { Fetch } from "./client/http/exchange.js";
export type { RetryOptions, TransportOptions } from "./client/http/transport.js";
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
} from "../protocol/http/requests.js";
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
} from "../protocol/http/responses.js";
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
} from "../protocol/http/inspection.js";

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
export type { HoldOut } from "../protocol/http/holds.js";
