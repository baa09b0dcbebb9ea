/**
 * Calls that show and change limits and definitions.
 */
import type { DefinitionOut, DefinitionsOut } from "../../../protocol/definitions.ts";
import type { LimitOut, LimitsOut } from "../../../protocol/limits.ts";
import type { Query } from "../../../protocol/http/paths.ts";
import type { Access } from "./access.ts";
import type { CallOptions, ReadOptions } from "../http/request.ts";
import { sendToRun } from "./routes.ts";

/** What `client.setLimit` changes. `Infinity` or `"none"` lifts a limit, and `null` restores the value of the definition. */
export interface LimitValues {
  /**
   * The new concurrency limit. 0 stops all starts, `Infinity` lifts the limit, and `null` restores the value of the
   * code.
   */
  readonly concurrency?: number | string | null | undefined;
  /** The new rate, such as `100/15m`. `null` restores the value of the code. */
  readonly rate?: number | string | null | undefined;
  /** Changes the limit only for this key. `undefined` is refused, because it would change all keys. */
  readonly key?: string;
  /** If a definition has a limit for each key and one for all runs, true changes the first. Default: the second. */
  readonly keyed?: boolean | undefined;
  /** `null` ends the hold that a step has set with `holdQueue`. */
  readonly hold?: null | undefined;
}

export type LimitCalls = ReturnType<typeof limitCalls>;

export function limitCalls(access: Access) {
  const { requester } = access;
  const { name: namespace } = requester.transport.namespace;
  return {
    /** Lists the limits that workers have declared. */
    async listLimits(
      options: ReadOptions & {
        /** Also lists the limits that programs have created for their takes. */
        readonly takes?: boolean | undefined;
        /** Adds `Use` to each limit: its permits in use, and how many wait. Also lists the limits of steps that are in use. */
        readonly use?: boolean | undefined;
      } = {},
    ): Promise<LimitOut[]> {
      const query = { namespace, takes: options.takes ? true : undefined, use: options.use ? true : undefined };
      return [...(await requester.call<LimitsOut>("GET", "/limit", options, { query })).Limits];
    },

    /**
     * Changes a declared limit at once, including for runs that wait.
     * @param name a workflow, `queue:activity`, or the name of a shared limit or of a limit for takes
     * @throws SlctError `not_found`, `bad_request`; `too_many` if 100 keys have a value of their own
     * @see docs/sdk/limits.md#change-a-limit
     */
    async setLimit(name: string, values: LimitValues, options: CallOptions = {}): Promise<LimitOut[]> {
      const { concurrency, rate, key: Key, keyed: Keyed, hold } = values;
      const body = {
        Name: name,
        Concurrency: textOf(concurrency),
        Rate: textOf(rate),
        Key,
        Keyed,
        EndHold: hold === null,
      };
      return [
        ...(await sendToRun<LimitsOut>(access, ["PATCH", "/limit"], options, { body, query: { namespace } })).Limits,
      ];
    },

    /** Lists the workflows and activities whose workers have declared a timeout, a priority or limits. */
    async listDefinitions(options: ReadOptions = {}): Promise<DefinitionOut[]> {
      const query = { namespace };
      return [...(await requester.call<DefinitionsOut>("GET", "/definition", options, { query })).Definitions];
    },

    /**
     * Removes a version of a workflow, or an activity of a queue. The highest version that is left sets the limits.
     * @returns the other definitions of the type
     * @throws SlctError `not_found`
     */
    async removeDefinition(
      type: string,
      which: { readonly version: number | string } | { readonly activity: string },
      options: CallOptions = {},
    ): Promise<readonly DefinitionOut[]> {
      const query: Query = "activity" in which ? { activity: which.activity } : { version: which.version };
      return (await sendToRun<DefinitionsOut>(access, ["DELETE", pathOf(type)], options, { query })).Definitions;
    },
  };
}

/** JSON has no `Infinity`, and `null` means a missing field. */
function textOf(value: LimitValues["rate"]): string | number | undefined {
  if (value === null) return "declared";
  if (value === Infinity) return "none";
  return typeof value === "number" && !Number.isSafeInteger(value) ? String(value) : value;
}

function pathOf(type: string): string {
  return `/definition/${encodeURIComponent(type)}`;
}

/** Declares the definitions of a worker when it starts. @returns the stored definitions of the worker's types */
export async function declareDefinitions(
  access: Access,
  definitions: readonly DefinitionOut[],
  { worker: Worker, ...options }: CallOptions,
) {
  const query = { namespace: access.requester.transport.namespace.name };
  const Definitions = definitions.map((one) => ({ ...one, Timeout: one.Timeout && `${one.Timeout}s` }));
  const content = { body: { Definitions, Worker }, query };
  return (await sendToRun<DefinitionsOut>(access, ["PUT", "/definition"], { ...options, idempotent: true }, content))
    .Definitions;
}

/** Reads the stored definitions of a type. A worker does that while a stored definition overrules its code. */
export async function definitionsOfType({ requester }: Access, type: string) {
  return (await requester.call<DefinitionsOut>("GET", pathOf(type), {})).Definitions;
}
