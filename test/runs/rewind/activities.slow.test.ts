/** A rewind keeps the idempotency key and the token of an activity whose start stays. */
import { expect, test } from "vitest";
import { activity, Failure, implement, type ActivityOptions, type SpawnOptions } from "../../../sdk/sdk.ts";
import { cluster } from "../../sdk/cluster-fixture.ts";
import { begin, client, did, effect, fragile, id, outputOf, outside, repair, useStage, type Code } from "./stage.ts";

useStage();

const mail: Code = (p) => effect(p, "mail");
const failingMail: Code = (p) => fragile(p, "mail");
const beside = (call: Code, other: Code): Code => {
  return (p) => Promise.all([call(p), p.go((p) => p.sleep("1s").then(() => other(p)))]).then(([paid]) => paid);
};
const reset = () => client.run(id).reset("mail");
const stopAndReset = (verb: "cancel" | "terminate") => async () => {
  await client.run(id)[verb]();
  await cluster.advance("1s");
  return reset();
};

async function retryAfterResets(): Promise<void> {
  outside.isDown = true;
  for (let count = 0; count < 2; count++) {
    await reset();
    await cluster.advance("1m");
  }
  outside.isDown = false;
  await client.run(id).retry();
}

test.for<[string, Code, () => Promise<unknown>, SpawnOptions?]>([
  ["a retry from a later step", failingMail, () => client.run(id).retry({ from: "mail" })],
  ["a reset of the failed run", failingMail, reset],
  ["a cancellation and a reset", mail, stopAndReset("cancel")],
  ["a termination and a reset", mail, stopAndReset("terminate")],
  ["two resets and a retry", failingMail, retryAfterResets],
  ["a reset, if the code gives the keys", failingMail, reset, { keys: "7".repeat(32) }],
])("an activity in backoff keeps its key after %s", async ([, other, call, options]) => {
  const keys: string[] = [];
  const pay = activity<null, string>("bank", "pay", { retry: { first: "1h", max: "1h" } });
  const bank = implement(pay, (_, { idempotencyKey }) => {
    keys.push(idempotencyKey);
    if (outside.isDown) throw new Error("the response is lost");
    return "paid";
  });
  await begin(
    beside((p) => p.call(pay, null, options), other),
    { activities: [bank] },
  );
  await repair(call);
  expect([await outputOf(), new Set(keys).size]).toEqual(["paid", 1]);
});

/** Starts a run whose activity waits for its completion. @returns the key and the token of each execution */
async function beginPending(other: Code, options: ActivityOptions<string> = {}) {
  const attempts: { key: string; token: string }[] = [];
  const pay = activity<null, string>("bank", "pay", options);
  const bank = implement(pay, (_, attempt) => {
    attempts.push({ key: attempt.idempotencyKey, token: attempt.token });
    return attempt.pending();
  });
  await begin(
    beside((p) => p.call(pay, null), other),
    { activities: [bank] },
  );
  return attempts;
}

const retry = () => client.run(id).retry();

async function rejectAndRetry(token: string): Promise<void> {
  await client.reject(token, new Failure("declined"));
  await cluster.advance("1s");
  await retry();
}

test.for<[string, ActivityOptions<string>, (token: string) => Promise<unknown>]>([
  ["a termination", {}, stopAndReset("terminate")],
  ["a termination that it has not seen yet", {}, () => client.run(id).terminate().then(reset)],
  ["its timeout", { timeout: "5m" }, retry],
  ["a missing heartbeat", { heartbeat: "5m" }, retry],
  ["a rejection", {}, rejectAndRetry],
])("a pending activity executes again with its key and its token after %s", async ([, options, call]) => {
  const attempts = await beginPending(mail, options);
  const token = String(attempts[0]?.token);
  await call(token);
  await cluster.advance("1m");
  await repair(() => client.resolve(token, "paid"));
  expect([await outputOf(), attempts]).toEqual(["paid", [attempts[0], attempts[0]]]);
});

test("a fork is refused behind a call that a later failure has cancelled", async () => {
  await beginPending(failingMail);
  await expect(client.fork(id, { from: "mail" })).rejects.toThrow("has not ended there");
});

test("a fork may begin behind a call that the code has given up", async () => {
  const pay = activity("bank", "pay");
  await begin(async (p) => {
    await p.scope((p) => p.call(pay, null), { timeout: "1m" }).then(null, () => "late");
    await failingMail(p);
  });
  await repair(() => client.fork(id, { from: "mail", id: "2" }));
  expect([await outputOf("main/2"), did]).toEqual([undefined, ["mail"]]);
});

test("a reset takes the name of an activity, and offers it", async () => {
  const activities = ["book", "pay"].map((name) => implement(activity("bank", name), () => void did.push(name)));
  await begin((p) => p.call(activity("bank", "book"), null).then(() => p.call(activity("bank", "pay"), null)), {
    activities,
  });
  await expect(client.run(id).reset("something")).rejects.toThrow("It has: bank.book, bank.pay.");
  await repair(() => client.run(id).reset("pay"));
  expect(did).toEqual(["book", "pay", "pay"]);
});

test("a settlement refuses an option in its outcome", async () => {
  await beginPending(mail);
  const outcome = { value: "paid", dryRun: true };
  await expect(client.run(id).settle("pay", outcome)).rejects.toThrow("`dryRun` belongs in the options");
});
