/** A loser of a race that takes a value or begins work gets a warning, and correct code gets none. */
import { describe, expect, test } from "vitest";
import { workflow, type RunContext } from "../../../../sdk/sdk.js";
import { cluster, quietWorker, useTestCluster } from "../../cluster-fixture.js";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;
type Run = { result(): Promise<unknown>; cancel(): Promise<unknown> };

const book: Code = (p) => p.step("book", () => 1);
const read: Code = async (p) => await p.inbox("coupon");
const handle: Code = async (p) => {
  await p.inbox("coupon");
  await book(p);
  await p.sleep("1 day");
};
const work: Code = async (p) => {
  await p.sleep("2m");
  await book(p);
  await p.sleep("2m");
  await book(p);
};
const timeout = async (p: RunContext, time = "1m") => {
  await p.sleep(time);
  return "late";
};
const losing =
  (loser: Code): Code =>
  (p) =>
    Promise.race([loser(p), timeout(p)]);
const raceThenBook: Code = async (p) => {
  await Promise.race([p.inbox("other"), p.sleep("2m")]);
  await book(p);
};

const taking: Record<string, Code> = {
  "handles the signal": losing(handle),
  "is in Promise.any": (p) => Promise.any([timeout(p), handle(p)]),
  "is in an iterator": (p) => Promise.race([handle(p), timeout(p)].values()),
  "is in Promise.all": losing((p) => Promise.all([p.sleep("1 day"), p.inbox("coupon")])),
  "is in an inner race": losing((p) => Promise.race([p.sleep("1 day"), handle(p)])),
  "selects it": losing(async (p) => [
    await p.select({ a: p.after("1 day"), b: p.inbox("coupon") }),
    await p.sleep("1 day"),
  ]),
  "has a step before": losing((p) => book(p).then(() => handle(p))),
  "is a chain": losing((p) => p.inbox("coupon").then(() => p.sleep("1 day"))),
  "is a branch": losing((p) => p.go(handle)),
  "has a scope": losing(async (p) => await p.scope(handle, { timeout: "1 day" })),
};
const working: Record<string, Code> = {
  "is a function": losing(work),
  "is a timer with a step": losing((p) => p.sleep("2m").then(() => book(p))),
  "is a map": losing((p) => p.map([1, 2], (_, p) => work(p))),
  "has a race of its own": losing(raceThenBook),
};
const correct: Record<string, Code> = {
  "a timeout that loses": (p) => Promise.race([work(p), timeout(p, "30m")]).then(() => handle(p)),
  "a receive in an iterator": (p) => Promise.race([p.inbox("coupon"), timeout(p)].values()).then(() => read(p)),
  "a loser that is awaited after a reminder": async (p) => {
    const answer = read(p);
    await Promise.race([answer.then(() => "done"), timeout(p)]);
    await book(p);
    await answer;
  },
  "losers that are awaited much later": async (p) => {
    const all = [work(p), p.go(work)];
    await Promise.race([...all, timeout(p)]);
    await p.sleep("10m");
    for (const one of all) await one;
  },
  "a branch that takes its signal before it is awaited": async (p) => {
    const branch = p.go((p) => read(p).then(() => book(p)));
    await Promise.race([branch, timeout(p)]);
    await p.sleep("10m");
    await branch;
  },
  "a function that returns its signal before it is awaited": async (p) => {
    const answer = read(p);
    await Promise.race([answer.then(() => "done"), timeout(p)]);
    await p.sleep("10m");
    await answer;
  },
  "a function that awaits the same timer as a loser": async (p) => {
    const timer = timeout(p, "3m");
    const other = (async () => [await timer, await book(p)])();
    await Promise.race([timer, timeout(p)]);
    await p.sleep("10m");
    await other;
  },
  "a pool": async (p) => {
    const running = new Set<Promise<unknown>>();
    for (const minutes of [1, 2, 3, 4]) {
      const one: Promise<unknown> = p.sleep(`${minutes}m`).then(async () => [await work(p), running.delete(one)]);
      if (running.add(one).size === 2) await Promise.race(running);
    }
    await Promise.all(running);
  },
  "races that share a timeout": (p) => {
    const late = timeout(p, "30m");
    return Promise.all([book, work, read].map((one) => Promise.race([late.then(String), one(p)]).then(() => work(p))));
  },
  "work beside a race": async (p) => {
    const late = timeout(p, "30m");
    void handle(p);
    const gate = new Promise(() => undefined);
    void p.go(work);
    await Promise.race([late, gate, book(p)]);
  },
  "a promise that never settles": async (p) => {
    await Promise.race([new Promise(() => undefined), work(p)]);
    await handle(p);
  },
};

describe.for([0, 10])("with %i cached runs", (cached) => {
  async function warningsOf(code: Code, end = (run: Run): Promise<unknown> => cluster.complete(run.result())) {
    const warnings: string[] = [];
    const job = workflow("job", { version: 1 }, (p) => code(p).then(() => p.sleep("1h")));
    quietWorker({ workflows: [job], cached, warn: (text) => void warnings.push(text) });
    const run = await cluster.client.start(job, null, { id: "1" });
    await cluster.advance("90s");
    await cluster.client.run(run.id).tell("coupon", "a");
    await end(run);
    return warnings.filter((text) => text.includes("Promise.race"));
  }

  test.for(Object.entries(taking))("a loser that takes a signal is named if it %s", async ([, code]) => {
    expect(await warningsOf(code)).toEqual([expect.stringContaining("has then taken the signal coupon")]);
  });

  test.for(Object.entries(working))("a loser that begins a step is named if it %s", async ([, code]) => {
    expect(await warningsOf(code)).toEqual([expect.stringContaining("begun further work (races.test.ts:")]);
  });

  test.for(Object.entries(correct))("nothing is said of %s", async ([, code]) => {
    expect(await warningsOf(code)).toEqual([]);
  });

  test("a loser is named at once if the run waits for the signal that it has taken", async () => {
    const code: Code = (p) => Promise.race([handle(p), timeout(p)]).then(() => p.sleep("1m").then(() => read(p)));
    const warnings = await warningsOf(code, () => cluster.advance("1m"));
    expect(warnings).toEqual([expect.stringContaining("has then taken the signal coupon")]);
  });

  test("a loser is named when its iteration ends", async () => {
    const body: Code = (p) => Promise.race([read(p), timeout(p)]).then(() => p.sleep("1m"));
    const code: Code = (p) => p.loop(0, (n, p) => (n === 0 ? body(p) : p.sleep("1 day")).then(() => n + 1));
    const warnings = await warningsOf(code, () => cluster.advance("1m"));
    expect(warnings).toEqual([expect.stringContaining("has then taken the signal coupon")]);
  });

  test("nothing is said if the run is cancelled before it could await the loser", async () => {
    const cancel = async (run: Run) => {
      await cluster.advance("1m");
      await run.cancel();
      await cluster.advance("1s");
    };
    expect(await warningsOf(losing(work), cancel)).toEqual([]);
  });
});
