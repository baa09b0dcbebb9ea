/** Tells a worker what an operator has last done to a run. */
import type { ChannelOut, StateOut } from "../../../protocol/http/responses.ts";
import { repairsChannel } from "../../../protocol/names.ts";
import { channelPath } from "../../../protocol/http/paths.ts";
import { logIn, type StoredRepair } from "../../../runs/format/repairs/repair.ts";
import { ignoring } from "../../values/errors.ts";
import { accessOf } from "./access.ts";
import type { ReadOptions } from "../http/request.ts";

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
