/**
 * The definition of a workflow: a name, a version, and an async function.
 */
import type { StoredData, TaskInput } from "../../runs/format/run.ts";
import type { Arrival } from "../../runs/rules/take-limits.ts";
import type * as web from "../values/web.ts";
import type { StandardSchema } from "../values/channel.ts";
import { present } from "../../protocol/frozen/present.ts";
import type { Json } from "../../protocol/http/responses.ts";
import { checkWorkflowName, type DefinitionRef } from "../values/reference.ts";
import { checkOptions, type KindsOf } from "../values/options.ts";
import type { Requests, Signals } from "../values/shape.ts";
import type { Accepting } from "./accepts.ts";
import type { RunContext } from "./context.ts";
import { limitsOf, type Limits, type LimitsOf } from "./limits.ts";
import { definitionKinds } from "./options.ts";

/** The version of a workflow, how it takes over the runs of earlier versions, and its limits. */
export interface DefinitionOptions<Input>
  extends Limits<Input>, Pick<DefinitionRef<Input, unknown>, "timeout" | "priority"> {
  /** Raise it when you change the steps, waits or calls of the code. */
  readonly version: number | string;
  /**
   * Moves open runs of earlier versions to this one. A function can also convert the input and the carry
   * (`carry`). Default false.
   * @remarks
   * - A new version can add cases to a select at which runs wait, except for `p.idle`. Old timers keep their times. An
   *   added `p.after` counts from the move of the run, and must differ from an old timer by more than 5 seconds.
   * - If a run waits in a loop iteration that has recorded nothing else, the new code may wait for anything, unless the
   *   run waits for a promise or a private channel of that iteration. The run keeps an event that the old select has
   *   received.
   * - The first step of a run can begin before anything is stored. If its worker dies then and `migrate` is a function,
   *   the run is paused after five minutes. Resume it only if both versions begin with the same step, because that step
   *   gets the old idempotency key.
   */
  readonly migrate?: boolean | ((old: MigrationValues<Json>) => Partial<MigrationValues<Input>>);
  /**
   * What a run keeps after its end. With `timeline` (default), it keeps its input, steps and times. With `result`, only
   * a failed run keeps its input and steps.
   */
  readonly keep?: "timeline" | "result";
  /** This has no effect, because the keys always follow from the start of a run. */
  readonly idempotencyKeys?: "id";
  /**
   * The nodes refuse a value for this workflow that no codec has encoded. Default: true if the worker has a codec that
   * encrypts.
   * @see docs/sdk/values.md#refuse-plain-values
   */
  readonly requireCodec?: boolean | undefined;
}

/** The values that a migration gets, and may replace. */
export interface MigrationValues<Input> {
  readonly version: string;
  readonly input: Input;
  /** The state of the outermost loop, if the run is in one. */
  readonly carry?: Json;
}

/** A queue whose activities are in another program. */
export interface HostedQueue {
  readonly activities: readonly string[];
  /** What a task needs of its limits. Undefined if only code can compute that. */
  limitsOf(
    task: { readonly input: TaskInput; readonly data: StoredData },
    client: object,
  ): Promise<Pick<Arrival, "needs" | "options"> | undefined>;
  /** Lets the other program read the input, before an attempt begins. */
  prepare(
    id: string,
    input: TaskInput,
    lease: { readonly client: object; readonly signal: web.AbortSignal },
  ): Promise<void>;
}

/** A workflow that a worker can execute and a client can start. */
export interface Definition<Input, Output> extends DefinitionRef<Input, Output> {
  readonly run: (p: RunContext, input: Input) => PromiseLike<Output>;
  readonly migrate?: (old: MigrationValues<Json>) => Partial<MigrationValues<unknown>>;
  /** Says what this program lacks to execute a run with this input. Another worker may have it. */
  readonly lacks?: (input: Json) => string | undefined;
  /** The code executes in another program: see src/host/worker/. */
  readonly isHosted?: true;
  /** @internal Only the queue of a host has this. */
  readonly hostedQueue?: HostedQueue;
  /** The code only passes values on, so it gets their forms, which may be those of another language. */
  readonly passesValues?: true;
  /** The code gets the reference to a value with more bytes than this, and not the value. Only a host sets it. */
  readonly readBytesMax?: number;
  /** Reads these fields of an encoded input, for its limits. Only a host sets it. */
  readonly fieldsOf?: (input: Json, fields: readonly string[]) => Promise<Json>;
  readonly requireCodec?: boolean | undefined;
  /**
   * A run fails if the service refuses its commit. The runs of other workflows are paused until somebody repairs them.
   */
  readonly mustEnd?: true;
  /**
   * This version takes over runs that are between two iterations of their loop, even if the worker also has their
   * version.
   */
  readonly eager?: true;
  /** No version of the workflow has steps, so a run can always move to this one. */
  readonly hasNoSteps?: true;
  /** The definition has `migrate: true`: wherever `p.since` is false, its code does what the earlier versions did. */
  readonly keepsOlderWays?: true;
  /** What a run with this input keeps after its end. */
  readonly keepOf?: (input: Json) => DefinitionOptions<never>["keep"];
  readonly signals?: Signals | undefined;
  readonly requests?: Requests | undefined;
  /** The variables that are also labels. */
  readonly labels?: readonly string[] | undefined;
  readonly limits?: LimitsOf | undefined;
  /** Only a queue has this function. It gives the schema for the input of this task, if its activity has one. */
  readonly acceptsOf?: (task: Json) => StandardSchema | undefined;
  /** Only a queue has this function. It gives the definition of one of the queue's activities. */
  readonly activityNamed?: (name: string) => DefinitionRef<never, unknown> | undefined;
}

/** A workflow with any types of input and result. */
export type AnyDefinition = Definition<never, unknown>;

/**
 * Builds a definition. `workflow()` and the libraries on `p` use it.
 * @param kinds the known options. Any other option is refused
 */
export function define<Input = null, Output = void>(
  name: string,
  options: DefinitionOptions<Input>,
  run: Definition<Input, Output>["run"] & Accepting,
  kinds: KindsOf<DefinitionOptions<Input>> = definitionKinds,
): Definition<Input, Output> {
  checkWorkflowName(name);
  checkOptions(`workflow ${name}`, options, kinds);
  const version = String(options.version);
  const { accepts } = run;
  const { migrate, timeout, priority, keep, requireCodec } = options;
  const start = present({
    timeout,
    priority,
    keepOf: keep ? () => keep : undefined,
    requireCodec,
  });
  const moving = migrate === true ? { migrate: () => ({}), keepsOlderWays: migrate } : migrate && { migrate };
  const limits = limitsOf(name, options);
  return { name, version, run, limits, ...start, ...moving, ...(accepts && { accepts }) };
}
