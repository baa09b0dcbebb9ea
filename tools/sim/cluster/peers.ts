/**
 * The links of one process: the simulated counterpart of cluster/peers/mesh.ts.
 */
import type { OpenLinks } from "../../../cluster/assemble.ts";
import type { Host } from "./link.ts";
import type { Network } from "./network.ts";
import type { Verdict } from "../checks/verdict.ts";

/** @param isGone whether the process has ended. Then all calls are ignored */
export function peersOf(
  context: Host,
  { network, verdict, isGone }: { network: Network; verdict: Verdict; isGone: () => boolean },
): Awaited<ReturnType<OpenLinks>> {
  return {
    send: (to, frame) => {
      if (!isGone()) verdict.guard(() => network.send(context, to, frame));
    },
    isUp: (to) => network.isUp(context, to),
    versionOf: (id) => context.rule?.versionOf(id) ?? 0,
    setMembers: (members, removed) => {
      const ids = members.map(({ id }) => id);
      if (!isGone()) network.setMembers(context, ids, removed);
    },
    pull: (from, path, signal) => network.pull(context, from, path, signal),
    queuedBytes: () => 0,
    close: () => Promise.resolve(),
  };
}
