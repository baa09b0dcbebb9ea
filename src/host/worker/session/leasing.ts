/**
 * Keeps the host from taking runs for a worker that the service takes for dead.
 *
 * A node ends the leases of a worker whose heartbeats have stopped, and each new lease at once. Every such lease costs its run one
 * of its task deliveries. The host has no clock of its own for this. When it gets a run again that it still holds, it follows
 * that verdict, and asks for no further lease until the worker has spoken.
 */
import type { StateOut } from "../../../../protocol/http/responses.js";
import type { SessionRequests } from "../../../../sdk/worker/requests.js";
import type { Link } from "./link.js";

/** @param holds whether the session has this run */
export function leasingWhileAlive(send: SessionRequests, link: Link, holds: (id: string) => boolean): SessionRequests {
  let spoken: Promise<void> | undefined;
  const lease: SessionRequests = async (call, options) => {
    if (spoken) await untilAborted(spoken, options.signal);
    const answer = (await send(call, options)) as StateOut | readonly StateOut[];
    const hasLostLease = [answer].flat().some(({ ID, Attempt = 1 }) => Attempt > 1 && holds(ID));
    if (hasLostLease) spoken ??= link.untilHeard().then(() => (spoken = undefined));
    return answer;
  };
  return (call, options) => (call.kind === "poll" || call.kind === "lock" ? lease : send)(call, options);
}

function untilAborted(wait: Promise<void>, signal: Parameters<SessionRequests>[1]["signal"]): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason as Error);
    signal.addEventListener("abort", abort);
    void wait.then(() => {
      signal.removeEventListener("abort", abort);
      resolve();
    });
  });
}
