/**
 * Refuses to close the channel of a run's promise if a repair of that run has replaced the promise.
 */
import { SlctError } from "../../../protocol/errors.ts";
import { isPromiseOf, ownerOf, repairsChannel } from "../../../protocol/names.ts";
import { checkPromise } from "../../../runs/requests/repairs/promises.ts";
import { chanOf, local, type Exchange } from "../../exchange.ts";
import { withStateApi } from "../../runs/state-api.ts";

/** @throws SlctError `closed` if a repair has replaced the promise */
export async function refuseReplacedPromise(exchange: Exchange): Promise<void> {
  const chan = chanOf(exchange);
  const id = ownerOf(chan);
  if (id === undefined || !isPromiseOf(id, chan)) return;
  try {
    // Few runs have been repaired, so most promises cost only this read of the node's own store.
    const { record } = await exchange.api.node.chan(repairsChannel(id), local);
    if (record) await withStateApi(exchange, (_, service) => checkPromise(service, id, chan).then(() => undefined));
  } catch (error) {
    // A token may cover the promise, and not its run.
    if (!(error instanceof SlctError && error.code === "forbidden")) throw error;
  }
}
