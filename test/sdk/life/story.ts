/**
 * A story of the model test, as plain data: an application, and what happens to it.
 *
 * Each action makes sense without the others, so a story can be shrunk by dropping actions.
 */

export const workflowNames = ["order", "report", "sync"] as const;
/** Only an order calls children, and it shares no limit with them. So no story has a deadlock of its own. */
export type WorkflowName = (typeof workflowNames)[number];

export interface Story {
  readonly setting: Setting;
  readonly actions: readonly Action[];
}

/** What stays the same during a story. */
export interface Setting {
  readonly seed: number;
  readonly definitions: { readonly [Name in WorkflowName]?: Definition };
  readonly hasCodec?: boolean;
}

export interface Definition {
  readonly timeoutSeconds?: number;
  readonly priority?: number;
  /** The schema turns the tenant into lower case, and euros into cents. */
  readonly hasSchema?: boolean;
  readonly limits?: readonly Limit[];
}

export interface Limit {
  /** The workflow, or `pool` for a limit that workflows share. */
  readonly name: string;
  /** The value in the first deployment. */
  readonly value: number;
  /** Only a rate has a period. */
  readonly periodSeconds?: number;
  /** Each tenant has its own limit. */
  readonly isKeyed?: boolean;
  readonly isWeighed?: boolean;
  /** Its key and its weight are fields of the input, so a node can read them. */
  readonly hasFields?: boolean;
  readonly full?: "drop" | "replace";
  /** The first version of the code that has this limit. Default: 1. */
  readonly since?: number;
}

/** The input of a workflow. It tells the code what to do. */
export interface Job {
  /** No two starts have the same number. */
  readonly n: number;
  readonly tenant: string;
  readonly seconds: number;
  readonly weight?: number;
  readonly cents?: number;
  /** Its step `charge` fails until a retry mends it. */
  readonly fails?: boolean;
  /** Throwing code pauses it. */
  readonly isFragile?: boolean;
  /** It calls the activity `pay` before or after its long sleep, and awaits it at its end. */
  readonly pays?: "before" | "after";
  readonly child?: { readonly workflow: WorkflowName; readonly job: Job };
}

/** In the first four ways, code with the definition starts the run. In the others, the input comes from outside. */
export type Way = "typed" | "child" | "window" | "schedule" | "name" | "http" | "signal" | "http window";

export interface Start {
  readonly kind: "start";
  readonly way: Exclude<Way, "child" | "schedule">;
  readonly workflow: WorkflowName;
  /** If a run with this key has ended, a typed start, a start by name and a signal restart it. */
  readonly key: string;
  readonly job: Job;
  readonly priority?: number;
  readonly timeoutSeconds?: number;
}

export interface Steer {
  readonly kind: "steer";
  readonly verb: "cancel" | "terminate" | "retry" | "settle" | "reset" | "fork" | "pause" | "resume" | "delete";
  /** The name of the run in the model. */
  readonly run: string;
  readonly byHttp?: boolean;
  /** Before a retry, the cause of the failure goes away. */
  readonly mends?: boolean;
  /** The key of a fork, and the step of a fork, a reset or a settlement. */
  readonly key?: string;
  readonly from?: string;
}

export interface SteerMany {
  readonly kind: "steer many";
  readonly verb: "cancel" | "terminate" | "retry" | "resume";
  readonly prefix: string;
}

export interface Repair extends Pick<Steer, "byHttp" | "from"> {
  readonly verb: "retry" | "try now" | "settle" | "reset" | "resume";
}

export interface OpenAccount {
  readonly kind: "open account";
  readonly key: string;
  /** Without `p.loop`, its journal keeps all entries. */
  readonly hasLoop: boolean;
}

/** What an account gets as a request or a signal. */
export interface Entry {
  readonly n: number;
  /** It fails the schema, or the code refuses it. Or, until it is mended, one of its steps is in backoff or fails the run. */
  readonly flaw?: "invalid" | "unwanted" | "stalls" | "fails";
}

/** A request with an earlier entry is a repetition, and has the same request ID. */
export interface Ask {
  readonly kind: "ask";
  readonly id: string;
  readonly entry: Entry;
  /** The caller waits so long. */
  readonly seconds: number;
  readonly byHttp?: boolean;
}

/** A signal to all accounts, by filter. Null closes them. */
export interface TellMany {
  readonly kind: "tell many";
  readonly entry: Entry | null;
  readonly byHttp?: boolean;
}

export interface SteerAccount extends Pick<Steer, "byHttp" | "mends" | "from"> {
  readonly kind: "steer account";
  readonly verb: Repair["verb"] | "pause" | "terminate";
  readonly id: string;
}

export interface SetLimit {
  readonly kind: "set limit";
  /** What {@link limitId} gives. */
  readonly limit: string;
  /** Null restores the value of the code. */
  readonly value: number | null;
  readonly tenant?: string;
}

/** All workers of workflows are killed, and so many start. */
export interface Deploy {
  readonly kind: "deploy";
  readonly workers: number;
  /** The code gets the next version. Workers keep the earlier ones too, except those of `account`. */
  readonly isHigher?: boolean;
  /** New values of limits in the code, by {@link limitId}. */
  readonly values?: Readonly<Record<string, number>>;
  /** The debounce `edits` becomes a batch, or the batch a debounce. It needs a higher version. */
  readonly swapsWindow?: boolean;
  readonly isThrowing?: boolean;
}

/** A fault that hits one of the next writes. */
export interface Trouble {
  readonly kind: "trouble";
  readonly fault: "client loses answer" | "worker loses answer" | "slow write" | "dies before" | "dies after";
  /** So many writes pass before it. */
  readonly skips: number;
}

export interface Send {
  readonly kind: "send";
  readonly to: "cart" | "edits";
  readonly key: string;
  readonly event: Event;
  readonly byHttp?: boolean;
}

export interface Event {
  readonly n: number;
  /** The cart fails after it has taken this event. */
  readonly isPoison?: boolean;
  /** It is nested as deeply as a value may be. */
  readonly isDeep?: boolean;
}

export type Action =
  | Start
  | Steer
  | SteerMany
  | SetLimit
  | Deploy
  | Trouble
  | Send
  | OpenAccount
  | Ask
  | TellMany
  | SteerAccount
  /** Typed starts of short runs, all at one moment. */
  | { readonly kind: "burst"; readonly workflow: WorkflowName; readonly n: number; readonly count: number }
  /** A worker that has only the first version starts, and stays until the next deployment. */
  | { readonly kind: "lower worker" }
  /** The worker of the activity `pay` comes or goes. */
  | { readonly kind: "bank"; readonly isOpen: boolean }
  | { readonly kind: "schedule"; readonly workflow: WorkflowName; readonly job: Job }
  /** An operator tries to end the runs that the SDK keeps for the schedule. */
  | { readonly kind: "steer own"; readonly verb: "cancel" | "terminate" }
  | { readonly kind: "plain state"; readonly key: string }
  /** The last accepted HTTP request about this run, cart or window arrives again, with its `Request-Id`. */
  | { readonly kind: "repeat"; readonly about: string }
  | { readonly kind: "wait"; readonly seconds: number };

/** Such as `concurrency report by tenant`. */
export function limitId(limit: Limit): string {
  return `${kindOf(limit)} ${limit.name}${limit.isKeyed ? " by tenant" : ""}`;
}

export function kindOf({ periodSeconds }: Limit): "concurrency" | "rate" {
  return periodSeconds === undefined ? "concurrency" : "rate";
}

export function limitsOf({ definitions }: Setting, workflow: WorkflowName): readonly Limit[] {
  return definitions[workflow]?.limits ?? [];
}

/** A shared limit is there once for each of its workflows. */
export function allLimits(setting: Setting): readonly Limit[] {
  return workflowNames.flatMap((workflow) => limitsOf(setting, workflow));
}

export function isFromOutside(way: Way): boolean {
  return way === "name" || way === "http" || way === "signal" || way === "http window";
}

export function unreachable(value: never): never {
  throw new Error(`unknown: ${JSON.stringify(value)}`);
}
