/**
 * The activities of a session. The SDK's own workflow executes each task, and the worker runs the attempts of its step.
 *
 * The limits are those of the stored definitions, as for a worker that polls `/queue`.
 */
import { cancelSelect } from "../../../protocol/frozen/names.ts";
import { hasForm } from "../../../protocol/large-values.ts";
import { prefixOf } from "../../../protocol/names.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import { taskOp, type TaskInput } from "../../../runs/format/run.ts";
import { definedFor, hiddenFields, offersIn, type Queue as KnownQueue } from "../../../runs/rules/task-needs.ts";
import { limitsOf } from "../../../runs/rules/task.ts";
import type { Client } from "../../../sdk/client.ts";
import { accessOf, storesOf, type Access } from "../../../sdk/client/runs/access.ts";
import { definitionsOfType } from "../../../sdk/client/runs/limits.ts";
import type { Run } from "../../../sdk/interpreter/for-code.ts";
import { activity, implement, queuesOf } from "../../../sdk/library/activity.ts";
import { isSlctError, SlctError } from "../../../sdk/values/errors.ts";
import type { StepContext } from "../../../sdk/workflow/context.ts";
import type { AnyDefinition, HostedQueue } from "../../../sdk/workflow/definition.ts";
import type { OwnContext, RemoteCode } from "../../../sdk/workflow/replay/instance.ts";
import type { Surroundings } from "./execution/execution.ts";
import type { Link } from "./session/link.ts";
import type { DeclaredActivity } from "./protocol/messages.ts";
import { wrong } from "./protocol/schemas.ts";
import { fromWire, toWire } from "./protocol/values.ts";
import { weightOf } from "./session/weight.ts";

/** How often a task whose input is being read is checked for a cancellation. */
const lookMs = 1000;
/** The tasks of this time share one read of the definitions. */
const knownMsMax = 250;

/** @throws SlctError or Error for a wrong declaration */
export function queuesFor(declared: readonly DeclaredActivity[], surroundings: Surroundings): AnyDefinition[] {
  const attempt = (input: unknown, step: StepContext) =>
    (step as StepContext & { readonly remote: Task }).remote.attempt(input, step);
  const queues = queuesOf(declared.map(({ Queue, Name }) => implement(activity<never, Json>(Queue, Name), attempt)));
  return (queues as readonly AnyDefinition[]).map((queue) => {
    const activities = declared.flatMap(({ Queue, Name }) => (Queue === queue.name ? Name : []));
    const run: AnyDefinition["run"] = (p, input) => {
      const { instance } = p as OwnContext;
      instance.remote = new Task(instance.run, input, surroundings);
      return queue.run(p, input);
    };
    const hostedQueue = new Queue(queue.name, activities, surroundings.link);
    return { ...queue, run, hostedQueue, isHosted: true, readBytesMax: 0 };
  });
}

/** The execution of one task. */
class Task implements RemoteCode {
  readonly mayStay = false;
  readonly #run: Run;
  readonly #task: TaskInput;
  readonly #surroundings: Surroundings;
  readonly #weight: number;
  #isClosed = false;

  constructor(run: Run, task: TaskInput, surroundings: Surroundings) {
    this.#run = run;
    this.#task = task;
    this.#surroundings = surroundings;
    this.#weight = weightOf(JSON.stringify(run.data.input));
    surroundings.onWeight(this.#weight);
    surroundings.attempts.opened(run.origin.id);
  }

  async attempt(input: unknown, step: StepContext): Promise<Json> {
    const run = this.#run;
    const { activity: Activity, retry } = this.#task;
    const { id: ID, workflow } = run.origin;
    const Task = {
      ID,
      Queue: workflow.name,
      Activity,
      Input: toWire(input),
      Headers: run.headers,
      Never: retry?.never,
    };
    return fromWire((await this.#surroundings.attempts.run({ run, subject: { Task }, entry: taskOp }, step)).Value);
  }

  hasBegun(step: Pick<StepContext, "idempotencyKey" | "attempt">): boolean {
    return this.#surroundings.attempts.isKept(this.#run, step);
  }

  stored(): void {
    this.#surroundings.attempts.stored(this.#run);
  }

  closed(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#surroundings.onWeight(-this.#weight);
    this.#surroundings.attempts.closed(this.#run.origin.id);
  }
}

/** Decides what must be known before an attempt begins. An error here releases the task, and costs it no attempt. */
class Queue implements HostedQueue {
  readonly activities: readonly string[];
  readonly #name: string;
  readonly #link: Link;
  #known: { readonly untilMs: number; readonly queue: Promise<KnownQueue> } | undefined;

  constructor(name: string, activities: readonly string[], link: Link) {
    this.#name = name;
    this.activities = activities;
    this.#link = link;
  }

  readonly limitsOf: HostedQueue["limitsOf"] = async (task, client) => {
    if (this.#known === undefined || this.#known.untilMs < performance.now())
      this.#known = { untilMs: performance.now() + knownMsMax, queue: this.#read(client as Client) };
    const queue = await this.#known.queue;
    const hidden = hiddenFields(task, queue);
    const read = hidden && (await storesOf(client).store?.fields(hidden.reference, hidden.names, { codecs: [] }));
    return definedFor(task, queue, read);
  };

  readonly prepare: HostedQueue["prepare"] = async (ID, input, lease) => {
    if (!hasForm(input.input)) return;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const release = (why: string) => reject(new SlctError("unknown_process", `its input is not read: ${why}`));
    const question = { Is: "input", ID, Value: input.input, Timeout: limitsOf({ input }).timeoutMs };
    const n = this.#link.ask((N) => JSON.stringify({ ...question, N }), {
      fail: reject,
      take: (message) => {
        if (message.Is !== "input") throw wrong(`question ${message.N} needs input, not ${message.Is}`);
        if (message.Problem === undefined) resolve();
        else release(message.Problem);
        return true;
      },
    });
    const stop = (why: string) => {
      this.#link.send({ Is: "abort", N: n });
      release(why);
    };
    const onAbort = () => stop("the worker no longer holds the task");
    const look = async () => {
      const state = await (lease.client as Client).getState(ID, { journal: false, timeoutMs: lookMs });
      if (state.Results.some(({ Select }) => Select === cancelSelect)) stop("the task is cancelled");
    };
    const timer = setInterval(() => void look().catch(() => undefined), lookMs);
    lease.signal.addEventListener("abort", onAbort);
    await promise.finally(() => {
      clearInterval(timer);
      lease.signal.removeEventListener("abort", onAbort);
    });
  };

  async #read(client: Client): Promise<KnownQueue> {
    const [definitions = [], workers] = await Promise.all([
      definitionsOfType(accessOf(client) as Access, this.#name).catch(unlessForbidden),
      client.listWorkers({ prefix: prefixOf(this.#name) }).catch(unlessForbidden),
    ]);
    return { definitions, offers: offersIn(workers) };
  }
}

function unlessForbidden(error: unknown): undefined {
  if (!isSlctError(error, "forbidden")) throw error;
}
