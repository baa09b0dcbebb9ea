/**
 * The record of the repairs of a run: who has changed it, and why.
 *
 * The record is the value of a closed channel of the run, and each repair replaces it in the same log entry. It cannot
 * be part of the data or the journal: a worker that holds the run would overwrite it, a reset would cut it, and a node
 * could not add to it behind a codec.
 */
import type { Json } from "../../../protocol/http/responses.ts";
import type { WrittenError } from "../run.ts";
import type { RecordOut } from "../../../protocol/http/runs.ts";
import type { Completion } from "../run.ts";

/** A change that an operator has made to a run. */
export interface Repair {
  /** The number of the repair in its run, from 1. */
  readonly n: number;
  readonly what: "retry" | "now" | "settle" | "reset" | "resume";
  readonly t: number;
  /** The name of the token that has asked for the repair. */
  readonly by?: string | undefined;
  readonly reason?: string | undefined;
  /** The step that was settled, or to which the run went back. */
  readonly step?: string | undefined;
  /** The version to which a reset has moved the run. */
  readonly version?: string | undefined;
  /** The failure that the repair has removed, shortened. */
  readonly error?: WrittenError | undefined;
}

export type NewRepair = Omit<Repair, "n">;

/** `notes` has the other fields, and a codec may hide them. */
export type StoredRepair = Pick<Repair, "n" | "what" | "t"> & { readonly notes: Json };

/** The value of the channel. */
export interface RepairLog {
  /** The `Life` of the state. It tells this log from one that an earlier run with the same ID has left behind. */
  readonly life: number;
  /** The repairs, with the oldest first. */
  readonly repairs: readonly StoredRepair[];
}

/** A run keeps only its last repairs. Lengths are in characters. */
export const repairsMax = { count: 100, length: 64 * 1024, reasonLength: 1024 } as const;

/** A repair accepts at most this many names of steps. */
export const acceptedMax = 100;

/** The plan of one run has this many hex digits. */
export const planLength = 16;
/** A change by filter can name the plans of at most this many runs. */
export const plannedMax = 10_000;

/** Why this is not the `Plan` of a dry run. Undefined if it may be one. */
export function objectionToPlan(plan: unknown): string | undefined {
  if (typeof plan !== "string" || plan.length % planLength !== 0 || !/^[\da-f]*$/.test(plan))
    return "must be the Plan that a dry run has returned";
  if (plan.length > planLength * plannedMax) return `can name at most ${plannedMax} runs, so narrow the filter`;
  return undefined;
}

/** The body of a request for a repair, after its check. Each repair has only some of these fields. */
export interface RepairRequest {
  readonly From?: string | undefined;
  readonly Now?: boolean | undefined;
  readonly CodeVersion?: string | undefined;
  readonly Step?: string | undefined;
  /** What the step of a settlement returns or throws. */
  readonly Stored?: Completion | undefined;
  readonly DropSignals?: boolean | undefined;
  readonly Force?: boolean | undefined;
  readonly Accept?: readonly string[] | undefined;
  readonly IfPlan?: string | undefined;
  readonly DryRun?: boolean | undefined;
  readonly Reason?: string | undefined;
}

export type RepairVerb = "retry" | "reset" | "settle" | "resume";

/** @param closedWith anybody can close a channel, so this may be any value */
export function logIn(closedWith: unknown, life: number): RepairLog {
  const log = (closedWith ?? {}) as Partial<RepairLog>;
  const all: readonly StoredRepair[] = log.life === life && log.repairs instanceof Array ? log.repairs : [];
  return { life, repairs: all.filter((one) => typeof one?.n === "number") };
}

export function withRepair(log: RepairLog, repair: Omit<StoredRepair, "n">): RepairLog {
  const n = (log.repairs.at(-1)?.n ?? 0) + 1;
  const repairs = [...log.repairs, { n, ...repair }].slice(-repairsMax.count);
  while (repairs.length > 1 && JSON.stringify(repairs).length > repairsMax.length) repairs.shift();
  return { ...log, repairs };
}

/** What people call the kind of a record. The beginning of a fork is stored as a retry, and is the only one with a name. */
export function kindText({ Kind, Name }: Pick<RecordOut, "Kind" | "Name">): string {
  if (Kind === "retry" && Name !== undefined) return "fork";
  return Kind === "message" ? "signal" : Kind;
}

type Shown = { readonly [K in "Name" | "Step" | "CodeVersion" | "By" | "Reason"]?: RecordOut[K] | undefined };

/** The text for a record of the kind `retry` or `repair`: `settled charge by ada: paid by phone`. */
export function repairText({ Name, Step, CodeVersion, By, Reason }: Shown): string {
  const deeds: Readonly<Record<string, string>> = {
    retry: Step === undefined ? "retried" : `retried from ${Step}`,
    now: "tried now",
    settle: `settled ${Step}`,
    reset: `reset to ${Step}`,
    resume: "resumed",
  };
  const parts = [deeds[Name ?? "retry"] ?? Name, CodeVersion && `in version ${CodeVersion}`, By && `by ${By}`];
  return parts.filter(Boolean).join(" ") + (Reason ? `: ${Reason}` : "");
}
