/**
 * Parts of a run with a time limit, and parts that a cancellation does not interrupt; deadlines and limits.
 */
import { describe, expect, test } from "vitest";
import { workflow, type Failure, type RunContext } from "../../../sdk/sdk.ts";
import { explore } from "../../../src/testing/testing.ts";
import { cluster, failureOf, start, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const codeOf = (error: Failure) => error.code;

let log: string[] = [];
const note = (p: RunContext, what: string) => p.step(what, () => void (log.includes(what) || log.push(what)));

/** Explores `run`, which is cancelled after 10 s. Gives all that it has done, and its results. */
async function cancelled(run: (p: RunContext) => Promise<unknown>) {
  const ends = new Set<string>();
  const definition = workflow<null, unknown>("part", { version: 1 }, run);
  const scenario = async ({ client, time }: typeof cluster) => {
    log = [];
    const started = await client.start(definition, null);
    await client.recv("never", { wait: "10s" }).catch(() => undefined);
    await client.run(started.id).cancel("enough");
    const result = await started.result().catch(codeOf);
    ends.add(JSON.stringify([...log, result]));
    expect(time.now()).toBeGreaterThan(0);
  };
  await explore(definition, { scenario, runs: 5 });
  return [...ends].map((end) => JSON.parse(end) as unknown);
}

describe("a scope", () => {
  test("with a time limit: its waits throw, its loops and branches stop, and it can clean up", async () => {
    const ends = await cancelled(async (p) => {
      const part = p.scope(
        async (p) => {
          void p.go(async (p) => {
            await p.sleep("5s");
            await note(p, "charged by a branch");
          });
          try {
            await p.loop(0, async (n, p) => {
              await p.sleep("1s");
              return n + 1;
            });
          } finally {
            await p.sleep("500ms");
            await note(p, "cleaned up");
          }
        },
        { timeout: "3500ms" },
      );
      const code = await part.then(() => "done", codeOf);
      await p.sleep("2s");
      return code;
    });
    expect(ends).toEqual([["cleaned up", "timeout"]]);
  });

  test("that ignores the cancellation goes on to its end, and the code behind it is told", async () => {
    const ends = await cancelled(async (p) => {
      void p.go((p) => p.recv("never"));
      await p.scope(
        async (p) => {
          p.defer(() => note(p, "compensated"));
          await p.sleep("15s");
          await note(p, "charged");
          await p.sleep("15s");
          await note(p, "shipped");
        },
        { cancel: "ignore" },
      );
      await note(p, "never");
    });
    expect(ends).toEqual([["charged", "shipped", "compensated", "cancelled"]]);
  });

  test("that cleans up after a cancellation has a time limit of its own", async () => {
    const ends = await cancelled(async (p) => {
      try {
        await p.recv("never");
      } finally {
        const cleaning = p.scope((p) => p.recv("nobody"), { timeout: "1m" });
        await note(p, await cleaning.then(() => "cleaned", codeOf));
      }
    });
    expect(ends).toEqual([["timeout", "cancelled"]]);
  });

  test("loses no message that comes with the end of its time", async () => {
    const part = workflow("part", { version: 1 }, async (p) => {
      const seen: unknown[] = [];
      const receiving = p.scope(
        async (p) => {
          seen.push(await p.recv("jobs"));
          await p.recv("jobs");
        },
        { timeout: "1s" },
      );
      return [await receiving.then(() => "done", codeOf), ...seen];
    });
    const worker = cluster.worker({ workflows: [part], cached: 0 });
    const started = await cluster.client.start(part, null);
    await cluster.untilQuiescent();
    await cluster.complete(worker.stop());
    await cluster.advance("2s");
    await cluster.client.makeChannel("jobs", 1);
    await cluster.client.send("jobs", 1);
    cluster.worker({ workflows: [part], cached: 0 });
    expect(await cluster.complete(started.result())).toEqual(["timeout"]);
    expect(await cluster.client.recv("jobs")).toMatchObject({ value: 1 });
  });
});

test("a deadline holds over several selects; p.after begins again, which a worker says once", async () => {
  const warnings: string[] = [];
  const { result } = await start(
    async (p) => {
      const tags: string[] = [];
      for (const limit of [p.deadline("5s"), p.after("5s")]) {
        for (let n = 0; n < 4; n++) tags.push((await p.select({ limit, tick: p.after("2s") })).tag);
      }
      return tags.join(" ");
    },
    { warn: (message) => void warnings.push(message) },
  );
  await cluster.advance("1m");
  expect(await result()).toBe("tick tick limit limit tick tick tick tick");
  expect(warnings).toEqual([
    expect.stringMatching(/^p\.after\("5s"\) is selected twice \(scope\.slow\.test\.ts:\d+\)\. .* p\.deadline$/),
  ]);
});

test.each([
  [
    "1,024 cases",
    (p: RunContext) => p.select(Object.fromEntries(Array.from({ length: 1025 }, (_, n) => [n, p.at(n)]))),
  ],
  ["1023 open waits", (p: RunContext) => Promise.all(Array.from({ length: 1100 }, () => p.go((p) => p.sleep("1h"))))],
])("more than %s pause the run, even in a catch", async (_, run) => {
  const { id } = await start((p) => failureOf(run(p)), { warn: () => undefined });
  await cluster.untilQuiescent();
  const Message = expect.stringMatching(/at most 102[34].*scope.slow.test.ts:\d+/) as string;
  expect((await cluster.client.run(id).get()).Problem).toMatchObject({ Code: "too_large", Message });
});
