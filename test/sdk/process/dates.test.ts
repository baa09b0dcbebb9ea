/**
 * A `Date` in an input stays one. Everywhere else it becomes text, and the worker says so.
 */
import { expect, test } from "vitest";
import type * as sdk from "../../../sdk/sdk.js";
import type { createClient } from "../../../sdk/client.js";
import type { StandardSchema } from "../../../sdk/client/channel.js";
import { scheduler, schedules } from "../../../sdk/schedules.js";
import { accepts, activity, encrypted, implement, object, process, type ProcessContext } from "../../../sdk/sdk.js";
import { cluster, dataOf, quietWorker, start, useTestCluster } from "../cluster-fixture.js";

useTestCluster({ namespace: undefined });

const text = "2027-03-01T09:30:00.250Z";
const at = new Date(text);
const input = { at, text, list: [text, at], "名/.": { 0: at }, ["__proto__"]: { at } };

test.each<[string, unknown]>([
  ["alone", at],
  ["beside texts that look the same", input],
])("W14 a Date in an input stays one, %s: for processes, activities, objects and schedules", async (_, given) => {
  const seen: [string, unknown][] = [];
  const see = (place: string, value: unknown) => void seen.push([place, value]);
  const child = process("child", { version: 1 }, async (p, value: unknown) => {
    await p.sleep("1s");
    await p.step("see", () => see(p.info.key.replace(/-.*/, ""), value));
  });
  const task = activity<unknown>("tasks", "see");
  const box = object(
    "box",
    { version: 1 },
    { initial: () => 0, handlers: { see: (o, value: unknown) => see(o.key, value) } },
  );
  const parent = process("parent", { version: 1 }, async (p, value: unknown) => {
    await p.call(child, value, { id: "call" });
    await p.call(task, value);
    await p.call(box.of("message").see, value);
    await p.call(box.of("later").see, value, { startAt: p.now() + 1000 });
  });
  const processes = [child, parent, ...box.processes, ...scheduler.processes];
  const options = { codec: encrypted(new Uint8Array(16)) };
  quietWorker({ processes, activities: [implement(task, (value) => see("activity", value))], ...options });
  const client = cluster.newClient(options);
  await cluster.complete(client.result(await client.start(parent, given)));
  await cluster.complete(schedules(client).set("schedule", child, given, { every: "1d" }));
  await cluster.complete(client.result((await cluster.complete(schedules(client).trigger("schedule"))) as string));
  expect(seen).toEqual(["call", "activity", "message", "later", "schedule"].map((place) => [place, given]));
});

test("the input is stored as JSON, with the places of its dates", async () => {
  const one = process<unknown>("one", { version: 1 }, (p) => p.sleep("1d"));
  const { id } = await cluster.client.start(one, { list: [text, at] });
  expect(await dataOf(id)).toMatchObject({ slct: 1, input: { list: [text, text] }, dates: [["list", 1]] });
});

test.each(["caller", "worker"])("with a %s of release 0.1.0 it is text", async (old) => {
  const url = new URL("../../released/0.1.0/build/sdk.js", import.meta.url);
  const released = (await import(url.href)) as typeof sdk & {
    createClient: typeof createClient;
  };
  const client = released.createClient({ endpoints: "http://memory", fetch: cluster.fetch, clock: cluster.time });
  const kind = process("kind", { version: 1 }, (_, due: { at: Date }) => Promise.resolve([typeof due.at, due.at]));
  if (old === "worker") released.worker({ client, clock: cluster.time, processes: [kind] });
  else cluster.worker({ processes: [kind] });
  const started = await (old === "caller" ? client : cluster.client).start(kind, { at });
  expect(await cluster.complete(cluster.client.result(started))).toEqual(["string", text]);
});

test("a retry and a migration keep it, and limits get it", async () => {
  const years: unknown[] = [];
  const key = (due: { at: Date }) => (years.push(due.at.getUTCFullYear()), "all");
  const first = process<{ at: Date }>("due", { version: 1, concurrency: { key, limit: 1 } }, async (p) => {
    await p.step("fail", () => Promise.reject(new Error("down")), { retry: { attempts: 1 } });
  });
  const worker = quietWorker({ processes: [first] });
  const { id } = await cluster.client.start(first, { at });
  await expect(cluster.complete(cluster.client.result(id))).rejects.toThrow("down");
  await worker.stop();
  const migrate = (old: { input: unknown }) => ({ input: { ...(old.input as { at: Date }), end: new Date(7) } });
  const second = process("due", { version: 2, migrate }, async (p, due: { at: Date; end: Date }) => {
    await p.step("fail", () => undefined);
    await p.sleep("1s");
    return [due.at.getTime(), due.end.getTime()];
  });
  quietWorker({ processes: [second] });
  await cluster.client.retry(id);
  expect(await cluster.complete(cluster.client.result(id))).toEqual([at.getTime(), 7]);
  expect(new Set(years)).toEqual(new Set([2027]));
});

test.each<[string, (value: unknown) => boolean]>([
  ["takes dates", (value) => value instanceof Date],
  ["makes dates of text", (value) => value === text],
])("a schema that %s lets it pass", async (_, takes) => {
  const validate = (value: unknown) => (takes(value) ? { value: at } : { issues: [{ message: "no date" }] });
  const schema: StandardSchema<unknown, Date> = { "~standard": { version: 1, vendor: "test", validate } };
  const run = accepts(schema, (_: ProcessContext, due: Date) => Promise.resolve(due.getTime()));
  const one = process("due", { version: 1 }, run);
  quietWorker({ processes: [one] });
  expect(await cluster.complete(cluster.client.result(await cluster.client.start(one, at)))).toBe(at.getTime());
});

test.each<[string, (p: ProcessContext) => PromiseLike<unknown>]>([
  ['the result of step read has a Date (at "at")', (p) => p.step("read", () => ({ at })).then(() => 1)],
  ["the result of step read has a URL", (p) => p.step("read", () => new URL("http://localhost")).then(() => 1)],
  ['the result of the process has a Date (at "at")', () => Promise.resolve({ at })],
  ["the carry of a loop has a Date", (p) => p.loop(at, (_, p) => Promise.resolve(p.done()))],
  ["what is sent has a Date", (p) => p.select({ sent: p.send("out", at), late: p.after(1) })],
])("W14 elsewhere it becomes text, which a worker says once: %s", async (warning, run) => {
  const warnings: string[] = [];
  const twice = async (p: ProcessContext) => (await run(p), await p.sleep("1s"), run(p));
  const { result } = await start(twice, { warn: (message) => void warnings.push(message) });
  await cluster.complete(result());
  expect(warnings).toEqual([`process test: ${warning}, which comes back as its JSON, whatever its type says`]);
});
