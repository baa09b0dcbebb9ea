/**
 * Changes of the members, and transfers of leadership. A change begins with the fault, and undoing waits for its end.
 * So another fault can happen during the change.
 */
import { rmSync } from "node:fs";
import { removable, type Fault, type Context } from "../fault.ts";
import { removeNode, addNode, handOver } from "../operator.ts";
import type { Undo } from "../undo.ts";

const group = "members";
const transfers = 3;

/** Lets `work` run in the background. Undoing waits for its end. */
function inBackground(work: Promise<unknown>): Undo {
  // Undoing reports the error. Without this handler, an earlier error would end the process.
  work.catch(() => undefined);
  return async () => void (await work);
}

/** Adds a node, then removes another one. `leaver` chooses it when the new node votes. */
async function swap(context: Context, leaver: (added: string) => Promise<string>): Promise<void> {
  const { cluster, note } = context;
  const { id, outcome } = await addNode(cluster);
  note(`${id} ${outcome}`);
  const leaving = await leaver(id);
  await removeNode(cluster, leaving);
  note(`${leaving} is removed`);
}

export const memberFaults: readonly Fault[] = [
  {
    ...{ name: "replace-any", group, weight: 3, holdMs: [200, 2500] },
    inject: (context) =>
      Promise.resolve(inBackground(swap(context, (added) => Promise.resolve(removable(context, added))))),
  },
  {
    ...{ name: "replace-leader", group, weight: 2, holdMs: [200, 2500] },
    inject(context) {
      const leaver = async (added: string) => {
        const leader = await context.cluster.leader();
        return leader === context.smallDisk ? removable(context, added) : leader;
      };
      return Promise.resolve(inBackground(swap(context, leaver)));
    },
  },
  {
    ...{ name: "transfer", group, weight: 2, holdMs: [200, 2500] },
    inject({ cluster, random, note }) {
      const order = async () => {
        for (let n = 0; n < transfers; n++) {
          const to = random.pick(cluster.ids);
          note(`${to} ${(await handOver(cluster, to)) ? "was" : "could not be"} made leader`);
        }
      };
      return Promise.resolve(inBackground(order()));
    },
  },
];

/** This fault is in the group `disk`, so that only one node at a time loses its disk. */
export const wipe: Fault = {
  ...{ name: "wipe", group: "disk", weight: 2, holdMs: [200, 2000] },
  async inject(context) {
    const { cluster, note } = context;
    const id = removable(context);
    await cluster.signal(id, "SIGKILL");
    await cluster.retire(id);
    rmSync(cluster.dataDir(id), { recursive: true });
    note(`${id} lost its disk`);
    return async () => {
      await removeNode(cluster, id);
      const { id: added, outcome } = await addNode(cluster);
      note(`${added} ${outcome}, in its place`);
    };
  },
};
