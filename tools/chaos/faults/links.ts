/** Links that are cut, in one direction or both, for a while or again and again. Every kind of network can do this. */
import { setTimeout as pause } from "node:timers/promises";
import { someNode, type Fault, type Context } from "../fault.ts";
import { undoAll, type Undo } from "../undo.ts";

const group = "network";

async function oneWay({ cluster }: Context, id: string, direction: "deaf" | "mute"): Promise<Undo> {
  const others = cluster.ids.filter((other) => other !== id);
  const cut = (other: string) =>
    direction === "deaf" ? cluster.network.cutOneWay(other, id) : cluster.network.cutOneWay(id, other);
  return undoAll(await Promise.all(others.map(cut)));
}

/** Cuts the node off from the other nodes. Clients still reach it. */
async function isolate({ cluster, note }: Context, id: string): Promise<Undo> {
  note(`cut ${id} off from the other nodes`);
  return cluster.network.cut(
    [id],
    cluster.ids.filter((other) => other !== id),
  );
}

/** Cuts and heals every `periodMs` until it is undone. */
function flapping(periodMs: number, cut: () => Promise<Undo>): Undo {
  let over = false;
  const done = (async () => {
    while (!over) {
      const undo = await cut();
      await pause(periodMs / 2);
      await undo();
      await pause(periodMs / 2);
    }
  })();
  return async () => {
    over = true;
    await done;
  };
}

export const linkFaults: readonly Fault[] = [
  {
    ...{ name: "isolate-leader", group, weight: 3, holdMs: [500, 6000] },
    inject: async (context) => isolate(context, await context.cluster.leader()),
  },
  {
    ...{ name: "isolate-follower", group, weight: 2, holdMs: [500, 6000] },
    inject: async (context) => isolate(context, someNode(context, await context.cluster.leader())),
  },
  {
    ...{ name: "unplug-leader", group, weight: 2, holdMs: [500, 5000] },
    async inject({ cluster, note }) {
      const leader = await cluster.leader();
      note(`unplug ${leader}`);
      return cluster.network.unplug(leader);
    },
  },
  {
    // Two nodes do not see each other, and a third one sees both. Source: the outage of Cloudflare of 2020-11-02.
    ...{ name: "triangle", group, weight: 3, holdMs: [5000, 12_000] },
    async inject({ cluster, random, note }) {
      const leader = await cluster.leader();
      const [other = "", bridge = ""] = random.shuffled(cluster.ids.filter((id) => id !== leader));
      note(`cut ${leader} and ${other} from each other; ${bridge} sees both`);
      return cluster.network.cut([leader], [other]);
    },
  },
  {
    ...{ name: "leader-deaf", group, weight: 2, holdMs: [2000, 6000] },
    async inject(context) {
      const leader = await context.cluster.leader();
      context.note(`${leader} hears nobody`);
      return oneWay(context, leader, "deaf");
    },
  },
  {
    ...{ name: "leader-mute", group, weight: 2, holdMs: [2000, 6000] },
    async inject(context) {
      const leader = await context.cluster.leader();
      context.note(`nobody hears ${leader}`);
      return oneWay(context, leader, "mute");
    },
  },
  {
    ...{ name: "follower-deaf", group, weight: 1, holdMs: [2000, 6000] },
    async inject(context) {
      const follower = someNode(context, await context.cluster.leader());
      context.note(`${follower} hears nobody`);
      return oneWay(context, follower, "deaf");
    },
  },
  {
    ...{ name: "follower-mute", group, weight: 1, holdMs: [2000, 6000] },
    async inject(context) {
      const follower = someNode(context, await context.cluster.leader());
      context.note(`nobody hears ${follower}`);
      return oneWay(context, follower, "mute");
    },
  },
  {
    ...{ name: "split-all", group, weight: 1, holdMs: [500, 3000] },
    async inject({ cluster, note }) {
      note("no node sees another");
      const cuts = cluster.ids.map((id, n) => cluster.network.cut([id], cluster.ids.slice(n + 1)));
      return undoAll(await Promise.all(cuts));
    },
  },
  {
    // Every node sees a majority, and no two nodes see the same one. Source: the majority-ring of Jepsen.
    ...{ name: "ring", group, weight: 1, holdMs: [3000, 8000] },
    missing: ({ cluster }) => (cluster.ids.length < 5 ? "it takes five nodes" : undefined),
    async inject({ cluster, random, note }) {
      const ring = random.shuffled(cluster.ids);
      note(`each sees its neighbours only: ${ring.join(", ")}`);
      const isApart = (a: number, b: number) => b - a > 1 && b - a < ring.length - 1;
      const pairs = ring.flatMap((one, a) =>
        ring.filter((_, b) => isApart(a, b)).map((other) => [one, other] as const),
      );
      return undoAll(await Promise.all(pairs.map(([one, other]) => cluster.network.cut([one], [other]))));
    },
  },
  {
    ...{ name: "flap", group, weight: 2, holdMs: [4000, 10_000] },
    async inject({ cluster, random, note }) {
      const leader = await cluster.leader();
      const other = random.pick(cluster.ids.filter((id) => id !== leader));
      const periodMs = random.integer(50, 1500);
      note(`${leader} and ${other} see each other every other ${Math.round(periodMs / 2)} ms`);
      return flapping(periodMs, () => cluster.network.cut([leader], [other]));
    },
  },
  {
    // Nodes are cut off one after the other, and come back in another order. Source: the swizzle-clog of FoundationDB.
    ...{ name: "swizzle", group, weight: 1, holdMs: [500, 2000] },
    async inject({ cluster, random, note }) {
      const order = random.shuffled(cluster.ids);
      note(`cut off ${order.join(", then ")}`);
      const undos: Undo[] = [];
      for (const id of order) {
        undos.push(
          await cluster.network.cut(
            [id],
            cluster.ids.filter((other) => other !== id),
          ),
        );
        await pause(random.integer(50, 700));
      }
      return async () => {
        for (const undo of random.shuffled(undos)) {
          await undo();
          await pause(random.integer(50, 700));
        }
      };
    },
  },
];
