/**
 * Calls that keep workers away from a workflow, a namespace or the cluster.
 */
import type { HoldOut, HoldsOut } from "../../protocol/http/holds.ts";
import type { CallOptions, Requester } from "./http/request.ts";

export type HoldCalls = ReturnType<typeof holdCalls>;

export function holdCalls(requester: Requester) {
  const post = async (path: string, body: object, options: CallOptions) =>
    (await requester.call<HoldsOut>("POST", path, options, { body })).Holds;
  return {
    /**
     * Keeps workers away from runs, until you call `release`. Returns all holds.
     * @param scope `""` for the cluster, `"shop:"` for a namespace, or `"shop:order/"` for a workflow. The namespace of
     *   the client is not added
     */
    hold: (
      scope: string,
      options: CallOptions & {
        /** Why, for those who find the hold. */
        readonly reason?: string | undefined;
      } = {},
    ): Promise<readonly HoldOut[]> => post("/hold", { Scope: scope, Reason: options.reason }, options),

    /** Ends the hold with exactly this scope. Returns the holds that remain. */
    release: (scope: string, options: CallOptions = {}): Promise<readonly HoldOut[]> =>
      post("/release", { Scope: scope }, options),

    /** Lists the holds, the widest first. */
    listHolds: async (options: CallOptions = {}): Promise<readonly HoldOut[]> =>
      (await requester.call<HoldsOut>("GET", "/hold", options)).Holds,
  };
}
