/** The step of a branch that has lost a select may complete later. The branch gets its result only if the run fails. */
import { expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { call, client, cluster, count, effect, effects, fragile, letWorkerCommit, never } from "../../open/stage.ts";
import { outside, until, useStage, work, type Code } from "../../open/stage.ts";

useStage();

interface Trip {
  /** What the slow step does after the select. */
  readonly finish?: () => Promise<void>;
  /** What a branch does with its booking. */
  readonly use?: (p: RunContext, name: string) => void;
}

const defer = (p: RunContext) => p.defer(() => effect(p, "cancel booking"));
const fail: Code = (p) => p.sleep("1h").then(() => Promise.reject(new Failure("the hotel is full")));

async function startTrip(rest: Code, { finish = letWorkerCommit, use = defer }: Trip = {}) {
  let isDecided = false;
  const book = (name: string) => async (p: RunContext) => {
    await p.step(name, async ({ idempotencyKey }) => {
      call("book", idempotencyKey);
      if (name === "flight") await until(() => isDecided).then(finish);
    });
    use(p, name);
  };
  const trip = workflow("trip", { version: 1 }, async (p) => {
    await p.select({ train: p.go(book("train")), flight: p.go(book("flight")) });
    isDecided = true;
    return rest(p);
  });
  const worker = work(trip);
  const run = await client.start(trip, null);
  await cluster.advance("10m");
  // Another worker knows only what is stored.
  await worker.stop();
  work(trip);
  await cluster.advance("2h");
  return run;
}

test.for<[string, Code]>([
  ["much later", fail],
  ["while the step runs", () => Promise.reject(new Failure("the hotel is full"))],
])("The loser is compensated if the run fails %s.", async ([, rest]) => {
  const run = await startTrip(rest);
  expect([(await run.get()).Status, count("book"), count("cancel booking")]).toEqual(["failed", 2, 2]);
});

test("A loser that hangs does not keep the run from compensating.", async () => {
  const run = await startTrip(fail, { finish: never });
  expect([(await run.get()).Status, effects()]).toEqual(["failed", ["book", "book", "cancel booking"]]);
});

test("The code behind the loser's step does not execute in a run that completes after a retry.", async () => {
  let booked = "";
  const rest: Code = async (p) => {
    await p.sleep("1h");
    await fragile(p, "pay");
    return booked;
  };
  const run = await startTrip(rest, { use: (_, name) => (booked = name) });
  outside.isDown = false;
  await run.retry();
  expect([await cluster.complete(run.result()), count("book")]).toEqual(["train", 2]);
});
