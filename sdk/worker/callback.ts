/**
 * A state that came with a callback. All changes are collected and sent back in the response. Later results come with
 * the next call, and the lease lasts as long as the service waits for the response.
 */
import type { PutBody, SelectBody } from "../../protocol/requests.js";
import type { StateOut } from "../../protocol/responses.js";
import type { Patch } from "../session/types.js";
import type { SessionRequests } from "./requests.js";

export class Callback {
  readonly #state: StateOut;
  readonly #patches: Patch[] = [];

  constructor(state: StateOut) {
    this.#state = state;
  }

  /**
   * Collects the changes, which are stored only with the response. After a crash before that, the steps of this call
   * run again.
   */
  readonly service: SessionRequests = (call) => {
    if (call.kind === "store") this.#patches.push(call.patch);
    return {};
  };

  /** The body of the response: the whole state, as in a PUT. */
  response(): PutBody {
    const { Selects, Vars, Callback } = this.#state;
    const last = this.#patches.at(-1);
    const all = <T>(list: (patch: Patch) => readonly T[] | null | undefined) =>
      this.#patches.flatMap((one) => list(one) ?? []);
    const cancelled = new Set(all((one) => one.Cancel));
    const kept = Selects.filter(({ ID, Result }) => !Result && !cancelled.has(ID) && !last?.Replace?.includes(ID));
    // Empty lists for limits are left out, because a node without limits refuses these fields even if they are empty.
    const some: <T>(...given: Parameters<typeof all<T>>) => T[] | undefined = (list) =>
      all(list).length > 0 ? all(list) : undefined;
    // A select that was added and cancelled in the same call is left out.
    const known = new Set(Selects.map(({ ID }) => ID));
    const added = all((one) => one.Add).filter(({ ID }) => !cancelled.has(ID));
    return {
      Data: last?.Data ?? this.#state.Data,
      ...(last?.Failed && { Failed: true }),
      Vars: this.#patches.findLast((one) => one.Vars !== undefined)?.Vars ?? Vars,
      Callback,
      Labels: this.#patches.findLast((one) => one.Labels !== undefined)?.Labels,
      AtEnd: this.#patches.findLast((one) => one.AtEnd !== undefined)?.AtEnd,
      Selects: [...(kept as readonly SelectBody[]), ...added],
      Cancel: [...cancelled].filter((id) => known.has(id)),
      Make: all((one) => one.Make),
      Close: all((one) => one.Close),
      Own: all((one) => one.Own),
      Disown: all((one) => one.Disown),
      Spawn: all((one) => one.Spawn),
      Priority: last?.Priority,
      Replace: last?.Replace,
      Spend: some((one) => one.Spend),
      Free: some((one) => one.Free),
      Rest: some((one) => one.Rest),
    };
  }
}
