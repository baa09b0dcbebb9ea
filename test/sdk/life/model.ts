/**
 * The reference model: the runs, the deployed code, and what was asked of them.
 *
 * It does not predict which of several allowed things happens. It follows what the cluster shows (follow.ts), and the checks
 * decide whether the rules allow that.
 */
import type { RunStatus } from "../../../sdk/client.js";
import type { Account } from "./accounts/model.js";
import type { Code } from "./application.js";
import { limitsOf } from "./story.js";
import type { Deploy, Event, Job, Send, Setting, Way, WorkflowName } from "./story.js";
import { Values, type Slot } from "./values.js";

/** Within this time, a lease has ended and the cluster has done what was due. */
export const graceMs = 8000;

/** How a run is started. */
export interface Origin {
  /** Its ID without the parts that depend on time or chance. */
  readonly name: string;
  readonly workflow: WorkflowName;
  readonly way: Way;
  readonly job: Job;
  readonly priority: number;
  readonly timeoutMs: number;
  readonly parent?: string | undefined;
  readonly isFork?: boolean;
}

/** A run from its start or retry to its end. So a run that was retried is in the model twice. */
export interface Run extends Origin {
  readonly id: string;
  readonly createdMs: number;
  /** The time of its start or retry. */
  readonly sinceMs: number;
  /** It was retried or forked. */
  readonly hasPast: boolean;
  /** Workers were there and undisturbed, so they saw it before any younger run. */
  readonly hasCalmStart: boolean;
  /** What the dry run of its retry has listed: names of steps, and IDs of children. */
  readonly repeats: readonly string[];
  /** The steps that it has executed. */
  readonly steps: Set<string>;
  status: RunStatus | "deleted" | "reset";
  errorCode?: string | undefined;
  version?: number | undefined;
  shownPriority: number;
  /** The first time at which it waited for a limit in a calm cluster. */
  queuedMs?: number;
  /** From then on it holds its places. */
  beganMs?: number | undefined;
  /** By then it has stored its beginning, so its rates have counted it. */
  chargedMs?: number;
  endedMs?: number;
  shownEndMs?: number;
  hasFailedStep?: boolean;
  cancelledMs?: number;
  isTerminated?: boolean;
  isDeleted?: boolean;
  /** An operator has paused it, or it has met throwing code. */
  mayPause?: boolean;
  /** An operator has paused it after its interruption, and so has had the last word. */
  isHeldByOperator?: boolean;
  /** An operator has paused it while a worker held it. That worker may have stored its start, and died before its step. */
  pausedInLeaseMs?: number;
  /** When its last step was executed. */
  lastStepMs?: number;
  /** When it was last seen paused. Others pass it during a pause. */
  pausedMs?: number;
}

/** An event that the cluster has acknowledged. */
export interface Sent extends Pick<Send, "to" | "key"> {
  readonly event: Event;
  readonly atMs: number;
  /** A debounce may replace it by a later event. */
  readonly isDebounced: boolean;
  /** Who has handled it. */
  readonly handlings: Set<string>;
  /** It has reached its workflow alone, and not in a list. */
  wasAlone?: boolean;
}

export class Model {
  readonly setting: Setting;
  readonly values: Values;
  readonly runs: Run[] = [];
  readonly events: Sent[] = [];
  readonly accounts = new Map<string, Account>();
  /** `createdMs` tells apart the runs that have had the same ID. */
  readonly repairs: { id: string; createdMs: number | undefined; reason: string; isAccepted: boolean }[] = [];
  /** From the lowest version to the highest. */
  codes: readonly Code[] = [{ version: 1, values: {}, window: "batch" }];
  workers = 0;
  hasLowerWorker = false;
  isThrowing = false;
  schedule: { readonly origin: Origin; readonly sinceMs: number } | undefined;
  /** The runs that the current action may start, by ID. */
  readonly expected = new Map<string, Origin>();
  /** The runs that windows will start, by name. */
  readonly awaited = new Map<string, Origin>();
  /** The runs that the current action may retry, with what they must repeat. */
  readonly retried = new Map<string, readonly string[]>();
  /** The last accepted HTTP request about a run, a cart or a window. */
  readonly requests = new Map<string, { readonly verb: string; readonly run: Run | undefined }>();
  /** The time of the last look at the cluster. */
  nowMs = 0;
  /** The last time at which a fault or a deployment held up runs. */
  upsetMs = -Infinity;

  constructor(setting: Setting) {
    this.setting = setting;
    this.values = new Values(setting);
  }

  get code(): Code {
    return this.codes.at(-1) as Code;
  }

  /** Workers that can serve every run have been undisturbed for a while. So everything that was due has happened. */
  get isCalm(): boolean {
    return this.workers > 0 && !this.hasLowerWorker && this.isPast(this.upsetMs);
  }

  get open(): Run[] {
    return this.runs.filter(({ endedMs }) => endedMs === undefined);
  }

  /** Whether the cluster has had enough time since then. */
  isPast(atMs: number | undefined): boolean {
    return atMs !== undefined && atMs + graceMs <= this.nowMs;
  }

  upset(untilMs: number): void {
    this.upsetMs = Math.max(this.upsetMs, untilMs);
  }

  /** The latest run with this ID or name. */
  find(name: string | undefined): Run | undefined {
    return this.runs.findLast((run) => run.id === name || run.name === name);
  }

  childOf(parent: Run): Run | undefined {
    return this.runs.findLast((run) => run.parent === parent.id && run.job.n === parent.job.n);
  }

  /** Options of the start win over those of the definition. */
  originOf(
    start: Pick<Origin, "name" | "workflow" | "way" | "job" | "parent">,
    options: { readonly priority?: number; readonly timeoutSeconds?: number } = {},
  ): Origin {
    const { priority = 0, timeoutSeconds = Infinity } = { ...this.setting.definitions[start.workflow], ...options };
    return { ...start, priority, timeoutMs: timeoutSeconds * 1000 };
  }

  /** While its version is unknown, a run may need the limits of any version. */
  slotsOf({ workflow, job, version = Infinity }: Run): Slot[] {
    return limitsOf(this.setting, workflow)
      .filter(({ since = 1 }) => since <= version)
      .map((limit) => ({ limit, tenant: limit.isKeyed ? job.tenant : undefined }));
  }

  /** The time by which a cancellation or its timeout has interrupted the run. A fork need not have a timeout. */
  interruptedMs(run: Run): number {
    return Math.min(run.cancelledMs ?? Infinity, run.isFork ? Infinity : run.sinceMs + run.timeoutMs);
  }

  deploy({ workers, isHigher, values = {}, swapsWindow, isThrowing = false }: Deploy, nowMs: number): void {
    const { version, window } = this.code;
    const other = window === "batch" ? "debounce" : "batch";
    const code: Code = {
      version: isHigher ? version + 1 : version,
      values: { ...this.code.values, ...values },
      window: isHigher && swapsWindow ? other : window,
    };
    this.codes = [...this.codes.filter((one) => one.version < code.version), code];
    for (const [id, value] of Object.entries(values)) this.values.declare(id, value, nowMs);
    this.workers = workers;
    this.isThrowing = isThrowing;
    this.hasLowerWorker = false;
    this.upset(nowMs);
  }
}

/** A broken invariant. */
export interface Violation {
  readonly rule: Rule;
  readonly text: string;
  readonly run?: Run | undefined;
  /** The run that it is compared with. */
  readonly other?: Run | undefined;
  readonly sent?: Sent;
}

/** The invariants, each with the rules that the checks name. */
export const invariants = {
  "1. No limit is exceeded, and no run waits while its limits have room": ["exceeded", "waits", "not full"],
  "2. Input, timeout and priority do not depend on the way in": ["input", "timeout", "priority"],
  "3. Runs of a key start by priority and age": ["by priority", "by age"],
  "4. The model allows each end, and a run that never began has no effect": ["cancelled", "ended", "effect"],
  "5. Nothing starts for an ended caller, and nobody waits for an ended run": ["orphan", "abandoned"],
  "6. An interrupted run with sound code ends": ["goes on", "stays paused", "paused", "never ends"],
  "7. Each acknowledged start or event is kept, or handled once in the right shape": ["lost", "twice", "shape"],
  "8. A repeated or refused request changes nothing, and a retry repeats what it lists": ["changed", "not repeated"],
  "9. Schedules go on, and counts equal lists": ["schedule", "counts"],
  "10. After the retention time, ended runs have left nothing": ["left over"],
  "11. Only an accepted request is applied, and its answer stays the same": ["applied", "answer"],
  "12. A repair takes effect once, and stays in the timeline": ["timeline", "not tried", "settled"],
  "13. Labels outlast crashes and repairs, and marked changes pass the check": ["label", "check"],
} as const;

export type Rule = (typeof invariants)[keyof typeof invariants][number];
