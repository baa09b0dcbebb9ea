/**
 * A schema that transforms or is asynchronous is applied exactly once, whichever way a value takes.
 */
import { describe, expect, test } from "vitest";
import type { DefinitionRef } from "../../../sdk/client.ts";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import { accepts, activity, channel, external, Failure, implement, ingress } from "../../../sdk/sdk.ts";
import { object, workflow, service, type RunContext, type StandardSchema } from "../../../sdk/sdk.ts";
import { cluster, failureOf, listOf, quietWorker, start, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ alwaysReplay: true });

/** `read` gives `undefined` for a wrong value. */
function schema(read: (value: unknown) => unknown, isAsynchronous = false): StandardSchema {
  const verdict = (given: unknown) => {
    const value = read(given);
    return value === undefined ? { issues: [{ message: "wrong" }] } : { value };
  };
  const later = (given: unknown) => new Promise((resolve) => setImmediate(resolve)).then(() => verdict(given));
  return { "~standard": { version: 1, vendor: "test", validate: isAsynchronous ? later : verdict } };
}

const toCents = (euros: unknown) => (typeof euros === "number" ? euros * 100 : undefined);
const rename = (given: unknown) => {
  const name = (given as { first_name?: string }).first_name;
  return name && { name };
};
const inPlace = (given: unknown) =>
  typeof given === "object" ? Object.assign(given as object, { n: (given as { n: number }).n * 100 }) : undefined;
const text = "2027-03-01T09:30:00.000Z";

const kinds = [
  { kind: "euros to cents", one: schema(toCents), outside: 3, output: 300 },
  { kind: "asynchronous", one: schema(toCents, true), outside: 3, output: 300 },
  {
    kind: "in place",
    one: schema(inPlace),
    outside: { n: 3, note: null },

    output: { n: 300, note: null },
  },
  {
    kind: "renamed",
    one: schema(rename),
    outside: { first_name: "A" },

    output: { name: "A" },
  },
  {
    kind: "text to Date",
    one: schema((given) => (given === text ? new Date(text) : undefined)),
    outside: text,

    output: new Date(text),
  },
];

const run = async <Input>(ref: DefinitionRef<Input, unknown>, input: Input) =>
  cluster.complete((await cluster.client.start(ref, input)).result());
const hold = async (p: RunContext, value: unknown) => (await p.sleep("1s"), value);

test("every handler gets the output of an asynchronous schema, from outside and from code", async () => {
  const [one, outside, output] = [
    schema((euros) => (typeof euros === "number" ? `${euros * 100}` : undefined), true),
    3,
    "300",
  ];
  const alone = workflow("alone", { version: 1 }, accepts(one, hold));
  const shop = service("shop", { version: 1 }, { take: accepts(one, hold) });
  const box = object("box", { version: 1 }, { initial: () => 0, handlers: { take: accepts(one, hold) } });
  const task = activity<unknown, unknown>("tasks", "take", { accepts: one });
  const refs = [alone, shop.handlers.take, box.of("a").take, task] as DefinitionRef<unknown, unknown>[];
  const caller = workflow("caller", { version: 1 }, async (p) => {
    const results = [await p.spawn(external(box.of("a").take), outside, { startAt: p.now() + 1000 }).result];
    for (const ref of refs) results.push(await p.call(ref, outside), await p.call(external(ref), outside));
    return results;
  });
  const workflows = [alone, caller, ...shop.workflows, ...box.workflows, ...scheduler.workflows];
  const warnings: string[] = [];
  quietWorker({
    workflows,
    activities: [implement(task, (value) => value)],
    warn: (one) => void warnings.push(one),
  });

  for (const ref of refs) {
    expect([await run(ref, outside), await run(external(ref), outside)]).toEqual([output, output]);
    await expect(run(external(ref), false)).rejects.toMatchObject({ name: "Failure", code: "invalid_value" });
  }
  expect(await run(caller, null)).toEqual(Array.from({ length: 9 }, () => output));

  const bare = { name: "bare", handlers: { take: { name: "shop.take", version: "1" } } };
  const handler = ingress({ services: [shop, bare], objects: [box], client: cluster.client, clock: cluster.time });
  for (const path of ["/shop/take", "/bare/take", "/box/b/take"]) {
    const request = new Request(`http://app${path}`, { method: "POST", body: JSON.stringify(outside) });
    expect(await (await cluster.complete(handler(request))).text()).toBe(JSON.stringify(output));
  }

  const all = schedules(cluster.client);
  await cluster.complete(all.set("code", alone, outside, { every: "1d" }));
  await cluster.complete(all.set("outside", external(alone), outside, { every: "1d" }));
  for (const name of ["code", "outside"]) {
    const id = (await cluster.complete(all.trigger(name))) as string;
    expect(await cluster.complete(cluster.client.run(id).result())).toEqual(output);
  }
  expect(warnings.filter((warning) => !warning.includes("wrong"))).toEqual([]);
});

describe.each(kinds)("$kind", ({ one, outside, output }) => {
  test("a workflow and an object get the output", async () => {
    const alone = workflow("alone", { version: 1 }, accepts(one, hold));
    const box = object("box", { version: 1 }, { initial: () => 0, handlers: { take: accepts(one, hold) } });
    quietWorker({ workflows: [alone, ...box.workflows] });
    for (const ref of [alone, box.of("a").take]) expect(await run(external(ref), outside)).toEqual(output);
  });

  test("the caller of an activity gets the output, from its function and from outside", async () => {
    const task = activity<boolean, unknown>("tasks", "give", { result: one });
    let token = "";
    quietWorker({
      activities: [
        implement(external(task), (isLater, a) =>
          isLater ? ((token = a.token), a.pending()) : structuredClone(outside),
        ),
      ],
    });
    expect(await run(task, false)).toEqual(output);
    const started = await cluster.client.start(task, true);
    await cluster.untilQuiescent();
    await cluster.client.resolve(token, outside);
    expect(await cluster.complete(started.result())).toEqual(output);
  });

  test("the receiver of a channel, an inbox and a stream gets the output", async () => {
    const topic = channel<unknown>("topic", one);
    const { id, result } = await start(async (p) => {
      await p.step("publish", (step) => step.publish(topic, outside));
      return hold(p, [await p.inbox(topic), await p.recv(topic)]);
    });
    await cluster.client.run(id).tell(topic, outside);
    await cluster.complete(cluster.client.send(topic, outside, { wait: "1m" }));
    expect(await cluster.complete(result())).toEqual([output, output]);
    expect(await cluster.complete(listOf(cluster.client.subscribe(id, topic)))).toMatchObject([{ value: output }]);
  });
});

test("a retry keeps the output, and applies the schema to an input that it has refused", async () => {
  let [isAllowed, isUp, charges] = [false, false, 0];
  const strict = schema((given) => (isAllowed ? toCents(given) : undefined));
  const pay = accepts(strict, async (p: RunContext, cents) => {
    await p.step("charge", () => void (charges += 1));
    if (!isUp) throw new Failure("a child had a wrong input", { code: "invalid_value" });
    return cents;
  });
  const one = workflow("pay", { version: 1 }, pay);
  cluster.worker({ workflows: [one], warn: () => undefined });
  const { id } = await cluster.client.start(external(one), 3);
  for (const mend of [() => (isAllowed = true), () => (isUp = true)]) {
    await expect(cluster.complete(cluster.client.run(id).result())).rejects.toMatchObject({ code: "invalid_value" });
    mend();
    await cluster.client.run(id).retry();
  }
  expect(await cluster.complete(cluster.client.run(id).result())).toBe(300);
  expect(charges).toBe(1);
});

test("the output is stored before the first step begins", async () => {
  let finish: (() => void) | undefined;
  const work = (p: RunContext) => p.step("work", () => new Promise<void>((resolve) => (finish = resolve)));
  const one = workflow("pay", { version: 1 }, accepts(schema(toCents), work));
  quietWorker({ workflows: [one] });
  const { id } = await cluster.client.start(external(one), 3);
  await until(() => finish !== undefined);
  const { Data } = await cluster.client.getState(id);
  finish?.();
  expect(Data).toMatchObject({ input: 300 });
  expect(Data).not.toHaveProperty("raw");
});

test("the key of a limit is made of the output", async () => {
  const keys = new Set<unknown>();
  const concurrency = { limit: 1, key: (cents: unknown) => (keys.add(cents), "all") };
  const one = workflow("pay", { version: 1, concurrency }, accepts(schema(toCents), hold));
  quietWorker({ workflows: [one] });
  expect(await run(external(one), 3)).toBe(300);
  await expect(run(external(one), "three")).rejects.toMatchObject({ code: "invalid_value" });
  expect([...keys]).toEqual([300]);
});

test("a schema that only tidies is applied to the result of an activity", async () => {
  const onlyName = schema((given) => ({ name: (given as { name: string }).name }));
  const task = activity<null, unknown>("tasks", "user", { result: onlyName });
  quietWorker({ activities: [implement(task, () => ({ name: "A", salary: 1 }))] });
  expect(await run(task, null)).toEqual({ name: "A" });
});

test("a replay gets the verdicts that an asynchronous schema gave", async () => {
  const taken = new Set<unknown>();
  const fresh = (name: unknown) => (taken.has(name) ? undefined : (taken.add(name), name));
  const names = channel<unknown>("names", schema(fresh, true));
  const { id, result } = await start(async (p) =>
    hold(p, [await p.inbox(names), (await failureOf(p.inbox(names))).code]),
  );
  for (const name of ["A", "A"]) await cluster.client.run(id).tell("names", name);
  expect(await cluster.complete(result())).toEqual(["A", "invalid_value"]);
});

test("a workflow refuses to send with an asynchronous schema before it stores anything", async () => {
  const validate = (value: unknown) => Promise.resolve({ value });
  const topic = channel<unknown>("topic", { "~standard": { version: 1, vendor: "test", validate } });
  const { result } = await start(async (p) => {
    const refusals = [await failureOf(p.run(p.info.id).tell(topic, "wrong")), await failureOf(p.send(topic, 3))];
    const { tag } = await p.select({ told: p.inbox("topic"), sent: p.recv("topic"), nothing: p.after("1s") });
    return [...refusals.map(({ code }) => code), tag];
  });
  expect(await cluster.complete(result())).toEqual(["not_durable", "not_durable", "nothing"]);
});
