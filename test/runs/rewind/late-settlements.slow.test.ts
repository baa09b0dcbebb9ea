/** An operator settles work that has begun after the timeout of its run. */
import { expect, test } from "vitest";
import { activity, Failure, implement, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker } from "../../sdk/cluster-fixture.ts";
import { did, id, useStage, type Code } from "./stage.ts";

useStage();

function declineWith(code: string): never {
  did.push("charge");
  throw new Failure("declined", { code });
}

const decline = () => declineWith("bank");

function hang({ signal }: { signal: AbortSignal }) {
  did.push("charge");
  return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason as Error)));
}

function backOff(p: RunContext) {
  const attempt = () => {
    did.push("charge");
    throw new Error("the bank is down");
  };
  return p.step("charge", attempt, { retry: { attempts: 2, first: "1h", max: "1h" } });
}

const charge = activity("bank", "charge");
const charges: Record<string, Code> = {
  step: (p) => p.step("charge", decline),
  "step with one attempt": (p) => p.step("charge", decline, { retry: { attempts: 1 } }),
  "step that has timed out": (p) => p.step("charge", hang, { timeout: "50ms", retry: { attempts: 1 } }),
  "step in a scope that has timed out": (p) => p.scope(backOff, { timeout: "5s" }),
  "step with its own code timeout": (p) => p.step("charge", () => declineWith("timeout")),
  "step with its own code cancelled": (p) => p.step("charge", () => declineWith("cancelled")),
  activity: (p) => p.call(charge, null),
};

async function fail(code: Code) {
  const main = workflow("main", { version: 1, timeout: "1m" }, code);
  quietWorker({ workflows: [main], activities: [implement(charge, decline)] });
  const run = await cluster.client.start(main, null, { id: "1" });
  await cluster.advance("2m");
  expect([(await run.get()).Status, did]).toEqual(["failed", ["charge"]]);
  return run;
}

/** Without the timeout, the run has one more operation before its charge. */
async function awaitOrder(p: RunContext) {
  await p.inbox("order");
  await p.sleep("1s");
}

test.for(Object.entries(charges))("that is refused, because the %s could execute again", async ([, work]) => {
  const run = await fail((p) => awaitOrder(p).finally(() => work(p)));
  const refusal = await run.settle("charge", { value: "by hand" }).catch((error: Error) => error.message);
  await cluster.client
    .run(id)
    .tell("order", null)
    .catch(() => undefined);
  await cluster.advance("30s");
  expect(did).toEqual(["charge"]);
  expect(refusal).toMatch(/only because of its failure|has no running, retrying or failed step/);
});

test("a step that the timeout has aborted needs no force", async () => {
  const run = await fail(backOff);
  await run.settle("charge", { value: "by hand" });
  await cluster.advance("30s");
  expect([(await run.get()).Output, did]).toEqual(["by hand", ["charge"]]);
});

test("a plain retry does not repeat a step with one attempt that has timed out in a finally", async () => {
  await fail((p) => awaitOrder(p).finally(() => p.step("charge", hang, { timeout: "50ms", retry: { attempts: 1 } })));
  await expect(cluster.client.run(id).retry()).rejects.toThrow('would set aside "charge"');
});

test("a step that the cancellation of its run has aborted in its backoff keeps its key", async () => {
  const child = workflow("child", { version: 1 }, backOff);
  const main = workflow("main", { version: 1 }, (p) => p.call(child, null, { id: "1" }));
  quietWorker({ workflows: [main, child] });
  await cluster.client.start(main, null, { id: "1" });
  await cluster.advance("1m");
  await cluster.client.run("child/1").cancel();
  await cluster.advance("1m");
  const { Again } = await cluster.client.previewRetry(id);
  expect(Again).toContainEqual(expect.objectContaining({ Kind: "step", Name: "charge", Keys: "same" }));
});
