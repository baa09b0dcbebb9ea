/**
 * The messages of a session, as types. docs/api/sessions.md explains them, and schemas.ts checks those of the worker.
 */
import type { Json } from "../../../../protocol/http/responses.ts";
import type { Quirk, RunHeaders } from "../../../../runs/format/run.ts";
import type { ErrorOut } from "../../../../protocol/http/runs.ts";
import type { ActivityOptions } from "../../../../sdk/library/activity.ts";
import type { ScheduleOptions } from "../../../../sdk/library/schedules/plan.ts";
import type { BatchOptions, DebounceOptions } from "../../../../sdk/library/windows.ts";
import type { SpawnOptions, StepOptions } from "../../../../sdk/workflow/context.ts";
import type { StepLimits } from "../../../../sdk/workflow/steps/limits.ts";
import type { Level } from "../../../../sdk/workflow/log.ts";
import type { CheckReport } from "../../../../sdk/worker/check/report.ts";

export interface WireError extends ErrorOut {
  readonly MaybeDone?: boolean;
}

// ---- the first request

export interface Hello {
  /** A session has either workflows or activities. */
  readonly Workflows?: readonly DeclaredWorkflow[];
  readonly Activities?: readonly DeclaredActivity[];
  readonly Schedules?: readonly (Started<ScheduleOptions> & { readonly Input?: Json })[];
  readonly Batches?: readonly Started<BatchOptions>[];
  readonly Debounces?: readonly Started<DebounceOptions>[];
  readonly Namespace?: string;
  readonly Concurrency?: number;
  readonly Cached?: number;
  readonly Lease?: number;
  readonly Epochs: true;
  readonly Scheduler?: boolean;
  readonly Codec?: boolean;
  readonly Reports?: readonly string[];
  readonly Resumed?: boolean;
  readonly Attempts?: readonly string[];
  readonly Check?: { readonly Types?: string[]; readonly Ignore?: string[]; readonly Samples?: number };
}

export interface DeclaredActivity {
  readonly Queue: string;
  readonly Name: string;
}

export interface DeclaredWorkflow {
  readonly Name: string;
  readonly Version: string;
  readonly Timeout?: number;
  readonly Priority?: number;
  readonly Keep?: "timeline" | "result";
  readonly IdempotencyKeys?: "random" | "id";
  readonly Labels?: readonly string[];
  readonly Migrate?: boolean;
  readonly RequireCodec?: boolean;
  readonly Concurrency?: DeclaredLimit<number> | readonly DeclaredLimit<number>[];
  readonly Rate?: DeclaredLimit<string> | readonly DeclaredLimit<string>[];
}

export interface DeclaredLimit<Value> {
  readonly Limit: Value;
  readonly Key?: string;
  readonly Weight?: string;
  /** The values of these fields if an input lacks them. */
  readonly KeyDefault?: Json;
  readonly WeightDefault?: Json;
  readonly Name?: string;
  readonly Full?: "wait" | "drop" | "replace";
}

/** Something that starts runs of `Workflow`. */
export interface Started<Options> {
  readonly Name: string;
  readonly Workflow: string;
  readonly Version?: string;
  readonly Options: Options;
}

// ---- from the worker

export type WorkerMessage =
  | { readonly Is: "turns"; readonly N: number; readonly Turns: readonly (readonly Command[])[] }
  | AttemptMessage
  | { readonly Is: "fields"; readonly N: number; readonly Value?: Json }
  | { readonly Is: "input"; readonly N: number; readonly Problem?: string }
  | { readonly Is: "evict"; readonly Run: number }
  | { readonly Is: "stop"; readonly Grace?: number };

export type AttemptMessage = { readonly N: number; readonly Value?: Json } & (
  | Ended
  | { readonly Is: "heartbeat"; readonly Queued?: boolean; readonly Begun?: boolean }
  | { readonly Is: "returned" }
  | { readonly Is: "publish"; readonly Stream: string; readonly Confirm?: boolean; readonly WithResult?: boolean }
);

/** Stands for a message of an attempt that does not fit its schema. */
export interface Refused {
  readonly Is: "refused";
  readonly N: number;
  readonly kind: AttemptMessage["Is"] | "fields" | "input";
  readonly problem: string;
}

export interface Ended {
  readonly Is: "ended";
  readonly Value?: Json;
  readonly Notes?: object;
  readonly Writes?: string;
  readonly Error?: WireError;
  readonly Final?: boolean;
  readonly RetryAfter?: number;
  /** The attempt counts against the retry policy, and `RetryAfter` is only the shortest pause. */
  readonly Counts?: boolean;
}

/** How a function of the worker has ended. */
export interface Outcome {
  readonly Value?: Json;
  readonly Error?: WireError;
  readonly Causes?: readonly string[];
}

export type Command = { readonly Place?: string; readonly Value?: Json } & (NewOperation | OtherCommand);

/** A command that begins an operation, and so uses the next number of its branch. */
export type NewOperation = { readonly Op: string; readonly Value?: Json } & (
  | {
      readonly Do: "step";
      readonly Name: string;
      readonly Options?: StepOptions & StepLimits;
      readonly Args?: string;
      readonly Checkpoint?: boolean;
      readonly Handling?: boolean;
      /** The step whose idempotency key this one gets. A step that names itself offers its key to later ones. */
      readonly KeyOf?: string;
    }
  | {
      readonly Do: "select";
      readonly Cases: readonly WireCase[];
      readonly Choice?: "random" | "order";
      readonly Group?: string;
    }
  | Start
  | { readonly Do: "branch" | "item" | "promise" | "loop" }
  | { readonly Do: "map"; readonly Count: number; readonly Concurrency: number; readonly Fingerprint?: string }
  | { readonly Do: "resolve"; readonly ID: string; readonly Error?: WireError }
  | { readonly Do: "tell" | "ask"; readonly ID: string; readonly Name: string; readonly Wait?: number }
  | { readonly Do: "cancel"; readonly ID: string }
  | { readonly Do: "make"; readonly Chan: string; readonly Buffer: number }
  | { readonly Do: "close"; readonly Chan: string }
);

export interface Start {
  readonly Do: "call" | "spawn";
  readonly Name: string;
  readonly Version?: string;
  readonly Queue?: string;
  readonly Options?: SpawnOptions & Pick<ActivityOptions<never>, "retry" | "heartbeat" | "within">;
}

export type OtherCommand =
  | { readonly Do: "interrupt"; readonly Op: string; readonly Return?: boolean }
  | {
      readonly Do: "drop";
      readonly Op: string;
      readonly Return?: boolean;
      readonly Unread?: boolean;
      readonly Unanswered?: boolean;
    }
  | { readonly Do: "finish"; readonly Op: string; readonly Failed?: boolean }
  | { readonly Do: "reply"; readonly Op: string; readonly Error?: WireError }
  | { readonly Do: "refuse"; readonly Op: string; readonly Message: string }
  | { readonly Do: "defer"; readonly Op: string; readonly Key: string }
  | { readonly Do: "since"; readonly Op: string; readonly Version: string }
  | { readonly Do: "free" | "vars" | "headers" }
  | { readonly Do: "report"; readonly Message: string }
  | { readonly Do: "forgo"; readonly Quirks: readonly Quirk[] }
  | ({ readonly Do: "next"; readonly Key: string; readonly Done?: boolean } & Outcome & LeftWork)
  | ({ readonly Do: "end" } & Outcome)
  | ({ readonly Do: "bug"; readonly Shielded?: boolean } & WireError);

/** What a compensation has begun and not awaited. */
export interface LeftWork {
  /** The key of the event with which the host asks for the uncaught errors of that work. */
  readonly Left?: string;
  /** The branches that the code has given up, so that the run must not wait for them. */
  readonly GivenUp?: readonly string[];
}

export interface WireCase {
  readonly Inbox?: string;
  readonly Request?: string;
  readonly Recv?: string | null;
  readonly Send?: string | null;
  readonly Value?: Json;
  readonly Receipt?: boolean;
  readonly Result?: string;
  readonly ResultOf?: string;
  readonly Take?: readonly { readonly Limit: string; readonly Key?: string; readonly Weight?: number }[];
  readonly After?: number;
  readonly Idle?: number;
  readonly At?: number;
}

// ---- from the host

/** A line that the host sends. It writes `turns` as text, because it has the events as text already. */
export type HostMessage =
  | { readonly Is: "session"; readonly Session: string; readonly BytesMax: number; readonly Reports?: true }
  | Report
  | ({ readonly Is: "attempt"; readonly N: number } & AttemptOrder)
  | { readonly Is: "fields"; readonly N: number; readonly Value: Json; readonly Fields: readonly string[] }
  | { readonly Is: "input"; readonly N: number; readonly ID: string; readonly Value: Json; readonly Timeout?: number }
  | { readonly Is: "abort" | "stored" | "saved"; readonly N: number }
  | { readonly Is: "forget"; readonly Run: number }
  | { readonly Is: "log"; readonly Level: Level; readonly Text: string }
  | { readonly Is: "report"; readonly Report: CheckReport }
  | { readonly Is: "end"; readonly Code: string; readonly Reason: string };

/** What a worker gets only if it lists the kind in `Reports`. */
export type Report =
  | { readonly Is: "polled"; readonly Result: string }
  | { readonly Is: "load"; readonly Slots: number; readonly Running: number }
  | {
      readonly Is: "attempted";
      readonly Workflow: string;
      readonly Step: string;
      readonly Result: string;
      readonly For: number;
    }
  | {
      readonly Is: "left";
      readonly ID: string;
      readonly Workflow: string;
      readonly Result: string;
      readonly Error: WireError | undefined;
    };

export interface AttemptOrder {
  /** The attempt of a step has `Run` and `Op`, and that of an activity has `Task`. */
  readonly Run?: number;
  readonly Op?: string;
  readonly Task?: TaskOrder;
  readonly AwaitsBegin?: true;
  readonly ID: string;
  readonly Attempt: number;
  readonly Key: string;
  readonly LastDetails: Json | undefined;
}

export interface TaskOrder {
  readonly ID: string;
  readonly Queue: string;
  readonly Activity: string;
  readonly Input: Json;
  readonly Headers: RunHeaders;
  readonly Never: readonly string[] | undefined;
}

/** An event for the code of a workflow. src/host/worker/execution/events.ts adds `At` and `Epoch` to it. */
export type Event =
  | { readonly Start: RunStart }
  | { readonly Cancel: WireError }
  | { readonly Undo: string }
  /** In a replay: the first `Items` items of this map have begun, even if its window is full. */
  | { readonly Widen: string; readonly Items: number }
  | WorkerAnswer;

export interface RunStart {
  readonly ID: string;
  readonly Workflow: string;
  readonly Version: string;
  readonly Input: unknown;
  readonly Headers: RunHeaders;
  readonly Seed: string;
  readonly Older: readonly { readonly Version: string; readonly In: string }[];
  /** The time for which a schedule has started the original of this fork. It is set if the fork's key has no time. */
  readonly ScheduledAt?: number;
  /** This is a replay, but nothing shows that the code has accepted the input. */
  readonly Unaccepted?: true;
  /** The run was retried or reset, or is a fork. A replay can have it although the first execution did not. */
  readonly Retried?: true;
  /** The behaviours of the code that a replay of this run may have to repeat. */
  readonly Quirks?: readonly Quirk[];
}

export interface WorkerAnswer {
  readonly Op: string;
  readonly Branch?: string | undefined;
  readonly Case?: number | undefined;
  readonly Value?: unknown;
  readonly Headers?: RunHeaders | undefined;
  /** The sender of a signal or a request, if a node has verified it. */
  readonly By?: string | undefined;
  readonly From?: string | undefined;
  readonly Closed?: true | undefined;
  readonly Writes?: string | undefined;
  /** In a replay: a later `drop` has returned this value. */
  readonly Returned?: true | undefined;
  readonly Error?: WireError | undefined;
}
