/** After an outage of the workers, the earlier one of a signal and a timeout wins. */
import { test } from "vitest";
import { Failure, typed, workflow, type RunContext } from "../../sdk/sdk.ts";
import { rule } from "./rule.ts";
import { client, cluster, effect, effects, useStage, work } from "./stage.ts";

useStage();

const signals = { buyer: typed<boolean>() };

/** The run gives `wait` five minutes. Its worker is away for two hours, and the buyer signals after `delay`. */
async function signalInOutage(wait: (p: RunContext) => PromiseLike<unknown>, delay: "1m" | "1h") {
  const offer = workflow("offer", { version: 1, signals }, async (p) => {
    try {
      await p.scope((p) => wait(p as RunContext), { timeout: "5m" });
      await effect(p, "accept");
    } catch (error) {
      if (!(error instanceof Failure && error.code === "timeout")) throw error;
      await effect(p, "expire");
    }
  });
  const worker = work(offer);
  const run = await client.start(offer, null);
  await cluster.advance("1s");
  await worker.stop();
  await cluster.advance(delay);
  await run.tell("buyer", true);
  await cluster.advance("2h");
  work(offer);
  await cluster.advance("1m");
}

test.fails("A signal that came in time counts, even if its scope has a finally with a step.", async () => {
  const wait = async (p: RunContext) => {
    try {
      await p.inbox("buyer");
    } finally {
      await effect(p, "unlock");
    }
  };
  await signalInOutage(wait, "1m");
  rule(effects()).toContain("accept");
});

test.fails("A signal that came in time counts, even if an earlier event has suspended its select.", async () => {
  const order = workflow("order", { version: 1, signals, timeout: "5m" }, async (p) => {
    void p.go((p) => p.sleep("30s"));
    const { tag } = await p.select({ van: p.send("van", "ramen"), buyer: p.inbox("buyer") });
    return tag;
  });
  const worker = work(order);
  const run = await client.start(order, null);
  await cluster.advance("1s");
  await worker.stop();
  await cluster.advance("1m");
  await run.tell("buyer", true);
  await cluster.advance("2h");
  work(order);
  await cluster.advance("1m");
  rule(await run.get()).toMatchObject({ Output: "buyer" });
});
