/**
 * Activities: typed tasks that the workers of a queue run. They can also be completed from outside, by a token.
 *
 * Each task is a run that is named after its queue and executes one step. So it has what every run has: a state to look
 * at, a result, cancellation, retries and `startAt`.
 */
import { durationText } from "../../protocol/duration.ts";
import { present } from "../../protocol/frozen/present.ts";
import type { Json } from "../../protocol/http/responses.ts";
import { checked, validateStored, type Checked, type StandardSchema } from "../values/channel.ts";
import { durationMs, isLimit, limitMs, type Duration } from "../values/duration.ts";
import { Failure, isSlctError, SlctError } from "../values/errors.ts";
import { store } from "../values/stored/json.ts";
import { heartbeatChannel } from "../../protocol/names.ts";
import { checkWorkflowName, type DefinitionRef } from "../values/reference.ts";
import { checkOptions, type KindsOf } from "../values/options.ts";
import { applySchema } from "../values/schemas.ts";
import type { Awaiting, RunContext, RetryPolicy, StepContext, StepOptions } from "../workflow/context.ts";
import { define, type Definition } from "../workflow/definition.ts";
import type { OwnContext } from "../workflow/replay/instance.ts";
import { isLimited, limitsOf, type Limits, type LimitsOf } from "../workflow/limits.ts";
import { activityKinds } from "../workflow/options.ts";
import { taskVersion, type TaskInput } from "../../runs/format/run.ts";

/** Limits of an activity. Times and retries are sent with each task, so the values of the caller apply. */
export interface ActivityOptions<Output, Input = never> extends Limits<Input> {
  /** The priority of a task, unless its call gives another one. Default 0. */
  readonly priority?: number;
  /** What a task keeps after its end, as for a workflow. The definition that the worker has counts. */
  readonly keep?: "timeline" | "result";
  /** The nodes refuse a task whose input no codec has encoded. Default: true if the worker encrypts. */
  readonly requireCodec?: boolean;
  /** The number of attempts and the backoff, as for a step. */
  readonly retry?: RetryPolicy;
  /**
   * The time for one attempt, from when a worker takes the task. After `a.pending()` it also limits the completion from
   * outside. Default: no limit.
   */
  readonly timeout?: Duration;
  /**
   * The time from `p.call` to the result, including the wait for a worker and all attempts. Then the call throws the
   * Failure `timeout`, and the task is cancelled. Default: no limit.
   */
  readonly within?: Duration;
  /**
   * The longest time between two heartbeats of an attempt. After `a.pending()`, send them with `client.heartbeat`.
   * Default: no limit.
   */
  readonly heartbeat?: Duration;
  /** The schema of the input, as for {@link accepts}. A task with a wrong one fails with `invalid_value`. */
  readonly accepts?: StandardSchema;
  /**
   * The schema of the result. The function, or a completion from outside, gives its input, and the caller gets its
   * output. A wrong result of the function fails the attempt, and one from outside fails the activity.
   */
  readonly result?: StandardSchema<unknown, Output>;
}

/** This lets the compiler infer the types from the schemas. The second choice is for a call that names its types. */
interface Schemas<Input, Output, Given, Returned> {
  readonly accepts?: StandardSchema<Given, Input> | StandardSchema;
  readonly result?: StandardSchema<Returned, Output> | StandardSchema;
}

/** An activity for its callers: `p.call(activity, input)`. It is cancelled if its caller ends first. */
export interface Activity<Input, Output, Given = Input, Returned = Output> extends DefinitionRef<Given, Output> {
  /** This field is never set. It carries the types of the function, which differ if a schema converts. */
  readonly "~function"?: (input: Input) => Returned;
  readonly queue: string;
  readonly activity: string;
  readonly options: ActivityOptions<Output>;
  readonly limits?: LimitsOf | undefined;
}

/** The second argument of the function of an activity. */
export interface ActivityContext extends StepContext {
  /** Identifies this activity for `client.resolve`, `client.reject` and `client.heartbeat`. */
  readonly token: string;
  /** Return its result from the function to complete the activity later, by its `token`. */
  pending(): Pending;
}

/** Made by {@link ActivityContext.pending}. */
export interface Pending {
  readonly "~pending": true;
}

/** An activity with its function, for a worker. Made by {@link implement}. */
export interface Implementation {
  readonly activity: Activity<never, unknown, never, unknown>;
  readonly run: (input: never, context: ActivityContext) => unknown;
}

type StoredLimits = Pick<TaskInput, "timeout" | "heartbeat" | "retry">;

/** The input of the run of a task. */
interface Task extends TaskInput {
  readonly input: Json;
}

type End = { readonly value?: Json } | { readonly pending: true };

/** This number stands for Infinity, which JSON lacks, as a number of attempts and as a pause. */
const endless = Number.MAX_SAFE_INTEGER;

/**
 * Names a task for the workers of a queue, with the types of its input and result. Workflows call it with `p.call`, and
 * {@link implement} gives it a function.
 * ```ts
 * const charge = activity<{ amount: number }, string>("bank", "charge", { timeout: "1m", heartbeat: "10s" });
 * const receipt = await p.call(charge, { amount: 30 });
 * ```
 * @throws SlctError `bad_id` unless the queue is made of letters, digits, `_`, `-` and `.`
 * @see docs/sdk/activities.md
 */
export function activity<Input = null, Output = void, Given = Input, Returned = Output>(
  queue: string,
  name: string,
  options: ActivityOptions<Output, Input> & Schemas<Input, Output, Given, Returned> = {},
): Activity<Input, Output, Given, Returned> {
  checkWorkflowName(queue);
  checkOptions(`activity ${name}`, options, activityKinds satisfies KindsOf<typeof options>);
  const limits = storedLimits(options);
  const { within = Infinity, priority } = options;
  const limit = limitMs(within) < Infinity && { within };
  const order = { limits: limitsOf(`${queue}:${name}`, options, true), ...(priority !== undefined && { priority }) };
  const traits = {
    ...(isLimited(order.limits) && { limited: true }),
    ...(options.keep === "result" && { keep: options.keep }),
  };
  const wrap = (input: Given): Json => ({ activity: name, input: input as Json, ...limits, ...traits });
  const task = {
    name: queue,
    version: taskVersion,
    queue,
    activity: name,
    options,
    wrap,
    bound: true,
    task: true,
  } as const;
  return { ...task, ...limit, ...order };
}

/**
 * The limits as JSON, which has no Infinity. Leaves out a function in `never`: the worker has it from its own definition
 * of the activity.
 * @throws RangeError for what is no limit
 */
export function storedLimits({ timeout = Infinity, heartbeat = Infinity, retry }: StepOptions): StoredLimits {
  const { never, ...others } = retry ?? {};
  const numbers = Object.entries(others).map(([name, value]) => [name, value === Infinity ? endless : value] as const);
  const codes = Array.isArray(never) && { never: never as readonly string[] };
  return present({
    timeout: limitMs(timeout) < Infinity ? timeout : undefined,
    heartbeat: limitMs(heartbeat) < Infinity ? heartbeat : undefined,
    retry: retry ? { ...(Object.fromEntries(numbers) as typeof others), ...codes } : undefined,
  });
}

/** Gives an activity its function: `worker({ activities: [implement(charge, async ({ amount }, a) => …)] })`. */
export function implement<Input, Returned>(
  activity: Activity<Input, unknown, never, Returned>,
  run: (input: Input, context: ActivityContext) => Promise<Returned | Pending> | Returned | Pending,
): Implementation {
  return { activity, run };
}

/**
 * The workflows that execute these activities, one for each queue.
 *
 * @throws Error if an activity has two functions
 */
export function queuesOf(implementations: readonly Implementation[]): readonly Definition<never, unknown>[] {
  const queues = new Map<string, Map<string, Implementation>>();
  for (const one of implementations) {
    const { queue, activity: name } = one.activity;
    const known = queues.get(queue) ?? new Map<string, Implementation>();
    if (known.has(name)) throw new Error(`activity ${name} of queue ${queue} is there twice`);
    queues.set(queue, known.set(name, one));
  }
  return [...queues].map(([queue, known]) => ({
    ...define<never, Json>(queue, { version: taskVersion }, (p, task) => perform(p, task, known)),
    task: true,
    mustEnd: true,
    acceptsOf: (task) => schemaOfTask(known.get((task as unknown as Task | null)?.activity ?? "")),
    limits: limitsOfTasks(known),
    activityNamed: (name) => known.get(name)?.activity,
    keepOf: (task) => known.get((task as unknown as Task | null)?.activity ?? "")?.activity.options.keep,
    lacks: (task) => {
      const { activity: name } = task as unknown as Task;
      return known.has(name) ? undefined : `queue ${queue} has no activity ${name}`;
    },
  }));
}

function limitsOfTasks(known: ReadonlyMap<string, Implementation>): LimitsOf | undefined {
  const declared = [...known.values()].flatMap(({ activity }) => activity.limits?.declared ?? []);
  const of = (task: Json) => {
    const { activity: name, input } = task as unknown as Task;
    return known.get(name)?.activity.limits?.(input) ?? [];
  };
  return declared.length > 0 ? Object.assign(of, { declared }) : undefined;
}

/** Applies the schema of the activity to the input in a task. */
function schemaOfTask(found: Implementation | undefined): StandardSchema | undefined {
  const schema = found?.activity.options.accepts;
  if (schema === undefined) return undefined;
  const validate = async (task: unknown) => ({
    value: { ...(task as Task), input: await checked(schema, (task as Task).input, { what: "the input" }) },
  });
  return { "~standard": { version: 1, vendor: "slct", validate } };
}

async function perform(p: RunContext, task: Task, known: ReadonlyMap<string, Implementation>): Promise<Json> {
  const { activity: name, input, retry: sent, timeout = Infinity, heartbeat = Infinity } = task;
  const found = known.get(name);
  // A worker releases a task whose activity it lacks, unless that task is cancelled.
  if (found === undefined) throw new Failure(`the task of ${name} is cancelled`, { code: "cancelled" });
  const promise = p.promise();
  const { retry: own, result: schema } = found.activity.options;
  const never = own?.never ?? sent?.never;
  const outputOf = (value: unknown, by: StandardSchema) =>
    applySchema(by, value, found.activity.isExternal ? "outside" : "code", theResult).catch((error: unknown) => {
      if (!isSlctError(error) || error.details["reason"] !== "converts") throw error;
      // Another attempt would repeat the effect, and end in the same way.
      throw (p as OwnContext).instance.turns.break(new SlctError("not_durable", `activity ${name}: ${error.message}`));
    });
  const step = async (context: StepContext): Promise<End> => {
    const value = await found.run(input as never, { ...context, token: promise.id, pending: () => pendingMark });
    if (value === pendingMark) return { pending: true };
    return { value: (schema ? await outputOf(value, schema) : value) as Json };
  };
  const retry = { ...sent, ...(never !== undefined && { never }) };
  const end = await p.step(name, step, { timeout, heartbeat, retry });
  if (!("pending" in end)) return end.value as Json;
  const value = await settled(p, promise, task);
  if (schema === undefined) return value;
  return p.step(
    "check",
    async () => (await validateStored({ name: "result", schema }, store(value, "a result"))) as Json,
    { retry: { never: () => true } },
  );
}

const pendingMark: Pending = { "~pending": true };

const theResult: Checked = { what: "a value of channel result", details: { Chan: "result" } };

/** Waits until the activity is completed from outside, or exceeds one of its limits. */
function settled(p: RunContext, promise: Awaiting<Json>, { activity, timeout, heartbeat }: Task): Promise<Json> {
  // A step does not move the time of the code, so after a retry that is still the time of the first start.
  const beganMs = Math.max(p.now(), (p as OwnContext).instance.run.data.retried?.at ?? 0);
  const endAt = !isLimit(timeout) ? undefined : beganMs + durationMs(timeout);
  return p.loop<Json, Json>(null, async (said, inner) => {
    const event = await inner.select({
      end: promise,
      beat: inner.recv(heartbeatChannel(promise.id)),
      silent: !isLimit(heartbeat) ? inner.recv(null) : inner.after(heartbeat),
      late: endAt === undefined ? inner.recv(null) : inner.at(endAt),
    });
    if (event.tag === "end") {
      if (event.ok) return inner.done(event.value);
      throw event.error;
    }
    if (event.tag === "beat") return event.ok ? event.value : said;
    const [kind, what] = event.tag === "silent" ? ["heartbeat", "was silent for"] : ["step", "took"];
    const message = `${activity} ${what} longer than ${durationText(event.tag === "silent" ? heartbeat : timeout)}`;
    throw new Failure(message, { code: "timeout", details: { Kind: kind ?? "", Details: said }, maybeDone: true });
  });
}
