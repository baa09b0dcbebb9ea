/**
 * A cancellation that comes at a bad time: while no wait is open, or while the run compensates what it did.
 */
import { describe, expect, test } from "vitest";
import { end, act, Failure, goto, machine, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, start, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

/** A step that ignores its signal, and ends when the test says so. */
function longStep() {
  let finish: (() => void) | undefined;
  const run = () => new Promise<string>((resolve) => (finish = () => resolve("done")));
  return {
    run,
    /** Cancels the run in the middle of the step, and lets the step end after the worker has heard of it. */
    async cancelDuring(id: string): Promise<void> {
      await until(() => finish !== undefined);
      await cluster.client.run(id).cancel("too late");
      await until(() => heard);
      finish?.();
    },
  };
}

let heard = false;
/** Runs a run that is cancelled in the middle of its first long step. */
async function cancelled(run: (p: RunContext, long: (p: RunContext) => Promise<string>) => Promise<unknown>) {
  heard = false;
  const long = longStep();
  const { id, result } = await start(
    (p) =>
      run(p, (p) =>
        p.step("long", ({ signal }) => {
          signal.addEventListener("abort", () => (heard = true));
          return long.run();
        }),
      ),
    { newsAfter: 0 },
  );
  await long.cancelDuring(id);
  return result;
}

const tooLate = { code: "cancelled", message: "too late" };

describe("a cancellation during a step", () => {
  test("meets the next wait, once", async () => {
    const log: string[] = [];
    const result = await cancelled(async (p, long) => {
      log.push(await long(p));
      try {
        await p.sleep("3s");
      } finally {
        await p.sleep("1s");
        log.push(await p.step("clean up", () => "clean"));
      }
    });
    await cluster.advance("1s");
    await expect(result()).rejects.toMatchObject(tooLate);
    expect(log.at(-1)).toBe("clean");
  });

  test("meets the next step, and what was done is compensated", async () => {
    const log: string[] = [];
    const result = await cancelled(async (p, long) => {
      p.defer(() => p.step("refund", () => void log.push("refund")));
      await long(p);
      await p.step("ship", () => void log.push("ship"));
    });
    await expect(result()).rejects.toMatchObject(tooLate);
    expect(log).toEqual(["refund"]);
  });

  test("meets one of many short steps", async () => {
    let steps = 0;
    const { id, result } = await start(async (p) => {
      for (let n = 0; n < 100; n++) {
        await p.step("short", () => cluster.time.step(cluster.time.now() + 300));
        steps = n;
      }
    });
    await until(() => steps > 3);
    await cluster.client.run(id).cancel("too late");
    await expect(result()).rejects.toMatchObject(tooLate);
    expect(steps).toBeLessThan(50);
  });

  test("is not told again to code that has looked at the signal", async () => {
    const log: string[] = [];
    const result = await cancelled(async (p, long) => {
      await long(p);
      try {
        p.signal.throwIfAborted();
      } finally {
        await p.step("clean up", () => void log.push("clean"));
      }
    });
    await expect(result()).rejects.toMatchObject(tooLate);
    expect(log).toEqual(["clean"]);
  });

  test("is told in the next iteration of a loop, and only there", async () => {
    const result = await cancelled((p, long) =>
      p.loop<string[], string[]>([], async (seen, p) => {
        if (seen.length === 0) return [await long(p)];
        if (seen.length === 3) return p.done(seen);
        return [
          ...seen,
          await p.sleep("1s").then(
            () => "slept",
            (error: Failure) => error.code,
          ),
        ];
      }),
    );
    await cluster.advance("3s");
    expect(await result()).toEqual(["done", "cancelled", "slept"]);
  });

  test("comes with the error of the branch that it met", async () => {
    const log: string[] = [];
    const result = await cancelled(async (p, long) => {
      const branch = p.go(async (p) => {
        await long(p);
        await p.sleep("1h");
      });
      try {
        await branch;
      } finally {
        await p.step("clean up", () => void log.push("clean"));
      }
    });
    await expect(result()).rejects.toMatchObject(tooLate);
    expect(log).toEqual(["clean"]);
  });

  test("goes to the handler of a machine", async () => {
    heard = false;
    const long = longStep();
    const lock = machine<null, string, string>(
      "lock",
      { version: 1 },
      {
        start: () => goto("closing", "door"),
        states: {
          closing: act({
            step: (_, { signal }) => {
              signal.addEventListener("abort", () => (heard = true));
              return long.run();
            },
            done: (data) => goto("closed", data),
          }),
          closed: act({ step: () => "charged", done: (_, value) => end(value) }),
        },
        cancelled: (data, reason) => end(`${data}: ${JSON.stringify(reason)}`),
      },
    );
    cluster.worker({ workflows: [lock], cached: 0, newsAfter: 0 });
    const started = await cluster.client.start(lock, null);
    await long.cancelDuring(started.id);
    expect(await started.result()).toBe(`door: "too late"`);
  });
});

test("code behind a loop that was cancelled is told once, on every worker", async () => {
  const { id, result } = await start(async (p) => {
    try {
      await p.loop(0, async (n, p) => (await p.sleep("1h"), n));
    } finally {
      await p.sleep("1m");
      p.vars["cleaned"] = await p.step("clean up", () => true);
    }
  });
  await cluster.advance("1m");
  await cluster.client.run(id).cancel("too late");
  await cluster.advance("2m");
  await expect(result()).rejects.toMatchObject(tooLate);
  expect(await cluster.client.run(id).vars()).toEqual({ cleaned: true });
});

test("a cancellation does not interrupt the compensating of a run that has failed", async () => {
  const log: string[] = [];
  let attempts = 0;
  const { id, result } = await start(async (p) => {
    p.defer(async () => {
      await p.sleep("1h");
      const retry = { attempts: 2, first: "1h" } as const;
      await p.step(
        "refund",
        ({ signal }) => {
          if (attempts++ === 0) throw new Error("busy");
          log.push(`refunded, ${signal.aborted ? "" : "not "}aborted`);
        },
        { retry },
      );
    });
    await p.sleep("1s");
    throw new Failure("no stock", { code: "sold_out" });
  });
  await cluster.advance("2s");
  expect(await cluster.client.run(id).cancel("impatient")).toBe(true);
  await cluster.advance("3h");
  await expect(result()).rejects.toMatchObject({ code: "sold_out", message: "no stock" });
  expect(log).toEqual(["refunded, not aborted"]);
});
