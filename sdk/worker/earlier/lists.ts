/**
 * Up to release 0.3.0, nodes could not filter a list by the status `open`.
 */
import type { Client } from "../../client.js";
import type { CallOptions } from "../../client/request.js";
import type { ListStatesOptions, StateFilter } from "../../client/states.js";
import { ignoring } from "../../values/errors.js";

/** Adds that status to the filter if the node accepts it. Otherwise the list also has the states that have ended. */
export async function withOpenStatus(
  client: Client,
  filter: StateFilter,
  call: CallOptions,
): Promise<ListStatesOptions> {
  const open = { ...filter, status: "open" as const };
  const page = await client.listStates({ ...open, ...call, limit: 1 }).catch(ignoring("bad_request"));
  return page ? open : filter;
}
