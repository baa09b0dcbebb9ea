/** A replay has each change that a loop has made to the variables, and has it once. */
import { expect, test } from "vitest";
import { fingerprint } from "../../../protocol/frozen/fingerprint.ts";
import { Failure, workflow, type RunContext, type Runnable } from "../../../sdk/sdk.ts";
import { Random } from "../../../tools/random.ts";
import { seedsFrom } from "../../seeds.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

interface Vars {
  n?: number;
  last?: string | null;
  list: unknown[];
  paid: number[];
  seen?: unknown[];
  queue?: string[];
  byId?: Record<string, unknown>;
}
const varsOf = (p: RunContext) => p.vars as Vars;

/** A new worker without a cache replays the run after each wait. */
async function work(workflow: Runnable, time = "5h"): Promise<void> {
  const worker = quietWorker({ workflows: [workflow], cached: 0 });
  await cluster.advance(time);
  await worker.stop();
}

function twice(p: RunContext, change: (n: number) => void): Promise<null> {
  return p.loop<number, null>(0, async (n, p) => {
    await p.sleep("1m");
    change(n);
    return n === 1 ? p.done(null) : n + 1;
  });
}

const first = () => ({ n: 0, list: [1, 2, 3, { sum: 4 }], byId: { a: 1, b: 2 } });
const changes: Record<string, (vars: Vars, n: number) => unknown> = {
  "a number": (vars) => (vars.n = Number(vars.n) + 1),
  "a new variable": (vars, n) => (vars.last = n === 0 ? "first" : null),
  "a deleted variable": (vars) => delete vars.n,
  "a longer list": (vars, n) => vars.list.push({ n }),
  "a shorter list": (vars) => vars.list.pop(),
  "a shifted list": (vars) => vars.list.shift(),
  "an item of a list": (vars) => (vars.list[3] as { sum: number }).sum++,
  "the members of an object": (vars, n) => [delete vars.byId?.b, Object.assign(vars.byId ?? {}, { [`id${n}`]: n })],
  "the order of members": (vars) => (vars.byId = { b: 2, a: 1 }),
  "a member with the name __proto__": (vars) =>
    (vars.byId = JSON.parse('{"a":1,"__proto__":{"x":1}}') as Record<string, unknown>),
  "another type": (vars) => Object.assign(vars, { list: { length: 1 } }),
};
const endings: Record<string, (p: RunContext, change: (n: number) => void) => Promise<unknown>> = {
  completes: twice,
  "is nested": (p, change) => p.loop(0, async (_, p) => p.done(await twice(p, change))),
  fails: (p, change) =>
    twice(p, (n) => {
      change(n);
      if (n === 1) throw new Failure("no");
    }).catch(() => null),
};

test.for(Object.keys(changes).flatMap((change) => Object.keys(endings).map((ending) => [change, ending] as const)))(
  "%s stays after a loop that %s",
  async ([change, ending]) => {
    const order = workflow("order", { version: 1 }, async (p) => {
      Object.assign(p.vars, first());
      await endings[ending]?.(p, (n) => changes[change]?.(varsOf(p), n));
      await p.sleep("1h");
      return JSON.stringify(p.vars);
    });
    const run = await cluster.client.start(order, null);
    await work(order);

    const expected = first() as unknown as Vars;
    for (const n of [0, 1]) changes[change]?.(expected, n);
    expect(await run.result()).toBe(JSON.stringify(expected));
  },
);

async function resultOf(code: (p: RunContext) => Promise<unknown>, cached = 0): Promise<unknown> {
  const order = workflow("order", { version: 1 }, async (p) => {
    const result = await code(p);
    await p.sleep("1h");
    return JSON.parse(JSON.stringify(result)) as unknown;
  });
  const worker = quietWorker({ workflows: [order], cached });
  const result = await cluster.complete((await cluster.client.start(order, null)).result());
  await worker.stop();
  return result;
}

test.for<[string, (p: RunContext) => Promise<unknown>, unknown]>([
  [
    "does not repeat what the open iteration has pushed",
    (p) => {
      p.vars.paid = [];
      return p.loop<number, unknown>(0, async (n, p) => {
        varsOf(p).paid.push(n);
        await p.sleep("1m");
        return n === 2 ? p.done(p.vars.paid) : n + 1;
      });
    },
    [0, 1, 2],
  ],
  [
    "keeps what the open iteration has pushed after a step",
    (p) => {
      p.vars.paid = [];
      return p.loop<number, unknown>(0, async (n, p) => {
        varsOf(p).paid.push(await p.step("pay", () => n));
        await p.sleep("1m");
        return n === 2 ? p.done(p.vars.paid) : n + 1;
      });
    },
    [0, 1, 2],
  ],
  [
    "changes the object that the loop has changed",
    async (p) => {
      const progress = { tries: 0, stage: "poll" };
      p.vars.byId = { a: progress };
      await twice(p, () => progress.tries++);
      progress.stage = "ship";
      return p.vars;
    },
    { byId: { a: { tries: 2, stage: "ship" } } },
  ],
  [
    "does not change the object that the loop has replaced",
    async (p) => {
      const initial = { tries: 0 };
      p.vars.byId = { a: initial };
      await twice(p, (n) => Object.assign(varsOf(p).byId ?? {}, { a: { tries: n + 1 } }));
      return [initial, p.vars];
    },
    [{ tries: 0 }, { byId: { a: { tries: 2 } } }],
  ],
  [
    "keeps the reference of each item of a map to its row",
    async (p) => {
      const rows: Record<string, { stage: string }> = (p.vars.rows = {});
      await p.map([1, 2, 3], async (item, p) => {
        const row = (rows[item] = { stage: "new" });
        await p.loop(0, async (n, p) => {
          row.stage = `try ${n}`;
          await p.sleep(`${item}h`);
          return n === 1 ? p.done(null) : n + 1;
        });
        row.stage = "paid";
      });
      return Object.values(p.vars.rows as typeof rows).map(({ stage }) => stage);
    },
    ["paid", "paid", "paid"],
  ],
  [
    "does not repeat a change between the start of a loop and its await",
    async (p) => {
      p.vars.paid = [];
      const polling = twice(p, (n) => (p.vars.n = n));
      varsOf(p).paid.push(7);
      await polling;
      return p.vars;
    },
    { paid: [7], n: 1 },
  ],
  [
    "keeps the reference of each item of a map to its row in a list",
    async (p) => {
      const rows: { item: number; stage: string }[] = (p.vars.rows = []);
      await p.map(
        [1, 2, 3, 4],
        async (item, p) => {
          const row = { item, stage: "new" };
          rows.push(row);
          await twice(p, (n) => (row.stage = `try ${n}`));
          row.stage = "paid";
        },
        { concurrency: 2 },
      );
      return (p.vars.rows as typeof rows).map(({ stage }) => stage);
    },
    ["paid", "paid", "paid", "paid"],
  ],
  [
    "does not repeat a change inside an object that a parallel loop copies",
    async (p) => {
      const order = () => p.vars.order as { paid: number[] };
      p.vars.order = { paid: [] };
      const polling = p.go((p) =>
        p.loop<number, null>(0, async (n, p) => {
          p.vars.order = { ...order(), n };
          await p.sleep("1m");
          return n === 2 ? p.done(null) : n + 1;
        }),
      );
      await p.sleep("30s");
      order().paid.push(7);
      await polling;
      return p.vars;
    },
    { order: { paid: [7], n: 2 } },
  ],
  [
    "does not repeat a change that came before an inner loop",
    async (p) => {
      p.vars.paid = [];
      const polling = p.go((p) =>
        p.loop<number, null>(0, (n, p) => twice(p, () => null).then(() => (n === 1 ? p.done(null) : n + 1))),
      );
      await p.sleep("30s");
      varsOf(p).paid.push(7);
      await polling;
      return p.vars;
    },
    { paid: [7] },
  ],
  [
    "lets each item of a map remove its row from a list",
    async (p) => {
      varsOf(p).list = [];
      await p.map([1, 2, 3], async (item, p) => {
        const row = { item, tries: 0 };
        varsOf(p).list.push(row);
        await p.loop(0, (n, p) => p.sleep(`${item}h`).then(() => (++row.tries === 2 ? p.done(null) : n)));
        varsOf(p).list = varsOf(p).list.filter((one) => one !== row);
      });
      return p.vars;
    },
    { list: [] },
  ],
  [
    "shows a branch its own variable as it was, and an iteration that of the branch",
    async (p) => {
      p.vars.isSent = false;
      const sending = p.go(async (p) => {
        await p.sleep("30s");
        if (!p.vars.isSent) await p.step("send", () => null);
        p.vars.isSent = true;
      });
      await p.loop(0, async (n, p) => {
        const { isSent } = p.vars;
        await p.sleep("1m");
        p.vars.seen = [...(varsOf(p).seen ?? []), isSent];
        return n === 2 ? p.done(null) : n + 1;
      });
      await sending;
      return p.vars;
    },
    { isSent: true, seen: [false, true, true] },
  ],
  [
    "does not bring back the only variable, which a branch has set and the loop has deleted",
    (p) => {
      void p.go((p) => p.sleep("10s").then(() => (p.vars.isDue = true)));
      return p.loop<number[], unknown>([], async (charges, p) => {
        await p.sleep("1m");
        const charge = p.vars.isDue ? 1 : 0;
        delete p.vars.isDue;
        return charges.length === 3 ? p.done(charges) : [...charges, charge];
      });
    },
    [1, 0, 0],
  ],
  [
    "keeps a row one object that the loop has put in two places",
    async (p) => {
      varsOf(p).list = [];
      await twice(p, (n) => {
        if (p.vars.open) Object.assign(p.vars.open as object, { paid: "in the loop" });
        varsOf(p).list.push((p.vars.open = { n }));
      });
      await p.sleep("1m");
      Object.assign(p.vars.open as object, { paid: "after it" });
      return p.vars.list as unknown;
    },
    [
      { n: 0, paid: "in the loop" },
      { n: 1, paid: "after it" },
    ],
  ],
  [
    "lets a variable refer to the row of the code that the loop has chosen among equal ones",
    async (p) => {
      const rows = [{ n: 0 }, { n: 0 }, { n: 0 }];
      Object.assign(p.vars, { open: rows[0], rows });
      const [, , last] = rows;
      await twice(p, (n) => (p.vars.open = rows[n + 1]));
      (p.vars.open as { n: number }).n++;
      return [last, rows];
    },
    [{ n: 1 }, [{ n: 0 }, { n: 0 }, { n: 1 }]],
  ],
  [
    "gives a branch the value that it has read between two iterations",
    async (p) => {
      p.vars.status = "new";
      const loop = p.go((p) => twice(p, (n) => (p.vars.status = n === 0 ? "reserved" : "shipped")));
      await p.sleep("90s");
      const seen = p.vars.status as unknown;
      await loop;
      return seen;
    },
    "reserved",
  ],
])("a replay %s", async ([, code, expected]) => {
  expect(await resultOf(code)).toEqual(expected);
});

type Statement = (p: RunContext, place: string) => unknown;

/** Draws code in which loops, branches and maps change the same few variables. No two timers fire together. */
function drawCode(random: Random, depth: number): (p: RunContext, place: string) => Promise<void> {
  const draw = (): Statement => {
    const [one, other] = depth > 0 ? [drawCode(random, depth - 1), drawCode(random, depth - 1)] : [];
    const count = random.integer(1, 3);
    const leaves: Statement[] = [
      (p) => (p.vars.n = (varsOf(p).n ?? 0) + 1),
      (p, place) => (varsOf(p).queue ??= []).push(place),
      (p) => varsOf(p).queue?.shift(),
      (p, place) => ((varsOf(p).byId ??= {})[count] = place),
      (p) => delete p.vars.byId,
      (p) => p.step("work", () => null),
      (p) => p.step("count", () => 1).then((one) => (p.vars.n = (varsOf(p).n ?? 0) + one)),
      (p, place) => p.step("add", () => place).then((got) => (varsOf(p).queue ??= []).push(got)),
      (p, place) => p.step("assign", () => place).then((got) => (p.vars.byId = { [count]: got })),
      (p, place) => wait(p, place).then(() => p.step(`decide by ${fingerprint(sortedText(p.vars))}`, () => null)),
      () => null,
      wait,
      wait,
      wait,
    ];
    if (one === undefined || other === undefined || random.chance(0.6)) return random.pick(leaves);
    const loop: Statement = (p, place) =>
      p.loop(1, async (n, p) => {
        await one(p, `${place}@${n}`);
        await wait(p, `${place}@${n}`);
        return n === count ? p.done(null) : n + 1;
      });
    const both: Statement = (p, place) =>
      Promise.all([p.go((p) => one(p, `${place}a`)), p.go((p) => other(p, `${place}b`))]);
    const map: Statement = (p, place) => p.map([1, 2, 3], (n, p) => one(p, `${place}#${n}`), { concurrency: 2 });
    return random.pick([loop, loop, both, map]);
  };
  const statements = Array.from({ length: random.integer(1, 4) }, draw);
  return async (p, place) => {
    for (const [at, statement] of statements.entries()) await statement(p, `${place}.${at}`);
  };
}

function sortedText(vars: object): string {
  return JSON.stringify(Object.entries(vars).toSorted(([one], [other]) => one.localeCompare(other)));
}

function wait(p: RunContext, place: string): PromiseLike<unknown> {
  return p.sleep(1000 + [...place].reduce((hash, char) => (hash * 7919 + char.charCodeAt(0)) % 599_993, 1));
}

test.for(seedsFrom(1, 40))("replays do not change the variables of a random program, seed %i", async (seed) => {
  const code = drawCode(new Random(seed), 3);
  const withVars = (p: RunContext) => code(p, "").then(() => p.vars);
  expect(await resultOf(withVars)).toEqual(await resultOf(withVars, 1000));
});

type Order = { items: string[]; n: number };
const orderOf = (p: RunContext) => p.vars.order as Order;
const copies: Record<string, (p: RunContext, n: number) => unknown> = {
  "the variable": (p) => (p.vars.order = structuredClone(orderOf(p))),
  "a list": (p) => (orderOf(p).items = [...orderOf(p).items]),
  "a list, next to another change": (p, n) => Object.assign(orderOf(p), { items: [...orderOf(p).items], n: n + 1 }),
  "the variable, with a change that is taken back": (p, n) =>
    n === 0 ? (p.vars.order = { items: ["a", "b", "c", "d"], n: 0 }) : orderOf(p).items.pop(),
};
const shifts: Record<string, (p: RunContext, copy: (n: number) => void) => Promise<unknown>> = {
  "in the loop": (p, copy) =>
    p.loop(0, async (n, p) => {
      if (n === 2) orderOf(p).items.shift();
      await p.sleep("1m");
      if (n < 2) copy(n);
      return n === 2 ? p.done(null) : n + 1;
    }),
  "next to a branch": async (p, copy) => {
    const beside = p.go((p) => p.sleep("10s").then(() => (p.vars.last = "beside")));
    await Promise.all([beside, shifts["in the loop"]?.(p, copy)]);
  },
};

test.for(Object.keys(copies).flatMap((copy) => Object.keys(shifts).map((shift) => [copy, shift] as const)))(
  "a loop has copied %s, and a later change %s leaves the original alone",
  async ([copy, shift]) => {
    const result = await resultOf(async (p) => {
      const items = ["a", "b", "c"];
      p.vars.order = { items, n: 0 };
      await shifts[shift]?.(p, (n) => copies[copy]?.(p, n));
      return p.step("ship", () => [items, orderOf(p).items]);
    });
    expect(result).toEqual([
      ["a", "b", "c"],
      ["b", "c"],
    ]);
  },
);

test("a change after a loop leaves the list alone that the loop has copied", async () => {
  const result = await resultOf(async (p) => {
    const items = ["a", "b"];
    p.vars.queue = items;
    await twice(p, () => (p.vars.queue = varsOf(p).queue?.filter((item) => item !== "c")));
    varsOf(p).queue?.shift();
    return [items, varsOf(p).queue];
  });
  expect(result).toEqual([["a", "b"], ["b"]]);
});

test("an open loop keeps the variables that a new version has added, but not those that it has deleted", async () => {
  const version = (version: number, added: object) =>
    workflow("order", { version, migrate: true }, async (p) => {
      Object.assign(p.vars, { n: 0, byId: { a: 1, b: 2, ...added }, ...added });
      await p.loop(0, async (n, p) => {
        if (n === 0) delete varsOf(p).n;
        if (n === 0) delete varsOf(p).byId?.a;
        if (await p.step("pay", () => n === 1)) delete varsOf(p).byId?.b;
        await p.sleep("1h");
        return n === 3 ? p.done(null) : n + 1;
      });
      await p.sleep("1m");
      return p.vars;
    });
  const run = await cluster.client.start(version(1, {}), null);
  await work(version(1, {}), "90m");
  await work(version(2, { notes: [] }));
  expect(await run.result()).toEqual({ byId: { notes: [] }, notes: [] });
});

test("a retry refunds each payment that a cancelled loop has recorded", async () => {
  const refunded = new Set<number>();
  let isDown = true;
  const plan = workflow("plan", { version: 1 }, async (p) => {
    p.vars.paid = [];
    p.defer(async () => {
      for (const n of p.vars.paid as number[])
        await p.step("refund", () => {
          if (isDown) throw new Failure("the bank is down");
          refunded.add(n);
        });
    });
    await p.loop(0, async (n, p) => {
      varsOf(p).paid.push(await p.step("pay", () => n));
      await p.sleep(n < 2 ? "1m" : "30d");
      return n + 1;
    });
  });
  const run = await cluster.client.start(plan, null);
  await work(plan);
  await run.cancel();
  await work(plan);

  isDown = false;
  await run.retry();
  await work(plan);
  expect([...refunded]).toEqual([0, 1, 2]);
});

test("a variable that only a parallel branch changes stays the object to which that branch refers", async () => {
  const order = workflow("order", { version: 1 }, async (p) => {
    const progress = (p.vars.progress = { n: 0 });
    const counting = p.go(async (p) => {
      for (const time of ["30s", "1h", "1h"]) await p.sleep(time).then(() => progress.n++);
    });
    await p.loop(0, (_, p) => p.sleep("1m").then(() => p.done(null)));
    await counting;
    return p.vars.progress as typeof progress;
  });
  const run = await cluster.client.start(order, null);
  await work(order);
  expect(await run.result()).toEqual({ n: 3 });
});

test("the entry of a loop has only what differs in a large variable", async () => {
  const order = workflow("order", { version: 1 }, async (p) => {
    p.vars.paid = Array.from({ length: 1000 }, (_, n) => n);
    await twice(p, (n) => varsOf(p).paid.push(n));
    await p.sleep("30d");
  });
  const run = await cluster.client.start(order, null);
  await work(order);
  const { journal } = (await cluster.client.getState(run.id)).Data as { journal: { vars?: unknown }[] };
  expect(journal.flatMap(({ vars }) => vars ?? [])).toEqual([{ path: ["paid"], kept: 1000, added: [0, 1] }]);
});
