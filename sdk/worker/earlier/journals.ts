/**
 * Finds out whether a cluster has the journals of states. They came with cluster version 2, so a cluster of release
 * 0.1.0 lacks them, and the whole journal of a run must stay in its `Data`.
 */
import type { Client } from "../../client.js";
import type { Clock } from "../../client/clock.js";

/** While the service has no journals, it is asked again after this time. */
const askAgainMs = 60_000;
/** A run waits for the response, so the timeout is short. */
const responseMsMax = 2000;
/** The last question of each client. Runs that ask at the same time share its response. */
const asked = new WeakMap<Client, { readonly response: Promise<boolean>; atMs: number }>();

/** Whether all nodes know journals. Histories came with them, and each token that may execute a run may read those. */
export function hasJournals(id: string, client: Client, clock: Clock): Promise<boolean> {
  const last = asked.get(client);
  if (last && clock.now() - last.atMs < askAgainMs) return last.response;
  // Without a response, the run is stored as if there were no journals.
  const response = client.getHistory(id, { retry: false, timeoutMs: responseMsMax }).then(
    ({ Changes }) => {
      // A service that has journals does not lose them.
      if (Changes.length > 0) question.atMs = Infinity;
      return Changes.length > 0;
    },
    () => false,
  );
  const question = { response, atMs: clock.now() };
  asked.set(client, question);
  return response;
}
