/**
 * Workflows as explicit state machines: each state waits for one select, or runs one step.
 *
 * A transition is a plain function of the machine's data and the event. `Data` holds only the name of the state and one
 * value, however long the machine runs. Internally a machine is a loop with the carry `{ state, data }`.
 */
import type { Json } from "../../protocol/http/responses.ts";
import type { Case, Cases } from "../values/cases.ts";
import { Failure } from "../values/errors.ts";
import { checkOptions } from "../values/options.ts";
import type { Untyped } from "../values/shape.ts";
import type {
  OtherRun,
  LoopContext,
  RunContext,
  Running,
  Settled,
  StepContext,
  StepOptions,
} from "../workflow/context.ts";
import { define, type DefinitionOptions, type Definition } from "../workflow/definition.ts";
import { machineKinds } from "../workflow/options.ts";

/** The part of `p` that transitions may use. It has nothing that waits. */
export type TransitionContext = Pick<
  RunContext,
  "since" | "now" | "random" | "uuid" | "vars" | "info" | "log" | "spawn" | "make" | "close" | "resolve" | "reject"
> & {
  /** The handle of another run. A transition can only cancel that run, because the other verbs wait. */
  run(id: string): Pick<OtherRun<unknown, Untyped>, "id" | "cancel">;
};

/** A transition to a state. Made by {@link goto}. */
export type Goto<Name extends string = string, Data = unknown> = { readonly goto: Name; readonly data: Data };

/** Result of a transition. Made by {@link goto} or {@link end}. */
export type Next<Data, Output, Name extends string = string> = Goto<Name, Data> | { readonly end: Output };

/**
 * The data of each state by its name: `machine<Input, States<{ closed: Bolt; open: null }>, Output>`. With it the
 * compiler checks where transitions go, and what they take there.
 */
export type States<All> = { [Name in keyof All & string]: Goto<Name, All[Name]> }[keyof All & string];

/** What a transition gets when this case has fired. */
export type OutcomeOf<C> = C extends Case<infer Outcome> ? Outcome : never;

/** A state that waits for a select. */
export interface Waiting<Data, Output, C extends Cases, To = Next<Data, Output>> {
  readonly select: (data: Data) => C;
  /** A transition for each case of the select. */
  readonly on: { readonly [Tag in keyof C]: (data: Data, event: OutcomeOf<C[Tag]>, p: TransitionContext) => To };
}

/** A state that runs a step. With `select` it also waits: if one of the cases fires first, the step is aborted. */
export interface Acting<Data, Output, T, To = Next<Data, Output>, C extends Cases = Cases>
  extends StepOptions, Partial<Waiting<Data, Output, C, To>> {
  /** The function of the step, see `p.step`. */
  readonly step: (data: Data, step: StepContext) => Promise<T> | T;
  readonly done: (data: Data, value: T, p: TransitionContext) => To;
  /** The transition after the last attempt has failed. Default: the machine fails. */
  readonly failed?: (data: Data, error: Failure, p: TransitionContext) => To;
}

/** Made by {@link wait} or {@link act}. */
export type MachineState<Data, Output, To = Next<Data, Output>> = (
  name: string,
  data: Data,
  p: LoopContext,
) => Promise<To>;

/** The states of a machine by name, with its first transition. */
export interface MachineDefinition<Input, Data, Output, To = Next<Data, Output>> {
  readonly start: (input: Input, p: TransitionContext) => To;
  readonly states: { readonly [name: string]: MachineState<Data, Output, To> };
  /** The transition from any state when the run is cancelled. Default: the machine fails. */
  readonly cancelled?: (data: Data, reason: Json, p: TransitionContext) => To;
}

/** The definition of a machine with {@link States}. */
export type StatesDefinition<Input, All extends Goto, Output, To = All | { readonly end: Output }> = Omit<
  MachineDefinition<Input, All["data"], Output, To>,
  "states"
> & { readonly states: { readonly [One in All as One["goto"]]: MachineState<One["data"], Output, To> } };

/** Transitions by tag, to find out the names of the states to which they go. */
export type Leading<Data, Output, Name extends string, Tag extends string> = {
  readonly [One in Tag]: (...given: never) => Next<NoInfer<Data>, NoInfer<Output>, Name>;
};

/** Moves a machine to a state, with new data. */
export function goto<Data, Name extends string = string>(state: Name, data: Data): Goto<Name, Data> {
  return { goto: state, data };
}

/** Ends a machine. `output` is the result of the run. */
export function end<Output>(output: Output): { readonly end: Output } {
  return { end: output };
}

// Of `wait`, `act` and `machine`, the first signature is for States. The second one infers the names of the states.

/** Makes a state of a machine that waits for one of several cases. */
export function wait<Data, Output, C extends Cases, To = never>(
  state: Waiting<Data, Output, C, NoInfer<To>>,
): MachineState<Data, Output, To>;
export function wait<Data, Output, C extends Cases, Name extends string = string, Tag extends string = string>(
  state: Waiting<Data, Output, C> & { readonly on: Leading<Data, Output, Name, Tag> },
): MachineState<Data, Output, Next<Data, Output, Name>>;
export function wait<Data, Output, C extends Cases>(state: Waiting<Data, Output, C>): MachineState<Data, Output> {
  return async (name, data, p) => {
    const { tag, ...event } = await shown(name, p, p.select(state.select(data)));
    return state.on[tag as keyof C](data, event as unknown as OutcomeOf<C[keyof C]>, p);
  };
}

/** Makes a state of a machine that executes a step. */
export function act<Data, Output, T, To = never, C extends Cases = Cases>(
  state: Acting<Data, Output, T, NoInfer<To>, C>,
): MachineState<Data, Output, To>;
export function act<Data, Output, T, Name extends string = string, C extends Cases = Cases, On extends string = string>(
  state: Acting<Data, Output, T, Next<Data, Output, Name>, C> & { readonly on?: Leading<Data, Output, Name, On> },
): MachineState<Data, Output, Next<Data, Output, Name>>;
export function act<Data, Output, T>(state: Acting<Data, Output, T>): MachineState<Data, Output> {
  const { select, on, done, failed, step: run, ...options } = state;
  return async (name, data, p) => {
    const step = p.step(name, (one) => run.call(state, data, one), options);
    const { aborted } = p.signal;
    const succeed = (value: T) => done(data, value, p);
    const fail = (error: unknown) => {
      if (p.signal.aborted && !aborted) throw p.signal.reason;
      if (failed && error instanceof Failure && error.code !== "cancelled") return failed(data, error, p);
      throw error;
    };
    if (select === undefined) return shown(name, p, step).then(succeed, fail);
    const ended = (_: Data, event: Settled<T>) => (event.ok ? succeed(event.value) : fail(event.error));
    const both = { select: () => ({ ...select(data), "~step": step }), on: { ...on, "~step": ended } };
    return wait<Data, Output, { readonly "~step": Running<T> }>(both)(name, data, p);
  };
}

/** Shows the state in `p.vars` until `event` comes, unless a transition has set a variable of that name. */
function shown<T>(state: string, { vars }: LoopContext, event: Promise<T>): Promise<T> {
  if ("state" in vars) return event;
  vars["state"] = state;
  return event.finally(() => delete vars["state"]);
}

/**
 * Defines a workflow as a state machine. `p.vars.state` is the name of the current state, unless a transition has set a
 * variable of that name.
 * ```ts
 * const door = machine<string, States<{ closed: { name: string } }>, string>("door", { version: 1 }, {
 *   start: (name) => goto("closed", { name }),
 *   states: {
 *     closed: wait({
 *       select: () => ({ open: recv("open"), late: after("1h") }),
 *       on: { open: (data) => goto("closed", data), late: ({ name }) => end(`${name} stayed closed`) },
 *     }),
 *   },
 * });
 * ```
 * @see docs/sdk/objects.md#state-machines
 */
export function machine<Input, All extends Goto = never, Output = never>(
  name: string,
  options: DefinitionOptions<Input>,
  definition: NoInfer<[All] extends [never] ? never : StatesDefinition<Input, All, Output>>,
): Definition<Input, Output>;
export function machine<Input, Data, Output, Name extends string = string>(
  name: string,
  options: DefinitionOptions<Input>,
  definition: MachineDefinition<Input, Data, Output, Next<Data, Output, Name>> & { states: Record<Name, unknown> },
): Definition<Input, Output>;
export function machine<Input, Data, Output>(
  name: string,
  options: DefinitionOptions<Input>,
  definition: MachineDefinition<Input, Data, Output>,
): Definition<Input, Output> {
  const { start, states, cancelled } = definition;

  async function enter(state: string, data: Data, p: LoopContext): Promise<Next<Data, Output>> {
    const run = states[state];
    if (run === undefined) throw new Failure(`machine ${name} has no state ${state}`, { code: "no_state" });
    try {
      return await run(state, data, p);
    } catch (error) {
      if (cancelled && error instanceof Failure && error.code === "cancelled") {
        return cancelled(data, error.details ?? null, p);
      }
      throw error;
    }
  }

  checkOptions(`machine ${name}`, definition, machineKinds);
  return define<Input, Output>(name, options, async (p, input) => {
    const first = start(input, p);
    if ("end" in first) return first.end;
    return p.loop({ state: first.goto, data: first.data }, async ({ state, data }, inner) => {
      const next = await enter(state, data, inner);
      return "end" in next ? inner.done(next.end) : { state: next.goto, data: next.data };
    });
  });
}
