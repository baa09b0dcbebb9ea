/** Nodes that die, are stopped, or are restarted. */
import { setTimeout as pause } from "node:timers/promises";
import { someNode, type Fault, type Context } from "../fault.ts";
import type { Undo } from "../undo.ts";

const group = "process";

/** Kills the nodes. Undoing starts them at the same time. */
async function kill({ cluster, note }: Context, ids: readonly string[]): Promise<Undo> {
  note(`kill ${ids.join(" ")}`);
  await Promise.all(ids.map((id) => cluster.signal(id, "SIGKILL")));
  return () => Promise.resolve(ids.forEach((id) => cluster.launch(id)));
}

async function freeze({ cluster, note }: Context, ids: readonly string[]): Promise<Undo> {
  note(`stop ${ids.join(" ")}`);
  for (const id of ids) await cluster.signal(id, "SIGSTOP");
  return async () => {
    for (const id of ids) await cluster.signal(id, "SIGCONT");
  };
}

/** The smallest majority, including the leader. */
async function majority({ cluster, random }: Context): Promise<string[]> {
  const leader = await cluster.leader();
  const others = random.shuffled(cluster.ids.filter((id) => id !== leader));
  return [leader, ...others].slice(0, Math.floor(cluster.ids.length / 2) + 1);
}

export const processFaults: readonly Fault[] = [
  {
    ...{ name: "kill-leader", group, weight: 4, holdMs: [500, 4000] },
    inject: async (context) => kill(context, [await context.cluster.leader()]),
  },
  {
    ...{ name: "kill-follower", group, weight: 2, holdMs: [500, 4000] },
    inject: async (context) => kill(context, [someNode(context, await context.cluster.leader())]),
  },
  {
    ...{ name: "kill-majority", group, weight: 2, holdMs: [500, 2000] },
    inject: async (context) => kill(context, await majority(context)),
  },
  {
    ...{ name: "kill-all", group, weight: 2, holdMs: [0, 1000] },
    inject: (context) => kill(context, context.random.shuffled(context.cluster.ids)),
  },
  {
    ...{ name: "stop-leader", group, weight: 2, holdMs: [300, 4000] },
    inject: async (context) => freeze(context, [await context.cluster.leader()]),
  },
  {
    ...{ name: "stop-follower", group, weight: 1, holdMs: [300, 4000] },
    inject: async (context) => freeze(context, [someNode(context, await context.cluster.leader())]),
  },
  {
    ...{ name: "stop-majority", group, weight: 1, holdMs: [300, 3000] },
    inject: async (context) => freeze(context, await majority(context)),
  },
  {
    ...{ name: "stop-kill", group, weight: 1, holdMs: [500, 3000] },
    async inject(context) {
      const leader = await context.cluster.leader();
      await freeze(context, [leader]);
      await pause(context.random.integer(200, 2000));
      return kill(context, [leader]);
    },
  },
  {
    ...{ name: "restart", group, weight: 2, holdMs: [0, 1000] },
    async inject({ cluster, random, note }) {
      const id = random.pick(cluster.ids);
      note(`restart ${id}`);
      await cluster.stop(id);
      return () => Promise.resolve(cluster.launch(id));
    },
  },
  {
    ...{ name: "rolling-restart", group, weight: 1, holdMs: [0, 0] },
    async inject({ cluster, random, note }) {
      const ids = random.shuffled(cluster.ids);
      note(`restart ${ids.join(", then ")}`);
      for (const id of ids) {
        await cluster.stop(id);
        // Another fault may prevent its start.
        await cluster.start(id).catch(() => note(`${id} did not come up`));
      }
      return () => Promise.resolve();
    },
  },
];
