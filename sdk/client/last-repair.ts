/** Tells a worker what an operator has last done to a run. */
import type { StateOut } from "../../protocol/responses.js";
import type { StoredRepair } from "../../runs/format/repair.js";
import { readLog } from "../../runs/requests/repair.js";
import { accessOf, serviceOf } from "./access.js";
import type { ReadOptions } from "./request.js";

/** Undefined if the run has had no repair. */
export async function lastRepair(
  client: object,
  state: StateOut,
  options: ReadOptions,
): Promise<StoredRepair | undefined> {
  const access = accessOf(client);
  if (access === undefined) return undefined;
  const { repairs } = await readLog(serviceOf(access, options), state);
  return repairs.at(-1);
}
