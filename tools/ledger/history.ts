/**
 * All that was seen outside of slct while a case was played, in its order. The rules judge only this.
 */
import type { ChangeOut } from "../../protocol/http/inspection.ts";
import type { RetryOut, RunSummaryOut } from "../../sdk/client.ts";
import type { ChannelName, Flaw, Overlap, ReleaseName, Side, Verb, Way } from "./case.ts";

export interface WorkerInfo {
  readonly name: string;
  readonly release: ReleaseName;
  readonly version: number;
  diedAtMs?: number;
}

/** What a step asks of the bank. */
export interface Order {
  /** A `bill` is the charge of an activity, and a `credit` that of an object. A `release` refunds a deposit. */
  readonly kind: "charge" | "bill" | "credit" | "refund" | "release" | "mail" | "booking";
  readonly path: string;
  /** The ID of the run that has the step, or that has called the activity or the object. */
  readonly run: string;
  readonly fails?: Flaw | undefined;
  readonly seconds?: number | undefined;
  /** The step has `attempts: 1`. */
  readonly once?: boolean | undefined;
  /** The run has registered the refund of this charge already. */
  readonly isDeferred?: boolean | undefined;
  /** The path of the take whose place the code holds. */
  readonly place?: string | undefined;
  /** The step is in a `catch`, a `finally` or a shielded scope, so it may begin after a cancellation. */
  readonly outlastsCancel?: boolean | undefined;
  /** If the order is a refund by `p.defer`, this has the path of its charge, and the receipt if the code has it. */
  readonly compensates?: { readonly path: string; readonly receipt?: string | undefined };
  /** If the order is a refund in a `catch` or a `finally`, this is the receipt of its deposit. */
  readonly releases?: string | undefined;
  /** If the order is the last step of a `try`, this is the receipt of the deposit that it relies on. */
  readonly reliesOn?: string | undefined;
  /** If the order is a booking, this is the value that the code has received from a channel. */
  readonly books?: string | undefined;
  readonly mail?: { readonly quote: string; readonly promise: string };
}

/** A run returns the results of all its statements, so its output names all that it relies on. A string is a receipt. */
export type Output =
  | null
  | string
  | { readonly input: string; readonly isOrdered: boolean }
  | { readonly quote: string; readonly approved: string | null }
  | readonly Output[];

/** The ID of a run, or `client`. A receipt can also say `unread`. */
export type Party = string;

/** What workflow code reports, as it would to a log. A replay reports it again. */
export type Report =
  | { readonly is: "begin"; readonly tenant: string }
  | { readonly is: "result"; readonly receipt: string; readonly isDeferred: boolean }
  /** A statement has returned this receipt, and the tally has it. */
  | { readonly is: "counted"; readonly receipt: string }
  /** A wait has ended. It has no value if its timer has won. */
  | {
      readonly is: "wait";
      readonly kind: "signal" | "request" | "approval";
      readonly value: string | undefined;
      /** The timer of the wait was not due before this time. */
      readonly dueMs: number;
    }
  /** The code has read its clock, `after` the charge with this receipt. */
  | { readonly is: "time"; readonly nowMs: number; readonly after?: string }
  /** A step has booked a signal. */
  | { readonly is: "booked"; readonly value: string; readonly key: string }
  | { readonly is: "draw"; readonly uuid: string; readonly after: string }
  /** The code has added an item to an empty list that a step has returned. */
  | { readonly is: "changed"; readonly length: number }
  /** The target of a window has got these events, in the shape that its code expects or not. */
  | { readonly is: "handled"; readonly events: readonly number[]; readonly hasShape: boolean; readonly key: string }
  /** The code begins to wait for these sends and receives. */
  | { readonly is: "offered"; readonly sides: readonly Side[] }
  /** The code has learnt that one case of its offer has handed this value over. A receive also names its sender. */
  | (Side & { readonly is: "met"; readonly value: string; readonly party?: Party | undefined })
  /** The wait for the receipt of a send has ended. It has no party if its timer has won. */
  | { readonly is: "receipt"; readonly value: string; readonly party?: Party | undefined; readonly dueMs: number }
  /** The offer has ended. It is late if its timer has won. */
  | { readonly is: "withdrawn"; readonly sides: readonly Side[]; readonly isLate?: boolean }
  /** A scope that ignores a cancellation has begun, or has done its work. */
  | { readonly is: "shield"; readonly isDone: boolean }
  /** The code has thrown its bug. */
  | { readonly is: "bug" }
  /** The code has caught an error, does further work, and then throws that error. */
  | { readonly is: "caught" };

export interface Reporter {
  readonly path: string;
  readonly run: string;
  readonly worker: WorkerInfo;
}

/** A run as a list shows it. */
export interface Run extends RunSummaryOut {
  readonly path: string;
}

/** A row of the history that the API shows for a run. */
export interface Change extends ChangeOut {
  readonly run: string;
}

/** A run that waits in the line of a channel. */
export interface Waiter extends Side {
  readonly run: string;
}

/** A value of a channel in the timeline of its receiver. */
export interface Holding {
  readonly run: Run;
  readonly value: string;
  readonly isListed: boolean;
}

export interface VerbOptions {
  readonly from?: string;
  readonly force?: boolean;
  readonly accept?: readonly string[];
  readonly ifPlan?: string | undefined;
  readonly now?: boolean;
  readonly dropSignals?: boolean;
  readonly version?: number;
}

export interface Attempt {
  readonly is: "verb";
  readonly verb: Verb;
  readonly run: Run;
  readonly options: VerbOptions;
  /** The path of the new run of a fork. */
  readonly copy?: string | undefined;
  readonly dryRun: RetryOut | undefined;
  /** The error of the dry run or of the call. The event comes before the effects of the call, so this is set later. */
  refusal: Error | undefined;
}

export type Happening =
  | (Report & Reporter)
  /** A call has no worker if the operator has made it by hand. */
  | (Order & {
      readonly is: "call";
      readonly key: string;
      readonly worker: WorkerInfo | undefined;
      readonly receipt: string | undefined;
      readonly hasFailed: boolean;
    })
  /** The bank has responded to the call with this index, and its step still waited for that. */
  | { readonly is: "response"; readonly call: number }
  | (Pick<Order, "kind" | "path" | "run"> & { readonly is: "charged"; readonly receipt: string })
  | (Pick<Order, "path" | "run"> & { readonly is: "refunded"; readonly receipt: string; readonly key: string })
  | { readonly is: "started"; readonly id: string; readonly priority: number; readonly way?: Way | undefined }
  | { readonly is: "sent"; readonly event: number; readonly isDeep?: boolean | undefined }
  | {
      readonly is: "repeated";
      readonly request: string;
      readonly before: readonly Run[];
      readonly after: readonly Run[];
    }
  | { readonly is: "stop"; readonly isStopped: boolean }
  | { readonly is: "scheduled"; readonly overlap: Overlap; readonly ids: readonly string[] }
  | { readonly is: "told"; readonly run: Run; readonly value: string }
  | { readonly is: "asked"; readonly run: Run; readonly value: string; readonly response: string | Error }
  | { readonly is: "approved"; readonly path: string; readonly quote: string }
  /** A client has begun to send this value. */
  | { readonly is: "posted"; readonly chan: ChannelName; readonly value: string }
  /** The send or the receive of a client has succeeded. */
  | (Side & { readonly is: "traded"; readonly value: string })
  /** The service has told a client that nobody has got this value. */
  | { readonly is: "declined"; readonly value: string }
  /** Nothing more happens without time. `changes` are those since the last such event, in the order of the log. */
  | {
      readonly is: "lines";
      readonly runs: readonly Run[];
      readonly waiters: readonly Waiter[];
      readonly changes: readonly Change[];
    }
  /** The channels are empty, and the timelines have these values. */
  | { readonly is: "drained"; readonly holdings: readonly Holding[] }
  | Attempt
  | { readonly is: "look"; readonly runs: readonly Run[] }
  | {
      readonly is: "completed";
      readonly run: Run;
      readonly output: Output;
      readonly vars: object;
      readonly unread: readonly unknown[];
    }
  | { readonly is: "hired"; readonly worker: WorkerInfo }
  | { readonly is: "died"; readonly worker: WorkerInfo }
  /** A worker dies right before or after a write to this run. */
  | { readonly is: "last write"; readonly run: string }
  /** From here on, the bank works, the code is correct, and no worker fails. */
  | { readonly is: "all fixed" }
  | {
      readonly is: "audit";
      readonly runs: readonly Run[];
      readonly findings: readonly string[];
      readonly isFree: boolean;
    }
  | { readonly is: "escaped"; readonly error: unknown }
  /** A line of the story that no rule reads. */
  | { readonly is: "note"; readonly text: string };

export interface Moment {
  readonly index: number;
  readonly atMs: number;
}

export type Event = Happening & Moment;
export type EventOf<Is extends Event["is"]> = Extract<Event, { readonly is: Is }>;

export class History {
  readonly events: Event[] = [];
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  add<T extends Happening>(happening: T): T & Moment {
    const event = { ...happening, index: this.events.length, atMs: this.#now() };
    this.events.push(event);
    return event;
  }

  note(text: string): void {
    this.add({ is: "note", text });
  }

  all<Is extends Event["is"]>(is: Is): EventOf<Is>[] {
    return this.events.filter((event): event is EventOf<Is> => event.is === is);
  }
}

export function isOpen({ Status }: Run): boolean {
  return Status === "pending" || Status === "running" || Status === "waiting" || Status === "paused";
}

export function owes({ Problem }: Run): boolean {
  return Problem?.Code === "owed";
}

/** Whether a refusal or a problem says that the operator may set work aside. */
export function offersSetAside(message: string): boolean {
  return /\bsets? (\w+ ){0,3}aside/i.test(message);
}

/** An ID can be used again, so it does not identify a run alone. */
export function isSameRun(one: Run, other: Run): boolean {
  return one.ID === other.ID && one.CreatedAt === other.CreatedAt && one.path === other.path;
}

/** The last one of the events that have the same key. */
export function lastOfEach<T>(events: readonly T[], keyOf: (event: T) => unknown): T[] {
  return [...new Map(events.map((event) => [keyOf(event), event])).values()];
}
