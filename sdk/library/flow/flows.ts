/**
 * Calls about flows: run, inspect and change them, and save them under names.
 */
import type { Json, StateOut } from "../../../protocol/http/responses.ts";
import type { Client } from "../../client.ts";
import { durationMs, type Duration } from "../../values/duration.ts";
import { Failure, ignoring, SlctError } from "../../values/errors.ts";
import { prefixOf } from "../../../protocol/names.ts";
import { runIdOf } from "../../values/reference.ts";
import { startSelect } from "../../../runs/format/run.ts";
import type { ResultOptions } from "../../client/runs/workflows.ts";
import { object } from "../object.ts";
import type { AnyDefinition } from "../../workflow/definition.ts";
import {
  commandWorkflow,
  commandRef,
  flowWorkflow,
  flowRef,
  type FlowInput,
  type FlowOutput,
} from "./flow-workflow.ts";
import { beginningWith, checkGraph, noStep } from "./graph.ts";
import { messageData, readMessage, type Header, type Message } from "./message.ts";
import type { Command } from "./commands.ts";
import type { FlowStatus } from "./status.ts";
import { stepWorkflow, type CallOptions } from "./step-workflow.ts";
import { checkId, checkSteps, readSaved, readStep, type Flow, type FlowStep } from "./step.ts";

/** Options of one execution of a flow. */
export interface ExecuteOptions {
  /** Key of the execution, at most 50 characters. Executing it again has no effect. Default: a random key. */
  readonly id?: string;
  /** Header of the request. Every step gets it, and HTTP endpoints get it as HTTP headers. */
  readonly header?: Header;
  /** Runs only this step and those after it. */
  readonly start?: string;
  /** Time for the whole flow. After it the flow is aborted. */
  readonly timeout?: Duration;
  /** When the flow starts: unix ms, a date, or RFC 3339. Default: now. */
  readonly startAt?: number | string | Date;
  /**
   * What happens when a step fails: compensate the finished steps (default), or suspend the flow until somebody
   * corrects it.
   */
  readonly onFailure?: "undo" | "suspend";
  /** With false, `execute` waits for the end of the flow. */
  readonly async?: boolean;
}

/** Status of an execution. */
export interface FlowView {
  /**
   * `pending`, `running`, `failure`, `success`, `aborted`, or `suspend`, which includes a paused run. `flowStatusValue`
   * numbers them from 0 in this order.
   */
  readonly status: FlowStatus;
  /** The status of each step. A step is never suspended. */
  readonly steps: { readonly [step: string]: FlowStatus };
  /** The steps in levels. Steps of one level do not depend on each other. */
  readonly levels: readonly (readonly string[])[];
  /** Error messages of the steps that have failed, or could not be compensated. */
  readonly errors: { readonly [step: string]: string };
  /**
   * The effect of each step that has begun. `unknown`: the step was stopped or got no response, so its effect may have
   * happened. Steps that have clearly done nothing are left out.
   */
  readonly effects: { readonly [step: string]: "done" | "undone" | "unknown" };
}

/** The workflows that execute flows, for a worker: `worker({ workflows: flowWorkflows({ fetch }), endpoints })`. */
export function flowWorkflows(options: CallOptions = {}): readonly AnyDefinition[] {
  const own = [flowWorkflow, stepWorkflow(options), commandWorkflow] as readonly unknown[] as readonly AnyDefinition[];
  return [...own, ...savedFlows.workflows, ...registeredSteps.workflows] as readonly AnyDefinition[];
}

/** Calls about flows. Made by {@link flows}. */
export interface Flows extends Executions, Commands, Library {}

type Executions = ReturnType<typeof executions>;
type Commands = ReturnType<typeof commands>;
type Library = ReturnType<typeof library>;

/**
 * Gives the methods that start, read and change flows. A worker must have `flowWorkflows()`.
 * ```ts
 * const id = await flows(client).execute(trip, { from: "BER" }, { id: "17" });
 * ```
 */
export function flows(client: Client): Flows {
  return { ...executions(client), ...commands(client), ...library(client) };
}

function executions(client: Client) {
  const { load, resolve } = library(client);

  async function result(id: string, options: ResultOptions = {}): Promise<{ readonly [step: string]: Message }> {
    const output = await client
      .run<FlowOutput>({ id, created: false }.id)
      .result(options)
      .catch((error: unknown) => {
        if (!(error instanceof Failure) || error.code !== "cancelled") throw error;
        // The flow was aborted before it began, so its own code has not seen the abort.
        throw new Failure(error.message, { code: "aborted", details: error.details ?? null });
      });
    return Object.fromEntries(Object.entries(output).map(([step, one]) => [step, readMessage(one)]));
  }

  return {
    /**
     * Starts a flow, or the saved flow with this name.
     * @returns the ID of the execution
     * @throws Failure `no_flow`, `no_step`, `exists`, `cycle`, `bad_step`; with `async: false` also the error of the
     * flow
     */
    async execute(flow: Flow | string, request: unknown = null, options: ExecuteOptions = {}): Promise<string> {
      const { id: flowId, steps: given } = typeof flow === "string" ? await load(flow) : flow;
      const { id: key = crypto.randomUUID(), header = {}, start, timeout, startAt, onFailure } = options;
      checkId(key, "an execution");
      const all = await resolve(given);
      checkGraph(all);
      const input: FlowInput = {
        steps: start === undefined ? all : beginningWith(all, start),
        request: messageData({ header, body: request }),
        ...(timeout !== undefined && { timeoutMs: durationMs(timeout) }),
        ...(onFailure !== undefined && { onFailure }),
      };
      const begin = { id: `${flowId}/${key}`, ...(startAt !== undefined && { startAt }) };
      const { id } = await client.start(flowRef, input, begin);
      if (options.async === false) await result(id);
      return id;
    },

    /**
     * Waits for a flow to end and gives the responses of the steps that no other step requires, by ID.
     * @throws Failure `step_failed` with the step in `details`, `aborted`, `timeout`; SlctError as `run.result`
     */
    result,

    /** Reads the status of an execution. @throws SlctError `not_found` */
    async status(id: string): Promise<FlowView> {
      return viewOf(await client.getState(id, { journal: false }));
    },

    /** Lists the executions of one flow, or of all flows, with their status. */
    async *executions(flowId?: string): AsyncGenerator<FlowView & { readonly id: string }> {
      const prefix = prefixOf(flowRef.name) + (flowId === undefined ? "" : `${flowId}/`);
      for await (const state of client.states({ prefix })) yield { id: state.ID, ...viewOf(state) };
    },
  };
}

/**
 * Changes of a running flow. They have taken effect when the call resolves.
 * @throws Failure `over` if the flow has ended or is being compensated; `not_begun` before its `startAt`
 */
function commands(client: Client) {
  const tell = async (flow: string, command: Command): Promise<void> => {
    const { Selects } = await client.getState(flow, { journal: false });
    const isLater = Selects.some(({ ID, Result }) => ID === startSelect && Result === undefined);
    if (isLater)
      throw new Failure(`flow ${flow} begins later: until then it can only be aborted`, { code: "not_begun" });
    await (await client.start(commandRef, { flow, command })).result();
  };

  return {
    /** Adds steps to a running flow. @throws Failure `exists`, `no_step`, `cycle`, `bad_step` */
    appendSteps: (id: string, steps: readonly FlowStep[]) => tell(id, { do: "append", steps }),

    /**
     * Removes steps that have not begun, with their fallbacks.
     * @throws Failure `required` if other steps require one of them, see `details.By`; `begun`, `no_step`
     */
    removeSteps: (id: string, ids: readonly string[]) => tell(id, { do: "remove", ids }),

    /** Starts no further steps and compensates none until the flow is resumed or aborted. Running steps continue. */
    suspend: (id: string) => tell(id, { do: "suspend" }),

    /** Continues a suspended flow, and starts failed steps again with the same idempotency keys. */
    resume: (id: string) => tell(id, { do: "resume" }),

    /** Sets the status of a step by hand: `pending` to start a failed step again, `success` to give its response. */
    setStatus: (id: string, step: string, status: "pending" | "success", response: unknown = null) =>
      tell(id, { do: "set", id: step, status, response: messageData({ body: response }) }),

    /**
     * Stops the running steps of a flow and compensates the finished ones.
     *
     * @returns false if the flow was aborted before
     */
    abort: (id: string, reason: Json = "the flow was aborted") => client.run(id).cancel(reason),
  };
}

/**
 * Saved flows and registered steps are keyed objects, so two writers at the same time cannot mix their changes. The
 * values are in `vars`, where every client can read them without a worker.
 */
const savedFlows = object(
  "flow.saved",
  { version: 1 },
  {
    initial: () => null,
    handlers: {
      /** @throws Failure if the steps are invalid */
      save: (o, { steps }: { readonly steps: readonly Json[] }): null => {
        o.vars["steps"] = checkSteps(readSaved(steps));
        return null;
      },
    },
  },
);

const registeredSteps = object(
  "flow.registered",
  { version: 1 },
  {
    initial: () => null,
    handlers: {
      register: (o, step: Json): null => {
        o.vars["step"] = readStep(step);
        return null;
      },
    },
  },
);

function library(client: Client) {
  const read = async (id: string) => (await client.run(id).vars().catch(ignoring("not_found"))) ?? {};
  const savedId = (id: string) => runIdOf(savedFlows.name, id);

  async function load(id: string): Promise<Flow> {
    const { steps } = await read(savedId(id));
    if (!Array.isArray(steps)) throw new Failure(`no flow is saved as ${id}`, { code: "no_flow" });
    return { id, steps: readSaved(steps) };
  }

  async function resolve(steps: Flow["steps"]): Promise<readonly FlowStep[]> {
    return Promise.all(
      steps.map(async (one) => {
        if (typeof one !== "string") return one;
        const { step } = await read(runIdOf(registeredSteps.name, one));
        if (step === undefined) throw noStep(one, " that is registered");
        return readStep(step);
      }),
    );
  }

  return {
    /** Saves a flow under its ID and replaces an earlier one. Executions that run keep their steps. */
    async save({ id, steps }: Flow): Promise<void> {
      checkGraph(await resolve(steps));
      await (await client.start(savedFlows.of(id).save, { steps: steps as unknown as Json[] })).result();
    },

    /** Reads a saved flow. @throws Failure `no_flow` */
    load,

    /** Reads all saved flows. */
    async list(): Promise<readonly Flow[]> {
      const flows: Flow[] = [];
      const prefix = prefixOf(savedFlows.name);
      for await (const { ID, Vars } of client.states({ prefix })) {
        const steps = Vars?.["steps"];
        if (Array.isArray(steps)) flows.push({ id: ID.slice(prefix.length), steps: readSaved(steps) });
      }
      return flows;
    },

    /** Deletes a saved flow. */
    async delete(id: string): Promise<void> {
      await client.deleteState(savedId(id), { force: true });
    },

    /** Registers a step, so that all flows can name it by its ID. Replaces an earlier one. */
    async registerStep(step: FlowStep): Promise<void> {
      await (await client.start(registeredSteps.of(step.id).register, step as unknown as Json)).result();
    },

    /** Replaces the IDs of registered steps by the steps. @throws Failure `no_step` */
    resolve,
  };
}

function viewOf({ ID, Status, Vars = {} }: StateOut): FlowView {
  if (!ID.startsWith(prefixOf(flowRef.name))) throw new SlctError("not_found", `${ID} is no execution of a flow`);
  const none = {
    status: Status === "done" || Status === "failed" ? "aborted" : "pending",
    steps: {},
    levels: [],
    errors: {},
    effects: {},
  };
  const shown = { ...none, ...Vars } as unknown as FlowView;
  return Status === "paused" ? { ...shown, status: "suspend" } : shown;
}
