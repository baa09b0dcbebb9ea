/** Links that are slow, or that damage, cut or repeat messages. Only proxies can do this. */
import { setTimeout as pause } from "node:timers/promises";
import { needsProxies, proxies, type Fault, type Context } from "../fault.ts";
import type { Undo } from "../undo.ts";
import type { Impairment } from "../network/pipe.ts";
import { clients, type Imposed } from "../network/proxy-network.ts";

const group = "network";
const missing = needsProxies;

/** Rules for the links between nodes, but not for clients. */
function amongNodes({ cluster }: Context, forward: Impairment, backward: Impairment = {}): Imposed[] {
  return cluster.ids.map((from) => ({ from, rule: { forward, backward } }));
}

export const badLinkFaults: readonly Fault[] = [
  {
    ...{ name: "slow-links", group, weight: 2, holdMs: [3000, 8000], missing },
    inject(context) {
      const late = { delayMs: context.random.integer(10, 250), jitterMs: context.random.integer(0, 50) };
      context.note(`all links are ${late.delayMs} ms late, up to ${late.jitterMs} ms more`);
      return Promise.resolve(proxies(context).impose(...amongNodes(context, late, late)));
    },
  },
  {
    ...{ name: "slow-leader-link", group, weight: 1, holdMs: [3000, 8000], missing },
    async inject(context) {
      const leader = await context.cluster.leader();
      const delayMs = context.random.integer(100, 500);
      context.note(`what ${leader} sends is ${delayMs} ms late`);
      return proxies(context).impose({ from: leader, rule: { forward: { delayMs, jitterMs: 50 } } });
    },
  },
  {
    ...{ name: "narrow-links", group, weight: 1, holdMs: [3000, 8000], missing },
    inject(context) {
      context.note("256 kbit/s on each link");
      return Promise.resolve(proxies(context).impose(...amongNodes(context, { bytesPerSecond: 32_000 })));
    },
  },
  {
    ...{ name: "corrupt", group, weight: 2, holdMs: [3000, 10_000], missing },
    inject(context) {
      const corrupt = context.random.integer(1, 10) / 100;
      context.note(`a bit flips in ${corrupt * 100} % of what the nodes send each other`);
      return Promise.resolve(proxies(context).impose(...amongNodes(context, { corrupt }, { corrupt })));
    },
  },
  {
    ...{ name: "truncate", group, weight: 1, holdMs: [3000, 8000], missing },
    inject(context) {
      const truncate = context.random.integer(1, 5) / 100;
      context.note(`connections end in the middle of ${truncate * 100} % of what is sent`);
      const everywhere = { forward: { truncate }, backward: { truncate } };
      return Promise.resolve(proxies(context).impose({ rule: everywhere }));
    },
  },
  {
    ...{ name: "replay", group, weight: 2, holdMs: [3000, 10_000], missing },
    inject(context) {
      const replay = context.random.integer(5, 40) / 100;
      context.note(`${Math.round(replay * 100)} % of the requests arrive twice; so do pieces of the links`);
      const nodes = context.cluster.ids.map((from) => ({ from, rule: { replay: replay / 10 } }));
      return Promise.resolve(proxies(context).impose({ from: clients, rule: { replay } }, ...nodes));
    },
  },
  {
    ...{ name: "half-open", group, weight: 1, holdMs: [1000, 4000], missing },
    async inject(context) {
      // The node dies while its network is cut, so the other nodes keep connections to a process that has ended.
      const { cluster, note } = context;
      const leader = await cluster.leader();
      note(`${leader} dies, and the others do not get to know`);
      const undo = await cluster.network.unplug(leader);
      await cluster.signal(leader, "SIGKILL");
      return async () => {
        await undo();
        cluster.launch(leader);
      };
    },
  },
  {
    ...{ name: "lost-answers", group, weight: 2, holdMs: [2000, 6000], missing },
    inject(context) {
      context.note("requests arrive, responses do not");
      const rule = { backward: { hold: true } };
      return Promise.resolve(
        proxies(context).impose({ from: clients, to: context.random.pick(context.cluster.ids), rule }),
      );
    },
  },
  {
    ...{ name: "clients-off-leader", group, weight: 1, holdMs: [1000, 5000], missing },
    async inject(context) {
      const leader = await context.cluster.leader();
      context.note(`clients do not reach ${leader}, the other nodes do`);
      const rule = { forward: { hold: true }, backward: { hold: true } };
      return proxies(context).impose({ from: clients, to: leader, rule });
    },
  },
  {
    ...{ name: "refuse", group, weight: 1, holdMs: [1000, 5000], missing },
    inject: (context) => resetting(context),
  },
];

/** Resets all connections between nodes, again and again. */
function resetting(context: Context): Promise<Undo> {
  const network = proxies(context);
  const periodMs = context.random.integer(100, 1000);
  context.note(`all connections of the nodes are reset every ${periodMs} ms`);
  let over = false;
  const done = (async () => {
    while (!over) {
      await network.impose(...context.cluster.ids.map((from) => ({ from, rule: { refuse: true } })))();
      await pause(periodMs);
    }
  })();
  return Promise.resolve(async () => {
    over = true;
    await done;
  });
}
