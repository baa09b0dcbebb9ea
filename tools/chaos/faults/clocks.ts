/** Wall clocks that are wrong by up to an hour, or that jump back and forth. */
import { setTimeout as pause } from "node:timers/promises";
import type { Fault, Context } from "../fault.ts";
import type { Undo } from "../undo.ts";

const group = "clock";
const missing = ({ clocks }: Context) => (clocks === undefined ? "clocks cannot be shifted here" : undefined);
const jumpsMs = [-3_600_000, -60_000, -1000, 1000, 60_000, 3_600_000];

function shifted({ clocks, note }: Context, id: string, byMs: number): Undo {
  note(`the clock of ${id} is set ${byMs} ms off`);
  clocks?.shift(id, byMs);
  return () => {
    clocks?.shift(id, 0);
    return Promise.resolve();
  };
}

export const clockFaults: readonly Fault[] = [
  {
    ...{ name: "clock-leader", group, weight: 2, holdMs: [2000, 8000], missing },
    inject: async (context) => shifted(context, await context.cluster.leader(), context.random.pick(jumpsMs)),
  },
  {
    ...{ name: "clock-any", group, weight: 1, holdMs: [2000, 8000], missing },
    inject: ({ cluster, random, ...rest }) => {
      const id = random.pick(cluster.ids);
      return Promise.resolve(shifted({ cluster, random, ...rest }, id, random.pick(jumpsMs)));
    },
  },
  {
    ...{ name: "clock-subcritical", group, weight: 1, holdMs: [3000, 8000], missing },
    inject({ cluster, clocks, random, note }) {
      const shifts = cluster.ids.map((id) => [id, random.integer(-200, 200)] as const);
      note(`clocks are off by ${shifts.map(([id, ms]) => `${id} ${ms} ms`).join(", ")}`);
      for (const [id, ms] of shifts) clocks?.shift(id, ms);
      return Promise.resolve(() => {
        for (const id of cluster.ids) clocks?.shift(id, 0);
        return Promise.resolve();
      });
    },
  },
  {
    ...{ name: "clock-strobe", group, weight: 1, holdMs: [2000, 5000], missing },
    async inject({ cluster, clocks, note }) {
      const leader = await cluster.leader();
      note(`the clock of ${leader} jumps forth and back every 20 ms`);
      let over = false;
      const done = (async () => {
        for (let n = 0; !over; n++) {
          clocks?.shift(leader, n % 2 === 0 ? 5000 : 0);
          await pause(20);
        }
      })();
      return async () => {
        over = true;
        await done;
        clocks?.shift(leader, 0);
      };
    },
  },
  {
    ...{ name: "clock-skewed-failover", group, weight: 1, holdMs: [1000, 4000], missing },
    async inject(context) {
      const { cluster, random } = context;
      // The leader dies while its clock is wrong, so the next leader has a different time.
      const leader = await cluster.leader();
      const undo = shifted(context, leader, random.pick(jumpsMs));
      await pause(500);
      context.note(`kill ${leader}`);
      await cluster.signal(leader, "SIGKILL");
      return async () => {
        await undo();
        cluster.launch(leader);
      };
    },
  },
];
