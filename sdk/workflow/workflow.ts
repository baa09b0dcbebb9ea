/**
 * `workflow()`: a definition that declares its signals, requests and variables, and the `p` that knows their types.
 */
import { isLabelName, markLabel } from "../../protocol/labels.ts";
import { partBytesMax, partOf } from "../../protocol/frozen/names.ts";
import type { Channel, SchemaInput, SchemaOutput, StandardSchema } from "../values/channel.ts";
import { SlctError } from "../values/errors.ts";
import { checkWorkflowName } from "../values/reference.ts";
import type { Requests, Shape, Signals, Untyped, WorkflowRef } from "../values/shape.ts";
import { refOf } from "../values/start.ts";
import type { Accepts } from "./accepts.ts";
import type { Incoming, LoopContext, LoopDone, RunContext, Requested } from "./context.ts";
import type { MapOptions, Running, ScopeOptions } from "./context.ts";
import { define, type DefinitionOptions, type Definition } from "./definition.ts";
import { workflowKinds } from "./options.ts";

/** The `p` of a workflow. It accepts only the signals, requests and variables that the workflow declares. */
export interface WorkflowContext<D extends Shape = Shape> extends RunContext {
  readonly vars: Partial<D["vars"]>;
  inbox<T>(name: Channel<never, T>): Incoming<T>;
  /**
   * Takes the next signal with this name, even if it came long before. A value that fails the schema is refused and
   * skipped.
   */
  inbox<K extends keyof D["signals"] & string>(name: K): Incoming<SchemaOutput<D["signals"][K]>>;
  /** Takes a request of `run.ask`. A value that fails the schema is refused and skipped. */
  request<K extends keyof D["requests"] & string>(
    name: K,
  ): Requested<SchemaOutput<D["requests"][K]["input"]>, SchemaInput<D["requests"][K]["output"]>>;
  go<T>(run: (p: WorkflowContext<D>) => PromiseLike<T>): Running<T>;
  scope<T>(body: (p: WorkflowContext<D>) => PromiseLike<T>, options?: ScopeOptions): Running<T>;
  map<T, R>(
    items: Iterable<T>,
    each: (item: T, p: WorkflowContext<D>, index: number) => PromiseLike<R>,
    options?: MapOptions,
  ): Running<R[]>;
  loop<Carry, R = void>(
    carry: Carry,
    body: (carry: Carry, p: WorkflowContext<D> & Pick<LoopContext, "done">) => PromiseLike<Carry | LoopDone<R>>,
  ): Promise<R>;
}

/**
 * The `p` of a workflow that has these `signals`, `requests` and `vars` in its options: `ContextOf<typeof contract>`.
 */
export type ContextOf<Contract> = WorkflowContext<{
  signals: Contract extends { readonly signals: infer S extends Signals } ? S : Record<never, never>;
  requests: Contract extends { readonly requests: infer R extends Requests } ? R : Record<never, never>;
  vars: Contract extends { readonly vars: StandardSchema<unknown, infer V extends object> } ? V : RunContext["vars"];
}>;

/**
 * While the compiler checks a call of `accepts`, it has `never` for what the options leave out, and infers nothing from
 * a type that contains it. So this type puts the defaults in its place.
 */
type DeclaredContext<S extends Signals, R extends Requests, Vars extends object> = WorkflowContext<
  Declared<Or<S, Record<never, never>>, Or<R, Record<never, never>>, Or<Vars, RunContext["vars"]>>
>;
type Or<T, Default> = [T] extends [never] ? Default : T;
interface Declared<S, R, Vars> {
  readonly signals: S;
  readonly requests: R;
  readonly vars: Vars;
}

/** The names of the variables whose values are strings. */
export type LabelNames<Vars> = {
  [K in keyof Vars]-?: Vars[K] extends string | null | undefined ? K : never;
}[keyof Vars];

/** The options of {@link workflow}. */
export interface WorkflowOptions<Input, S extends Signals, R extends Requests, Vars> extends DefinitionOptions<Input> {
  /** A schema for each signal that `run.tell` sends and `p.inbox` receives. */
  readonly signals?: S;
  /**
   * The schemas `input` and `output` for each request that `run.ask` sends and `p.request` receives.
   * @remarks
   * - The name of a request has at most 48 bytes and no slash.
   * - The schemas must be synchronous. A replay applies today's schema to old requests, so check the open runs before
   *   you make it stricter.
   * - Remove a request only after its callers have stopped, or a run may take it and never reply.
   * - For a helper function, keep `signals`, `requests` and `vars` in a constant `contract`, and take `p` as a
   *   `ContextOf<typeof contract>`.
   */
  readonly requests?: R;
  /** The type of `p.vars`. Only the compiler checks it. */
  readonly vars?: StandardSchema<unknown, Vars>;
  /**
   * Variables that are also labels, so that lists find the run by their values.
   * @see docs/sdk/debugging.md#find-runs
   */
  readonly labels?: readonly NoInfer<LabelNames<Vars>>[];
}

/** A workflow that a worker can run and a client can start. Made by {@link workflow}. */
export interface Workflow<Input, Output, D extends Shape = Shape>
  extends Definition<Input, Output>, WorkflowRef<Input, Output, D> {}

/**
 * Defines a durable workflow: after a crash, its runs continue on another worker. `run` may wait and act only through
 * `p`.
 * ```ts
 * const order = workflow("order", { version: 1, signals: { approve: typed<boolean>() } }, async (p, id: string) => {
 *   if (await p.inbox("approve")) await p.step("ship", () => ship(id));
 * });
 * ```
 * @throws SlctError `bad_id` for an invalid name of the workflow, a request or a label; `bad_request` for a wrong option; TypeError for a missing schema
 * @see docs/sdk/guide.md
 */
export function workflow<
  Input = null,
  Output = void,
  S extends Signals = Record<never, never>,
  R extends Requests = Record<never, never>,
  Vars extends object = RunContext["vars"],
  Given = Input,
>(
  name: string,
  options: WorkflowOptions<Input, S, R, Vars>,
  run: ((p: DeclaredContext<S, R, Vars>, input: Input) => PromiseLike<Output>) & Partial<Accepts<Given>>,
): Workflow<Given, Output, { signals: S; requests: R; vars: Vars }>;
/**
 * Names a workflow whose code is in another program, such as a Python worker, to start, call or schedule it. The first
 * worker of each run takes its newest version.
 * ```ts
 * const ship = workflow<Order, string>("ship");
 * ```
 * @throws SlctError `bad_id`
 */
export function workflow<Input = null, Output = void, D extends Shape = Untyped>(
  name: string,
): WorkflowRef<Input, Output, D>;
export function workflow(name: string, options?: object, run?: unknown): WorkflowRef<never, unknown, Shape> {
  checkWorkflowName(name);
  return options === undefined && run === undefined ? refOf(name) : defined(name, options as never, run as never);
}

function defined(
  name: string,
  options: WorkflowOptions<never, Signals, Requests, Record<string, string>>,
  run: Definition<never, unknown>["run"],
): WorkflowRef<never, unknown, Shape> {
  const { signals, requests, labels } = options;
  for (const [signal, schema] of Object.entries(signals ?? {})) checkSchema(name, `signals.${signal}`, schema);
  for (const [request, schemas] of Object.entries<Requests[string]>(requests ?? {}))
    checkRequest(name, request, schemas);
  for (const label of labels ?? []) checkLabel(name, label);
  const definition = define(name, options, run, workflowKinds);
  return Object.assign(definition, { signals, requests, labels });
}

function checkSchema(name: string, option: string, schema: unknown): void {
  if ("~standard" in Object(schema)) return;
  throw new TypeError(`workflow ${name}: ${option} must be a Standard Schema, such as z.string() or typed()`);
}

function checkRequest(name: string, request: string, schemas: Requests[string] | undefined): void {
  checkSchema(name, `requests.${request}.input`, schemas?.input);
  checkSchema(name, `requests.${request}.output`, schemas?.output);
  if (partOf(request) === request) return;
  const rule = `the name of a request has 1 to ${partBytesMax} bytes and no slash`;
  throw new SlctError("bad_id", `workflow ${name}: ${rule}: ${JSON.stringify(request)}`);
}

function checkLabel(name: string, label: string): void {
  if (isLabelName(label)) return;
  const rule = `the name of a label has 1 to 64 bytes and no "=", and is not "${markLabel}"`;
  throw new SlctError("bad_id", `workflow ${name}: ${rule}: ${JSON.stringify(label)}`);
}
