/**
 * A `Date` stays one next to texts that look the same, and in repairs, limits and schemas.
 */
import { expect, test } from "vitest";
import type { StandardSchema } from "../../../sdk/values/channel.ts";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import {
  accepts,
  activity,
  channel,
  encrypted,
  implement,
  object,
  workflow,
  type ObjectContext,
  type RunContext,
} from "../../../sdk/sdk.ts";
import { cluster, dataOf, listOf, quietWorker, start, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

const text = "2027-03-01T09:30:00.250Z";
const at = new Date(text);
const input = { at, text, list: [text, at], "名/.": { 0: at }, ["__proto__"]: { at } };

test.each<[string, unknown]>([
  ["alone", at],
  ["beside texts that look the same", input],
])("W14 a Date in an input stays one, %s: for runs, activities, objects and schedules", async (_, given) => {
  const seen: [string, unknown][] = [];
  const see = (place: string, value: unknown) => void seen.push([place, value]);
  const child = workflow("child", { version: 1 }, async (p, value: unknown) => {
    await p.sleep("1s");
    await p.step("see", () => see(p.info.key.replace(/-.*/, ""), value));
  });
  const task = activity<unknown>("tasks", "see");
  const box = object(
    "box",
    { version: 1 },
    { initial: () => 0, handlers: { see: (o, value: unknown) => see(o.key, value) } },
  );
  const parent = workflow("parent", { version: 1 }, async (p, value: unknown) => {
    await p.call(child, value, { id: "call" });
    await p.call(task, value);
    await p.call(box.of("message").see, value);
    await p.call(box.of("later").see, value, { startAt: p.now() + 1000 });
  });
  const workflows = [child, parent, ...box.workflows, ...scheduler.workflows];
  const options = { codec: encrypted(new Uint8Array(16)) };
  quietWorker({ workflows, activities: [implement(task, (value) => see("activity", value))], ...options });
  const client = cluster.newClient(options);
  await cluster.complete((await client.start(parent, given)).result());
  await cluster.complete(schedules(client).set("schedule", child, given, { every: "1d" }));
  await cluster.complete(
    client.run((await cluster.complete(schedules(client).trigger("schedule"))) as string).result(),
  );
  expect(seen).toEqual(["call", "activity", "message", "later", "schedule"].map((place) => [place, given]));
});

test("the input is stored with the forms of its dates, which a worker without forms must not read", async () => {
  const one = workflow<unknown>("one", { version: 1 }, (p) => p.sleep("1d"));
  const { id } = await cluster.client.start(one, { list: [text, at] });
  expect(await dataOf(id)).toMatchObject({ slct: 10, input: { list: [text, { $slct: "date", value: text }] } });
});

test("a retry and a migration keep it, and limits get it", async () => {
  const years: unknown[] = [];
  const key = (due: { at: Date }) => (years.push(due.at.getUTCFullYear()), "all");
  const first = workflow<{ at: Date }>("due", { version: 1, concurrency: { key, limit: 1 } }, async (p) => {
    await p.step("fail", () => Promise.reject(new Error("down")), { retry: { attempts: 1 } });
  });
  const worker = quietWorker({ workflows: [first] });
  const { id } = await cluster.client.start(first, { at });
  await expect(cluster.complete(cluster.client.run(id).result())).rejects.toThrow("down");
  await worker.stop();
  const migrate = (old: { input: unknown }) => ({ input: { ...(old.input as { at: Date }), end: new Date(7) } });
  const second = workflow("due", { version: 2, migrate }, async (p, due: { at: Date; end: Date }) => {
    await p.step("fail", () => undefined);
    await p.sleep("1s");
    return [due.at.getTime(), due.end.getTime()];
  });
  quietWorker({ workflows: [second] });
  await cluster.client.run(id).retry();
  expect(await cluster.complete(cluster.client.run(id).result())).toEqual([at.getTime(), 7]);
  expect(new Set(years)).toEqual(new Set([2027]));
});

test.each<[string, (value: unknown) => boolean]>([
  ["takes dates", (value) => value instanceof Date],
  ["makes dates of text", (value) => value === text],
])("a schema that %s lets it pass", async (_, takes) => {
  const validate = (value: unknown) => (takes(value) ? { value: at } : { issues: [{ message: "no date" }] });
  const schema: StandardSchema<unknown, Date> = { "~standard": { version: 1, vendor: "test", validate } };
  const run = accepts(schema, (_: RunContext, due: Date) => Promise.resolve(due.getTime()));
  const one = workflow("due", { version: 1 }, run);
  quietWorker({ workflows: [one] });
  expect(await cluster.complete((await cluster.client.start(one, at)).result())).toBe(at.getTime());
});

const values = (() => {
  const echo = workflow("echo", { version: 1 }, (_, value: unknown) => Promise.resolve(value));
  const task = activity<unknown, unknown>("tasks", "echo");
  const swap = (o: ObjectContext<unknown>, value: unknown) => {
    const before = o.state;
    o.state = value;
    return before;
  };
  const box = object("box", { version: 1 }, { initial: (): unknown => null, handlers: { swap } });
  const ways: Record<string, (p: RunContext) => PromiseLike<unknown>> = {
    step: (p) => p.step("read", () => input),
    call: (p) => p.call(echo, input),
    activity: (p) => p.call(task, input),
    "the state of an object": async (p) => (await p.call(box.of("a").swap, input), p.call(box.of("a").swap, null)),
    loop: (p) => p.loop<unknown, unknown>(input, async (carry, p) => (await p.sleep("1s"), p.done(carry))),
    message: async (p) => (await p.run(p.info.id).tell("in", input), p.inbox("in")),
    promise: (p) => {
      const promise = p.promise();
      p.resolve(promise.id, input);
      return promise;
    },
  };
  return { ways, workflows: [echo, ...box.workflows], activities: [implement(task, (value) => value)] };
})();

test.each(Object.entries(values.ways))("a Date stays one, also in a replay and as the result: %s", async (_, way) => {
  const one = workflow("one", { version: 1 }, async (p) => {
    const value = await way(p);
    await p.sleep("1s");
    return value;
  });
  const warnings: string[] = [];
  const { workflows, activities } = values;
  quietWorker({ workflows: [one, ...workflows], activities, warn: (message) => void warnings.push(message) });
  expect(await cluster.complete((await cluster.client.start(one)).result())).toEqual(input);
  expect(warnings).toEqual([]);
});

test("a Date stays one from a client and in a stream, and is text for a schema that wants text", async () => {
  const validate = (value: unknown) => (value === text ? { value } : { issues: [{ message: "no text" }] });
  const asText = channel<unknown>("text", { "~standard": { version: 1, vendor: "test", validate } });
  const { id, result } = await start(async (p) => {
    const promise = p.promise();
    p.vars["promise"] = promise.id;
    await p.step("publish", (step) => step.publish("out", input));
    return [await promise, await p.inbox("in"), await p.inbox(asText)];
  });
  await cluster.untilQuiescent();
  await cluster.client.resolve((await cluster.client.run(id).vars())["promise"] as string, input);
  await cluster.client.run(id).tell("in", input);
  await cluster.client.run(id).tell(asText, at);
  expect(await cluster.complete(result())).toEqual([input, input, text]);
  expect(await cluster.complete(listOf(cluster.client.subscribe(id, "out")))).toMatchObject([{ value: input }]);
});

test("a step that does not run again after a pause keeps its Date", async () => {
  let isMended = false;
  const run = async (p: RunContext) => {
    const due = await p.step("read", () => at);
    if (!isMended) throw new TypeError("a bug");
    return due;
  };
  const { id, result } = await start(run, { warn: () => undefined });
  await cluster.untilQuiescent();
  isMended = true;
  await cluster.client.resumeState(id);
  expect(await cluster.complete(result())).toEqual(at);
});
