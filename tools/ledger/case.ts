/**
 * A case of the ledger as plain data: a program, and the story of what happens to its runs.
 *
 * Each statement, action and optional field makes sense without the others, so a case can be shrunk by dropping them.
 */
import type { Duration } from "../../sdk/client.ts";

export interface Case {
  /** The seed decides the random choices of the cluster. */
  readonly seed: number;
  readonly program: Program;
  readonly story: readonly Action[];
}

/** Each workflow calls only the next one. */
export const workflowNames = ["main", "child", "grandchild"] as const;
export type WorkflowName = (typeof workflowNames)[number];

export interface Program {
  /** The language of its workflows. Its activities are always in TypeScript. Default: TypeScript. */
  readonly language?: "python" | undefined;
  readonly main: Definition;
  readonly child?: Definition | undefined;
  readonly grandchild?: Definition | undefined;
  /** The value of the limit that each `take` uses. Default 1. */
  readonly places?: number | undefined;
  readonly activityLimit?: number | undefined;
  /** Runs of version 1 move to version 2. Otherwise a worker of version 2 has both. */
  readonly migrates?: boolean | undefined;
  /** Version 2 of `main` has no concurrency, or one that gains or loses its key. */
  readonly changedLimit?: "none" | "other key" | undefined;
  /** So many runs fit into a worker. Default: all. */
  readonly slots?: number | undefined;
  readonly hasCodec?: boolean | undefined;
  /** A slow charge completes although its attempt is aborted, as a step that is a plain `def` does. */
  readonly ignoresAborts?: boolean | undefined;
  readonly alwaysReplays?: boolean | undefined;
  /** The code of each run counts its receipts in `p.vars`. */
  readonly hasTally?: boolean | undefined;
  /** All workers are of the previous release, until the action `upgrade` or the end of the story. */
  readonly beginsOutdated?: boolean | undefined;
  /** The program also has this window. With `swapsWindow`, version 2 has the other kind. */
  readonly window?: WindowKind | undefined;
  readonly swapsWindow?: boolean | undefined;
  /** The release of a second worker. */
  readonly secondWorker?: ReleaseName | undefined;
}

export type WindowKind = "batch" | "debounce";

/** How a customer starts a run without the code of its workflow. */
export type Way = "name" | "http";

export type ReleaseName = "today" | "previous";

export interface Definition {
  readonly body: Block;
  readonly concurrency?: number | undefined;
  /** So many runs may begin in {@link ratePeriodMs}. */
  readonly rate?: number | undefined;
  /** Each tenant has its own concurrency and rate. */
  readonly isKeyed?: boolean | undefined;
  readonly timeout?: Duration | undefined;
}

export const ratePeriodMs = 120_000;

/** How a call of the bank fails while the bank is broken. Only a call that loses its response has an effect. */
export type Flaw = "declines" | "is down" | "loses its response";

export interface Effect {
  readonly fails?: Flaw | undefined;
  /** In a map, and in the children that its items call, only this item fails. */
  readonly onlyItem?: number | undefined;
  /** The bank applies the call at once, and responds after this time. */
  readonly seconds?: number | undefined;
}

/** A refund that `p.defer` registers. */
export interface Compensation {
  /** The compensation is registered before its charge, so it also refunds a charge whose response was lost. */
  readonly isEarly?: boolean | undefined;
  readonly fails?: Flaw | undefined;
  readonly sleep?: Duration | undefined;
  /** In TypeScript, the compensation does not await the step of its refund, or a helper function with two steps. */
  readonly unawaited?: "step" | "helper" | undefined;
}

export interface Wait {
  /** After this time, the code continues without the value. */
  readonly time: Duration;
  /** The timer of the wait is a `p.deadline`, and not a `p.after`. */
  readonly isDeadline?: boolean | undefined;
  /** The code sleeps for this time after it has made its timer, and before it selects. */
  readonly first?: Duration | undefined;
  /** In Python, the timer is an `asyncio.timeout`, or a second task in `asyncio.wait`. Default: one select. */
  readonly idiom?: "timeout" | "wait" | undefined;
}

export interface Together {
  /** In Python, the work runs in a `TaskGroup`, or in `asyncio.wait` with a cancellation of the rest. Default: `gather`. */
  readonly idiom?: "group" | "wait" | undefined;
}

/** A `fixed` ID is the same in a run and its forks, and a `drawn` one is a `p.uuid()`. */
export type ChildId = "fixed" | "drawn";

/** The size of each channel's buffer. */
export const buffers = { bike: 0, van: 0, depot: 2 } as const;
export type ChannelName = keyof typeof buffers;
export const channelNames = Object.keys(buffers) as readonly ChannelName[];

export interface Side {
  readonly op: "send" | "recv";
  readonly chan: ChannelName;
}

/** A send or a receive, as one case of an offer. */
export interface OfferCase extends Side {
  /** In TypeScript, this case stays in the select, next to the branches of the other cases. */
  readonly isPlain?: boolean | undefined;
  /** Only version 2 has this case. */
  readonly isAdded?: boolean | undefined;
  /** Version 2 receives at this channel. That is correct only if the offer is the whole iteration of a loop. */
  readonly renamedTo?: ChannelName | undefined;
  /** The schema of this receive refuses each value until the correction is deployed. */
  readonly isStrict?: boolean | undefined;
  /** After this send, the code waits for its receipt, for as long as the offer could have waited. */
  readonly hasReceipt?: boolean | undefined;
}

export type Block = readonly Statement[];

export type Statement =
  | (Effect & {
      readonly kind: "charge";
      readonly once?: boolean | undefined;
      readonly compensation?: Compensation | undefined;
    })
  | (Effect & { readonly kind: "activity" })
  /** Each item of a map has its own objects. */
  | (Effect & { readonly kind: "message"; readonly key: string; readonly sleep?: Duration | undefined })
  | { readonly kind: "call"; readonly id?: ChildId | undefined }
  | { readonly kind: "sleep"; readonly time: Duration }
  | (Wait & { readonly kind: "signal" })
  | (Wait & { readonly kind: "request" })
  /** The code charges for a quote, mails a promise, and waits until somebody resolves that with the quote. */
  | (Wait & { readonly kind: "approval" })
  /** The code sends a request to the run of the workflow `desk`. */
  | { readonly kind: "ask" }
  /** The code charges, and then draws a UUID. */
  | { readonly kind: "uuid" }
  /** The code adds an item to the result of a step in place, and then sleeps, so that a commit follows. */
  | { readonly kind: "change" }
  /** The code reads the clock, charges, and reads the clock again. */
  | (Effect & { readonly kind: "clock" })
  /** A branch books each signal in a step, until the scope around it has slept for this time. With `wait`, two receives race. */
  | { readonly kind: "listen"; readonly time: Duration; readonly idiom?: "wait" | undefined }
  /**
   * The code throws a TypeError until the correction is deployed: at once, through a `finally`, or in a function that
   * it awaits later.
   */
  | { readonly kind: "bug"; readonly way?: "finally" | "unawaited" | undefined }
  /** The code starts a child, executes `body`, and then awaits the child unless that is detached. */
  | {
      readonly kind: "spawn";
      readonly body: Block;
      readonly id?: ChildId | undefined;
      readonly isDetached?: boolean | undefined;
    }
  | {
      readonly kind: "scope";
      readonly body: Block;
      readonly timeout?: Duration | undefined;
      readonly isShielded?: boolean | undefined;
    }
  | {
      readonly kind: "map";
      readonly body: Block;
      readonly items: number;
      readonly concurrency?: number | undefined;
      readonly isStaggered?: boolean | undefined;
      /** Each item catches its error, and the code throws them all after the last item. */
      readonly collects?: boolean | undefined;
    }
  /** A `for` loop has two rounds. It catches their errors, and throws them all at its end. */
  | { readonly kind: "collect"; readonly body: Block }
  /** A select over two branches, which stops the loser. In Python, it is an `asyncio.wait` for the first task. */
  | { readonly kind: "race"; readonly body: Block; readonly other: Block }
  | (Together & { readonly kind: "go"; readonly body: Block; readonly other: Block })
  /** A `Promise.all` of statements that are one operation each. */
  | (Together & { readonly kind: "all"; readonly body: Block })
  /** Careless code does not free its place in a `finally`. */
  | { readonly kind: "take"; readonly body: Block; readonly isCareless?: boolean | undefined }
  /** The loop has two iterations. */
  | { readonly kind: "loop"; readonly body: Block }
  | { readonly kind: "try"; readonly body: Block }
  /** `other` is the `catch` or the `finally` of a `try` around `body`. The `catch` throws its error again. */
  | {
      readonly kind: "catch" | "finally";
      readonly body: Block;
      readonly other: Block;
      /** The code charges a deposit before the `try`, ships for it after `body`, and refunds it before `other`. */
      readonly hasDeposit?: boolean | undefined;
    }
  /** The code waits for the first of these cases, and books a value that it receives. Each send has a value of its own. */
  | {
      readonly kind: "offer";
      readonly cases: readonly OfferCase[];
      readonly time: Duration;
      /** The timer is the timeout of a scope, or each case is a branch. Default: one select. */
      readonly idiom?: "timeout" | "branches" | undefined;
      /** In TypeScript, a branch sleeps for this time after its handover, so the timer can still win. */
      readonly sleep?: Duration | undefined;
      /** The one select also takes signals. The code books such a signal, and selects again. */
      readonly hears?: boolean | undefined;
      /** The booking takes this time. */
      readonly seconds?: number | undefined;
    }
  /** The runs of the tenant `x` execute `body`, and the others `other`. */
  | { readonly kind: "role"; readonly body: Block; readonly other: Block }
  /** The code registers `body` as a compensation. */
  | { readonly kind: "defer"; readonly body: Block }
  /** Version 2 has replaced `other` by `body`, and marks that with `p.since`. */
  | { readonly kind: "since"; readonly body: Block; readonly other: Block };

export type StatementOf<Kind extends Statement["kind"]> = Extract<Statement, { readonly kind: Kind }>;

export const verbs = ["cancel", "terminate", "retry", "reset", "fork", "settle", "restart", "resume"] as const;
export type Verb = (typeof verbs)[number];

/** What an operator does. Its numbers count among the runs and steps that fit at that moment, and wrap around. */
export interface Repair {
  readonly do: Exclude<Verb, "resume">;
  readonly run?: number | undefined;
  /** The action concerns a child, an activity or a message, and not a run of `main`. */
  readonly ofChild?: boolean | undefined;
  /** The step, from 1. Default: the failure for a retry, and the start for a reset or a fork. */
  readonly from?: number | undefined;
  /** The bank is fixed first. */
  readonly isFixed?: boolean | undefined;
  /** If a refusal offers `force`, the operator gives it. */
  readonly insists?: boolean | undefined;
  readonly losesResponse?: boolean | undefined;
  readonly dropSignals?: boolean | undefined;
  /** A retry tries the steps in backoff at once. */
  readonly now?: boolean | undefined;
  /** A reset moves the run to the newest version. */
  readonly toNewest?: boolean | undefined;
  /** A settlement gives the step an error. */
  readonly withError?: boolean | undefined;
}

export type Overlap = "skip" | "queue" | "cancel" | "allow";

export type Deed =
  | Repair
  | {
      readonly do: "start";
      readonly count?: number | undefined;
      readonly priority?: number | undefined;
      readonly way?: Way | undefined;
      readonly tenant?: "x" | "y" | undefined;
    }
  /** A client sends or receives one value, and waits for that for half a minute if it is patient. */
  | (Side & { readonly do: "trade"; readonly isPatient?: boolean | undefined })
  /** An operator pauses an open run, or resumes it if it is paused. */
  | { readonly do: "toggle pause"; readonly run?: number | undefined }
  | { readonly do: "close"; readonly chan: ChannelName }
  /** The last accepted change arrives once more, with its `Request-Id`. */
  | { readonly do: "repeat" }
  /** Events for the window. A deep one is nested as deeply as a value may be. */
  | {
      readonly do: "send";
      readonly count?: number | undefined;
      readonly byHttp?: boolean | undefined;
      readonly isDeep?: boolean | undefined;
    }
  | { readonly do: "rewind window"; readonly by: "reset" | "fork"; readonly from?: number | undefined }
  /** An operator sets the concurrency of `main` to 0, or resets it. */
  | { readonly do: "toggle stop" }
  /** A schedule starts `main` three times, with two minutes in between. */
  | { readonly do: "schedule"; readonly overlap: Overlap }
  | { readonly do: "tell"; readonly run?: number | undefined; readonly count?: number | undefined }
  | { readonly do: "ask"; readonly run?: number | undefined }
  | { readonly do: "approve" }
  | { readonly do: "restart desk" }
  /** Time passes until the bank has got a refund, for at most an hour. */
  | { readonly do: "await refund" }
  /** The bank is fixed, or breaks again. */
  | { readonly do: "toggle bank" }
  /** A worker dies at one of the next writes, or loses its response. `skips` writes succeed first. */
  | { readonly do: "crash"; readonly skips?: number | undefined; readonly isStored?: boolean | undefined }
  | { readonly do: "lose"; readonly skips?: number | undefined }
  /** No worker runs during this action and so many further ones. */
  | { readonly do: "outage"; readonly actions?: number | undefined }
  | { readonly do: "deploy"; readonly keepsOldWorkers?: boolean | undefined }
  /** Today's workers replace those of the previous release. */
  | { readonly do: "upgrade" }
  | { readonly do: "retention"; readonly days: number };

export type Action = Deed & { readonly thenWait?: Duration | undefined };

/** All statements of a block, each before those inside it. */
export function statementsIn(block: Block): Statement[] {
  return block.flatMap((statement) => [
    statement,
    ...("body" in statement ? statementsIn(statement.body) : []),
    ...("other" in statement ? statementsIn(statement.other) : []),
  ]);
}

/** The number that each statement has in its paths. */
export function numbersOf(program: Program): ReadonlyMap<Statement, number> {
  const statements = workflowNames.flatMap((name) => statementsIn(program[name]?.body ?? []));
  return new Map(statements.map((statement, at) => [statement, at + 1]));
}

/** Whether one of these workflows has a statement of this kind. */
export function uses(
  program: Program,
  kind: Statement["kind"],
  names: readonly WorkflowName[] = workflowNames,
): boolean {
  return names.some((name) => statementsIn(program[name]?.body ?? []).some((statement) => statement.kind === kind));
}

/** Whether version 1 of the program has a fault that version 2 corrects. */
export function hasBug(program: Program): boolean {
  const isStrict = (one: Statement) => one.kind === "offer" && one.cases.some(({ isStrict }) => isStrict);
  return uses(program, "bug") || numbersOf(program).keys().some(isStrict);
}

export function isWorkflowName(type: string): type is WorkflowName {
  return workflowNames.some((name) => name === type);
}
