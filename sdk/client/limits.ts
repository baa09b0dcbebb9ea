/**
 * Calls that show and change limits.
 */
import type { LimitOut } from "../../protocol/limits.js";
import { declareLimits, limitOut, listRules, setLimit } from "../../runs/limits.js";
import { serviceOf, type Access } from "./access.js";
import type { CallOptions, ReadOptions } from "./request.js";

/** What `client.setLimit` changes. `Infinity` or `"none"` lifts a limit, and `null` restores the value of the definition. */
export interface LimitValues {
  /** With 0, no run starts. */
  readonly concurrency?: number | string | null | undefined;
  /** Such as `100/15m`. */
  readonly rate?: number | string | null | undefined;
  /** Changes the limit only for this key. `undefined` is refused, because it would change all keys. */
  readonly key?: string;
  /** If a definition has a limit for each key and one for all: true changes the first. Default: the second. */
  readonly keyed?: boolean | undefined;
}

export type LimitCalls = ReturnType<typeof limitCalls>;

export function limitCalls(access: Access) {
  return {
    /** Lists the limits that workers have declared. */
    async listLimits(options: ReadOptions = {}): Promise<LimitOut[]> {
      return (await listRules(serviceOf(access, options))).map(limitOut);
    },

    /**
     * Changes a limit at once, also for runs that wait. The value stays until a worker declares another one than before.
     * @param name a workflow, `queue:activity`, or the name of a shared limit
     * @throws SlctError `not_found`, `bad_request`; `too_many` if 100 keys have a value of their own
     */
    setLimit(name: string, values: LimitValues, options: CallOptions = {}): Promise<LimitOut[]> {
      const { concurrency, rate, key, keyed: isKeyed } = values;
      return setLimit(serviceOf(access, options), name, { values: { concurrency, rate }, key, isKeyed });
    },

    /** @internal A worker calls it when it starts. */
    declareLimits(limits: Parameters<typeof declareLimits>[1], owners: readonly string[], options: CallOptions) {
      return declareLimits(serviceOf(access, options), limits, owners);
    },
  };
}
