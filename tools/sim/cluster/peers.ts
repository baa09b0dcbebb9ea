/**
 * The links of one process: the simulated counterpart of cluster/peers/mesh.ts.
 */
import type { OpenLinks } from "../../../cluster/assemble.js";
import type { Host } from "./link.js";
import type { Network } from "./network.js";
import type { Verdict } from "../checks/verdict.js";

/** @param isGone whether the process has ended. Then all calls are ignored */
export function peersOf(
  host: Host,
  { network, verdict, isGone }: { network: Network; verdict: Verdict; isGone: () => boolean },
): Awaited<ReturnType<OpenLinks>> {
  return {
    send: (to, frame) => {
      if (!isGone()) verdict.guard(() => network.send(host, to, frame));
    },
    isUp: (to) => network.isUp(host, to),
    versionOf: (id) => host.rule?.versionOf(id) ?? 0,
    setMembers: (members, removed) => {
      const ids = members.map(({ id }) => id);
      if (!isGone()) network.setMembers(host, ids, removed);
    },
    pull: (from, path, signal) => network.pull(host, from, path, signal),
    queuedBytes: () => 0,
    close: () => Promise.resolve(),
  };
}
