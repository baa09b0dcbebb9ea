/** A resume after a bug neither repeats nor skips work, even if the bug has passed a `catch` or a `finally`. */
import { expect, test } from "vitest";
import { activity, implement, workflow } from "../../../sdk/sdk.ts";
import {
  attempt,
  bug,
  call,
  cluster,
  count,
  effect,
  effects,
  outside,
  startUntilBug,
  twice,
} from "../../open/stage.ts";
import { useStage, work, type Code } from "../../open/stage.ts";

useStage();

test("A plain resume does not ship an order that a catch has refunded after a bug.", async () => {
  const run = await startUntilBug(async (p) => {
    await effect(p, "charge");
    try {
      bug();
      await effect(p, "ship");
    } catch (error) {
      await effect(p, "refund");
      throw error;
    }
  });
  outside.hasBug = false;
  await attempt(run.resume());
  expect(count("ship"), effects().join()).toBe(count("charge") - count("refund"));
});

test("A plain resume does not continue without the lock that a finally has released after a bug.", async () => {
  const run = await startUntilBug(async (p) => {
    await effect(p, "lock");
    try {
      bug();
      await effect(p, "charge");
    } finally {
      await effect(p, "unlock");
    }
  });
  outside.hasBug = false;
  await attempt(run.resume());
  expect(effects().join()).not.toContain("unlock,charge");
});

/** Resumes a run that calls `mail` after its charge. Its bug has made the same call in a `catch`. */
async function resumeBehindMail(mail: Code): Promise<void> {
  const run = await startUntilBug(async (p) => {
    try {
      bug();
      await effect(p, "charge");
      await mail(p);
    } catch (error) {
      await effect(p, "log");
      await mail(p);
      throw error;
    }
  });
  outside.hasBug = false;
  await attempt(run.resume());
}

test("A resume does not skip a child because the bug has called the same child in its catch.", async () => {
  const mail = workflow("mail", { version: 1 }, (p) => effect(p, "mail"));
  work(mail);
  await resumeBehindMail((p) => p.call(mail, null));
  expect(effects().at(-1), effects().join()).toBe("mail");
});

test("A resume does not skip an activity because the bug has called the same one in its catch.", async () => {
  const mail = activity<null, void>("office", "mail");
  cluster.worker({ activities: [implement(mail, (_, { idempotencyKey }) => call("mail", idempotencyKey))] });
  await resumeBehindMail((p) => p.call(mail, null));
  expect(effects().at(-1), effects().join()).toBe("mail");
});

test("A plain resume does not repeat a finally around a loop that does no further work.", async () => {
  const run = await startUntilBug(async (p) => {
    try {
      await twice(p, async (p, round) => {
        await effect(p, "charge");
        if (round === 1) bug();
      });
    } finally {
      await effect(p, "send receipt");
    }
  });
  outside.hasBug = false;
  await attempt(run.resume());
  expect(count("send receipt"), effects().join()).toBeLessThanOrEqual(1);
});

test("A resume does not repeat a loop that has paid between a caught bug and its rethrow.", async () => {
  const run = await startUntilBug(async (p) => {
    let caught: Error | undefined;
    try {
      await twice(p, async (p) => {
        await effect(p, "count");
        bug();
      });
    } catch (error) {
      caught = error as Error;
    }
    await twice(p, (p) => effect(p, "pay"));
    if (caught) throw caught;
  });
  outside.hasBug = false;
  await attempt(run.resume());
  expect(count("pay"), effects().join()).toBeLessThanOrEqual(2);
});
