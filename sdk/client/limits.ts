/**
 * Calls that show and change limits and definitions.
 */
import type { DefinitionOut } from "../../protocol/definitions.js";
import type { LimitOut } from "../../protocol/limits.js";
import {
  declareAll,
  endStops,
  listDefinitions,
  predicted,
  readDefinitions,
  removeDefinition,
} from "../../runs/requests/definitions.js";
import { limitOut, listRules, setLimit } from "../../runs/requests/limits.js";
import type { StateApi } from "../../runs/requests/service.js";
import { listTakeLimits, setTakeLimit } from "../../runs/requests/take-limits.js";
import { withTake, type Spawn } from "../values/start.js";
import { serviceOf, type Access } from "./access.js";
import type { CallOptions, ReadOptions } from "./request.js";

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
  return {
    /** Lists the limits that workers have declared. */
    async listLimits(
      options: ReadOptions & {
        /** Also lists the limits that programs have created for their takes. */
        readonly takes?: boolean | undefined;
      } = {},
    ): Promise<LimitOut[]> {
      const service = serviceOf(access, options);
      const declared = (await listRules(service)).map(limitOut);
      return options.takes ? [...declared, ...(await listTakeLimits(service))] : declared;
    },

    /**
     * Changes a declared limit at once, including for runs that wait. The value stays until a deployment changes the
     * value in the code. 0 stays even then.
     * @param name a workflow, `queue:activity`, or the name of a shared limit or of a limit for takes
     * @throws SlctError `not_found`, `bad_request`; `too_many` if 100 keys have a value of their own
     * @remarks
     * Up to 100 keys of a limit can have a value of their own. The value 0 survives even a deployment that removes the
     * limit or gives it a key. The stop of a single key needs a `keyField` for that.
     */
    async setLimit(name: string, values: LimitValues, options: CallOptions = {}): Promise<LimitOut[]> {
      const { concurrency, rate, key, keyed: isKeyed, hold } = values;
      const change = { values: { concurrency, rate }, key, isKeyed, endsHold: hold === null };
      const service = serviceOf(access, options);
      const rules = await listRules(service);
      const ofTakes = rules.some((rule) => rule.name === name) ? undefined : await setTakeLimit(service, name, change);
      if (ofTakes) return [ofTakes];
      const changed = await setLimit(service, rules, name, change);
      await endStops(service);
      return changed;
    },

    /** Lists the workflows and activities whose workers have declared a timeout, a priority or limits. */
    listDefinitions(options: ReadOptions = {}): Promise<DefinitionOut[]> {
      return listDefinitions(serviceOf(access, options));
    },

    /**
     * Removes a version of a workflow, or an activity of a queue. The highest version that is left sets the limits.
     * @returns the other definitions of the type
     * @throws SlctError `not_found`
     */
    removeDefinition(
      type: string,
      which: { readonly version: number | string } | { readonly activity: string },
      options: CallOptions = {},
    ): Promise<readonly DefinitionOut[]> {
      const name = "activity" in which ? { Activity: which.activity } : { Version: String(which.version) };
      return removeDefinition(serviceOf(access, options), type, name);
    },
  };
}

/** Declares the definitions of a worker when it starts. */
export function declareDefinitions(
  access: Access,
  definitions: readonly DefinitionOut[],
  { worker, ...options }: CallOptions & { readonly worker?: string | undefined },
) {
  return declareAll(serviceOf(access, options), definitions, worker);
}

/** Reads the stored definitions of a type. A worker does that while a stored definition overrules its code. */
export function definitionsOfType(access: Access, type: string) {
  return readDefinitions(serviceOf(access, {}), type);
}

/** A new run with what its definition says, as far as this client or the cluster knows that. */
export async function withDefinition(service: StateApi, spawn: Spawn): Promise<Spawn> {
  if (spawn.data.defaults) return predicted(service, spawn);
  return spawn.limits ? withTake(spawn) : spawn;
}
