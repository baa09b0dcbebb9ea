/** The branches of a run that fails or is cancelled stop before its compensations, also while workers die. */
import { expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { explore } from "../../../src/testing/testing.ts";
import { failureOf } from "../cluster-fixture.ts";

/** What happened outside of the runs, in order. A worker that dies can repeat the last step. */
let log: string[] = [];
const note = (p: RunContext, what: string) => p.step(what, () => void (log.at(-1) !== what && log.push(what)));

/** Explores a run that compensates something in the end, and returns what happened outside in each run. */
async function explored(run: (p: RunContext) => Promise<unknown>, code: string, cancelled?: string) {
  const logs = new Set<string>();
  const definition = workflow<null, unknown>("order", { version: 1 }, (p) => {
    p.defer(async () => {
      await note(p, "compensate");
      await p.sleep("1h");
      await note(p, "compensated");
    });
    return run(p);
  });
  await explore(definition, {
    runs: 5,
    scenario: async ({ client, time }) => {
      log = [];
      const started = await client.start(definition, null);
      if (cancelled !== undefined) {
        await client.recv(cancelled, { wait: "1m" });
        await client.run(started.id).cancel("enough");
      }
      expect(await failureOf(started.result())).toMatchObject({ code });
      expect(time.now()).toBeGreaterThan(3_600_000);
      logs.add(log.join(", "));
    },
  });
  return [...logs];
}

test("a run that fails stops its branches at their waits, and awaits the step that it aborts", async () => {
  const logs = await explored(async (p) => {
    void p.go(async (p) => {
      await p.sleep("1m");
      await note(p, "charge");
    });
    const slow = async () => {
      await p.step("pack", ({ signal }) => {
        const stopped = () => void log.push(`stopped: ${(signal.reason as Error).message}`);
        return new Promise<void>((resolve) => {
          signal.addEventListener("abort", () => (stopped(), resolve()));
        });
      });
      await note(p, "ship");
    };
    const failing = p.step("reserve", () => {
      throw new Failure("no stock", { code: "sold_out" });
    });
    await Promise.all([slow(), failing]);
  }, "sold_out");
  expect(logs).toContain("stopped: the process has failed: no stock, compensate, compensated");
  expect(logs.filter((one) => /charge|ship/.test(one) || !one.endsWith("compensate, compensated"))).toEqual([]);
});

test("branches clean up after a cancellation before anything is compensated", async () => {
  const logs = await explored(
    async (p) => {
      void p.go(async (p) => {
        try {
          await p.recv("never");
        } finally {
          await note(p, "release the seat");
          await note(p, "release the table");
          await p.sleep("1m");
          await note(p, "too late");
        }
      });
      await p.send("ready", true);
      await p.recv("never");
    },
    "cancelled",
    "ready",
  );
  expect(logs).toEqual(["release the seat, release the table, compensate, compensated"]);
});
