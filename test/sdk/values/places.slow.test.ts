/**
 * What is read equals what was written: random values go through every place that stores one. The workers keep no run
 * in memory, so each turn also replays the earlier ones.
 */
import { deepStrictEqual } from "node:assert";
import { inspect } from "node:util";
import { describe, expect, onTestFinished, test } from "vitest";
import { schedules, scheduler } from "../../../sdk/schedules.ts";
import { activity, batch, encrypted, Failure, implement, object, typed, workflow } from "../../../sdk/sdk.ts";
import type { ObjectContext, RunContext } from "../../../sdk/sdk.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";
import { seedsFrom } from "../../seeds.ts";
import { randomValue } from "./random-values.ts";

const seeds = seedsFrom(1, Number(process.env["VALUE_SEEDS"] ?? 12));

const echo = workflow("echo", { version: 1 }, (_, value: unknown) => Promise.resolve(value));
const failing = workflow("failing", { version: 1 }, (_, value: unknown) =>
  Promise.reject(new Failure("no", { details: [value] })),
);
const mirror = activity<unknown, unknown>("queue", "mirror");
const cell = object(
  "cell",
  { version: 1 },
  {
    initial: (): unknown => null,
    handlers: {
      put: (o: ObjectContext<unknown>, value: unknown) => void (o.state = value),
      get: (o: ObjectContext<unknown>) => o.state,
    },
  },
);
const contract = { signals: { go: typed<unknown>() }, requests: { echo: { input: typed(), output: typed() } } };
const partner = workflow("partner", { version: 1, ...contract }, async (p) => {
  const asked = await p.request("echo");
  asked.reply(asked.value);
  return p.inbox("go");
});

type See = (place: string, value: unknown) => void;

async function alone(p: RunContext, value: unknown, see: See): Promise<void> {
  const stepped = await p.step("step", async (step) => {
    const { attempt, lastDetails } = step;
    step.heartbeat([value] as never);
    if (attempt === 1) throw new Error("once more");
    see("a heartbeat", (lastDetails as unknown[])[0]);
    await step.publish("out", value as never);
    return value;
  });
  see("a step", stepped);
  p.vars["shown"] = value;
  const ended = await p.loop<[number, unknown], unknown>([0, value], async ([n, carry], inner) => {
    if (n === 0) p.vars["inLoop"] = { carry };
    await inner.sleep("1s");
    see("a variable of a loop", (p.vars["inLoop"] as { carry: unknown }).carry);
    return n === 2 ? inner.done(carry) : [n + 1, carry];
  });
  await p.sleep("1s");
  see("a loop", ended);
  see("a variable after a loop", (p.vars["inLoop"] as { carry: unknown }).carry);
}

async function withOthers(p: RunContext, value: unknown, see: See): Promise<void> {
  see("a child", await p.call(echo, value));
  see("an activity", await p.call(mirror, value));
  see("a failure", await p.call(failing, value).then(null, (error: Failure) => (error.details as unknown[])[0]));
  await p.call(cell.of("1").put, value);
  see("an object", await p.call(cell.of("1").get, null));
  const other = p.spawn(partner, null, { id: "of-run" });
  see("a request", await p.run(partner, "of-run").ask("echo", value));
  await p.run(partner, "of-run").tell("go", value);
  see("a signal", await other.result);
  const promise = p.promise();
  p.resolve(promise.id, value);
  see("a promise", await promise);
  await p.send("out", value as never);
  see("a channel", await p.recv("in"));
  p.close("closed", value);
  see("a close", (await p.select({ end: p.recv("closed") })).value);
}

const codecs = { "without a codec": undefined, "with a codec": encrypted(new Uint8Array(32)) };

describe.each(Object.entries(codecs))("%s", (_, codec) => {
  test.each(seeds)("the values of seed %i", async (seed) => {
    const cluster = createTestCluster();
    onTestFinished(() => cluster.close());
    const client = cluster.newClient(codec && { codec });
    // Odd seeds have a form at the top, where a message has fields of its own.
    const draw = () => (seed % 2 ? randomValue(seed) : [1, 2, 3, 4, 5, 6].map((at) => randomValue(at * 1000 + seed)));
    const seen = new Map<string, unknown[]>();
    const see: See = (place, value) => seen.set(place, [...(seen.get(place) ?? []), value]);
    const main = workflow("main", { version: 1 }, async (p, value: unknown) => {
      see("an input", value);
      await alone(p, value, see);
      await withOthers(p, value, see);
      return value;
    });
    const timed = workflow("timed", { version: 1 }, (p, value: unknown) =>
      p.step("see", () => void see("a schedule", value)),
    );
    const collected = workflow("collected", { version: 1 }, (p, [value]: unknown[]) =>
      p.step("see", () => void see("a batch", value)),
    );
    const events = batch("events", collected, { maxSize: 2, maxWait: "1s" });
    const workflows = [
      main,
      echo,
      failing,
      partner,
      timed,
      collected,
      events,
      ...cell.workflows,
      ...scheduler.workflows,
    ];
    cluster.worker({
      workflows,
      activities: [implement(mirror, (value) => value)],
      cached: 0,
      ...(codec && { codec }),
    });

    const run = await client.start(main, draw());
    await events.add(client, "key", draw());
    await schedules(client).set("often", timed, draw(), { every: "1m" });
    const other = await client.start(partner, null);
    see("the request of a client", await other.ask("echo", draw()));
    await other.tell("go", draw());
    see("the signal of a client", await other.result());
    await cluster.advance("2m");
    await schedules(client).remove("often");
    see("the channel of a client", (await client.recv("out")).value);
    await client.send("in", draw() as never, { wait: "1m" });
    see("a result", await run.result());
    see("a variable", (await run.vars())["shown"]);
    for await (const { value } of client.subscribe(run.id, "out")) see("a stream", value);

    expect(seen.size).toBe(23);
    for (const [place, values] of seen)
      for (const value of values)
        deepStrictEqual(
          value,
          draw(),
          `${place}: ${inspect(value, { depth: 9 })} for ${inspect(draw(), { depth: 9 })}`,
        );
  });
});
