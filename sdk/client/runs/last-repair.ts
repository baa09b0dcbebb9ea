/** Tells a worker what an operator has last done to a run. */
import type { ChannelOut, StateOut } from "../../../protocol/http/responses.js";
import { repairsChannel } from "../../../protocol/names.js";
import { channelPath } from "../../../protocol/http/paths.js";
import { logIn, type StoredRepair } from "../../../runs/format/repairs/repair.js";
import { ignoring } from "../../values/errors.js";
import { accessOf } from "./access.js";
import type { ReadOptions } from "../http/request.js";

/** Undefined if the run has had no repair. */
export async function lastRepair(
  client: object,
  state: StateOut,
  options: ReadOptions,
): Promise<StoredRepair | undefined> {
  const access = accessOf(client);
  if (access === undefined) return undefined;
  const path = channelPath(repairsChannel(state.ID));
  const asked = access.requester.call<ChannelOut>("GET", path, options, { query: { value: true } });
  return logIn((await asked.catch(ignoring("not_found")))?.Value, state.Life ?? 0).repairs.at(-1);
}
