/**
 * The application that the stories deploy. Its code records what it does, and decides nothing else.
 */
import { z } from "zod";
import { scheduler } from "../../../sdk/schedules.js";
import { accepts, activity, batch, debounce, Failure, implement, packed, typed, workflow } from "../../../sdk/sdk.js";
import type { Definition, Keyed, RunContext, Workflow } from "../../../sdk/sdk.js";
import { accountOf, type EntryFact } from "./accounts/workflow.js";
import { kindOf, limitId, limitsOf, workflowNames } from "./story.js";
import type { Event, Job, Limit, Setting, WorkflowName } from "./story.js";

/** One version of the code. */
export interface Code {
  readonly version: number;
  /** The values of limits that differ from those of the setting. */
  readonly values: Readonly<Record<string, number>>;
  readonly window: "debounce" | "batch";
}

/** What the code of a run has done. `enter` is the top of the function, so each replay records it too. */
export interface StepFact {
  readonly kind: "step";
  readonly id: string;
  readonly step: "enter" | "begin" | "charge" | "end";
  readonly version: number;
  readonly job: Job;
  readonly hasFailed?: boolean;
  /** The cluster knows of an earlier attempt of this step. */
  readonly isRepeat?: boolean;
}

export interface PayFact {
  readonly kind: "pay";
  readonly caller: string;
  readonly n: number;
}

/** A cart has handled an event, or the run of a window has got its input. */
export interface EventFact {
  readonly kind: "event";
  /** It is the same when a step runs again after a crash. */
  readonly handling: string;
  readonly input: Event | readonly Event[];
  readonly wantsList: boolean;
}

export type Fact = StepFact | PayFact | EventFact | EntryFact;

/** What the code of one worker is made of. */
export interface Build {
  readonly setting: Setting;
  readonly isThrowing: boolean;
  /** The numbers of the jobs that no longer fail. */
  readonly mended: ReadonlySet<number>;
  readonly record: (fact: Fact) => void;
}

/** After this time without an event, a cart or a window ends. */
export const quietSeconds = 3;

const payment = activity<Omit<PayFact, "kind">>("bank", "pay");

const schema = z.looseObject({
  tenant: z.string().transform((tenant) => tenant.toLowerCase()),
  cents: z.number().transform((euros) => euros * 100),
});

/** The input that the schema turns into `job`. */
export function outsideForm(job: Job): Job {
  return { ...job, tenant: job.tenant.toUpperCase(), cents: (job.cents ?? 0) / 100 };
}

export function childKey(parentKey: string, job: Job): string {
  return `${parentKey}.${job.n}`;
}

/** The nodes cannot read its output. It needs no other branch, so virtual time does not have to wait for it. */
export function codecOf(setting: Setting) {
  if (!setting.hasCodec) return {};
  const pack = (value: unknown) => Buffer.from(JSON.stringify(value)).reverse();
  const unpack = (bytes: Uint8Array): unknown => JSON.parse(Buffer.from(bytes).reverse().toString());
  return { codec: packed("reversed", { pack, unpack }) };
}

/** @param codes from the lowest version to the highest */
export function workflowsOf(build: Build, codes: readonly Code[]): Definition<never, unknown>[] {
  const workflows = codes.flatMap((code) => workflowNames.map((name) => workflowOf(build, code, name)));
  const newest = codes.at(-1) as Code;
  return [
    ...workflows,
    ...workflowNames.map((name) => starterOf(build, newest, name)),
    ...codes.map((code) => indexOf(build, code)),
    editsOf(build, newest),
    cartOf(build),
    accountOf(build, newest.version),
    ...scheduler.workflows,
  ];
}

export function workflowOf(build: Build, code: Code, name: WorkflowName): Workflow<Job, void> {
  const { timeoutSeconds, priority, hasSchema } = build.setting.definitions[name] ?? {};
  const options = {
    version: code.version,
    ...(timeoutSeconds !== undefined && { timeout: timeoutSeconds * 1000 }),
    ...(priority !== undefined && { priority }),
    ...limitOptions(build, code, name),
  };
  const run = (p: RunContext, job: Job) => work(p, job, build, code);
  return workflow<Job>(name, options, hasSchema ? accepts(schema as unknown as z.ZodType<Job>, run) : run);
}

async function work(p: RunContext, job: Job, build: Build, code: Code): Promise<void> {
  const { id, key } = p.info;
  const record = (step: StepFact["step"], more: Partial<StepFact> = {}) =>
    build.record({ kind: "step", id, step, version: code.version, job, ...more });
  const pay = () => p.call(payment, { caller: id, n: job.n });

  record("enter");
  await p.step("begin", ({ attempt }) => record("begin", { isRepeat: attempt > 1 }));
  await p.sleep("2s");
  if (job.isFragile && build.isThrowing) throw new TypeError("a bug");
  await p.step("charge", () => {
    const hasFailed = job.fails === true && !build.mended.has(job.n);
    record("charge", { hasFailed });
    if (hasFailed) throw new Failure("the card is refused");
  });
  const paid = job.pays === "before" ? pay() : undefined;
  await p.sleep(job.seconds * 1000);
  await (job.pays === "after" ? pay() : paid);
  if (job.child) await p.call(workflowOf(build, code, job.child.workflow), job.child.job, { id: childKey(key, job) });
  await p.step("end", () => record("end"));
}

function limitOptions({ setting }: Build, code: Code, name: WorkflowName) {
  const limits = limitsOf(setting, name).filter(({ since = 1 }) => since <= code.version);
  const optionsOf = (limit: Limit) => ({
    limit: valueText(limit, code.values[limitId(limit)] ?? limit.value),
    ...(limit.name !== name && { name: limit.name }),
    ...(limit.isKeyed && (limit.hasFields ? { keyField: "tenant" } : { key: (job: Job) => job.tenant })),
    ...(limit.isWeighed && (limit.hasFields ? { weightField: "weight" } : { weight: (job: Job) => job.weight ?? 1 })),
    ...(limit.full && { full: limit.full }),
  });
  const ofKind = <Value>(kind: string) =>
    limits.filter((limit) => kindOf(limit) === kind).map(optionsOf) as Keyed<Job, Value>[];
  const [concurrency, rate] = [ofKind<number>("concurrency"), ofKind<string>("rate")];
  return { ...(concurrency.length > 0 && { concurrency }), ...(rate.length > 0 && { rate }) };
}

export function valueText({ periodSeconds }: Limit, value: number): number | string {
  return periodSeconds === undefined ? value : `${value}/${periodSeconds}s`;
}

export function bankOf(build: Build) {
  return implement(payment, (call) => build.record({ kind: "pay", ...call }));
}

/** A debounce that starts the workflow with its event. */
export function starterOf(build: Build, code: Code, name: WorkflowName) {
  return debounce(`later-${name}`, workflowOf(build, code, name), { quiet: "2s" });
}

function indexOf({ record }: Build, { version, window }: Code) {
  return workflow<Event | Event[]>("index", { version }, (p, input) =>
    p.step("index", () => record({ kind: "event", handling: p.info.id, input, wantsList: window === "batch" })),
  );
}

export function editsOf(build: Build, code: Code) {
  const times = { quiet: quietSeconds * 1000, maxWait: 2 * quietSeconds * 1000 };
  const index = indexOf(build, code);
  if (code.window === "debounce") return debounce<Event>("edits", index, times);
  return batch<Event>("edits", index, { ...times, maxSize: 3 });
}

export function cartOf({ record }: Build) {
  return workflow("cart", { version: 1, signals: { event: typed<Event>() } }, async (p) => {
    for (;;) {
      const next = await p.select({ item: p.inbox("event"), quiet: p.idle(quietSeconds * 1000) });
      if (next.tag === "quiet") return;
      const input = next.value;
      await p.step("add", (step) => record({ kind: "event", handling: step.idempotencyKey, input, wantsList: false }));
      await p.sleep("2s");
      if (input.isPoison) throw new Failure("the item is sold out");
    }
  });
}
