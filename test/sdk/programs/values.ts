/** Programs that return what steps, calls, loops, messages, schemas and objects give them. */
import { z } from "zod";
import type { ObjectContext, RunContext, StepContext } from "../../../sdk/sdk.js";
import { listOf } from "../cluster-fixture.js";
import { codeOf, main, shownPromise, type Programs, type Stage } from "./stage.js";

class Point {
  readonly x = 1;
  length(): number {
    return this.x;
  }
}

const samples = [
  ...[null, 0, 1.5, 2 ** 53 - 1, "", "é世📦", "1970-01-01T00:00:00.005Z", false, [], {}],
  ...[[undefined], { a: undefined }, { b: 1, a: [{ c: null }] }, new Point(), new URL("http://a/b"), Buffer.from("a")],
];
const date = new Date(5);
const dates = { from: "string 1970-01-01T00:00:00.005Z", to: "Date 5", breaks: "dates" } as const;
const cents = z.number().transform((euros) => euros * 100);

/** What code sees of a value, as a text that storing does not change. */
function seen(value: unknown): string {
  if (value instanceof Date) return `Date ${value.getTime()}`;
  if (typeof value !== "object" || value === null) return `${typeof value} ${String(value)}`;
  const members = Object.entries(value).map(([name, member]) => `${name}: ${seen(member)}`);
  return `${value.constructor.name} {${members.join(", ")}}`;
}

const echoOf = ({ sdk }: Stage) => sdk.workflow("echo", { version: 1 }, (_, value: unknown) => Promise.resolve(value));
const keyOf = ({ idempotencyKey }: StepContext) => idempotencyKey;

/** Passes `value` to the next iteration of a loop. */
const carry = (p: RunContext, value: unknown) =>
  p.loop<unknown[], string>(
    [],
    async (all, p) => (await p.sleep("1s"), all.length > 0 ? p.done(seen(all[0])) : [value]),
  );

export const values: Programs = {
  "results of steps": {
    run: ({ run }) => run((p) => Promise.all(samples.map((value) => p.step("get", () => value).then(seen)))),
  },
  "inputs and results of calls": {
    run(stage) {
      const echo = echoOf(stage);
      return stage.run((p) => Promise.all(samples.map((value) => p.call(echo, value).then(seen))), {
        workflows: [echo],
      });
    },
  },
  "inputs and results of a client": {
    async run(stage) {
      const { client, worker } = stage;
      worker({ workflows: [echoOf(stage)] });
      return Promise.all(samples.map(async (value) => client.run(await client.start(echoOf(stage), value)).result()));
    },
  },
  "inputs and results of activities": {
    run({ sdk, run }) {
      const echo = sdk.activity<unknown, unknown>("queue", "echo");
      const activities = [sdk.implement(echo, (value) => value)];
      return run((p) => Promise.all(samples.map((value) => p.call(echo, value).then(seen))), { activities });
    },
  },
  "states of a loop": {
    run: ({ run }) => run((p) => carry(p, samples)),
  },
  "undefined from a step, a call, an activity, a loop and a run": {
    async run(stage) {
      const nothing = stage.sdk.activity<null, undefined>("queue", "nothing");
      const more = { workflows: [echoOf(stage)], activities: [stage.sdk.implement(nothing, () => undefined)] };
      const all: unknown[] = [];
      const code = async (p: RunContext) => {
        const got = [
          await p.step("a", () => undefined),
          await p.call(echoOf(stage), undefined),
          await p.call(nothing, null),
        ];
        all.splice(0, Infinity, ...got, await p.loop(undefined, (state, p) => Promise.resolve(p.done(state))));
      };
      return stage.run(code, more).then((result) => [...all, result]);
    },
  },
  "minus zero from a step": {
    run: ({ run }) => run(async (p) => Object.is(await p.step("a", () => -0), -0)),
  },
  "values of a channel, and its close": {
    async run({ client, start, end }) {
      await start(async (p) => [...(await listOf(p.range("in"))).map(seen), await p.select({ last: p.recv("in") })]);
      for (const value of [undefined, ...samples, date]) await client.send("in", value, { wait: "1m" });
      await client.closeChannel("in", "over");
      return end();
    },
  },
  "values of signals, in their order": {
    async run({ client, start, end }) {
      await start(async (p) => {
        const all: string[] = [];
        while (all.length <= samples.length) all.push(seen(await p.inbox("in")));
        return all;
      });
      for (const value of [undefined, ...samples]) await client.run(main).tell("in", value);
      return end();
    },
  },
  "a value sent to the channel of an inbox": {
    async run({ client, start, end }) {
      await start((p) => p.inbox("in").then(seen));
      const chans = (await client.getState(main)).Selects.flatMap(({ Cases }) => Cases.map(({ Chan }) => String(Chan)));
      await client.send(chans.find((chan) => chan.endsWith("in")) ?? "", "hello");
      return end();
    },
  },
  "queryable state": {
    async run({ client, start }) {
      await start((p) => (Object.assign(p.vars, { list: [1, undefined], gone: undefined, date }), p.recv("never")));
      return client.run(main).vars();
    },
  },
  "a date from a step": {
    run: ({ run }) => run((p) => p.step("get", () => date).then(seen)),
  },
  "a date in a loop": { run: ({ run }) => run((p) => carry(p, date)),},
  "a date from a run": { run: ({ run }) => run(() => Promise.resolve(date)).then(seen),},
  "a date from a call": {
    run: (stage) => stage.run((p) => p.call(echoOf(stage), date).then(seen), { workflows: [echoOf(stage)] }),
  },
  "a date in a signal": {
    async run({ client, start, end }) {
      await start((p) => p.inbox("in").then(seen));
      await client.run(main).tell("in", date);
      return end();
    },
  },
  "a date in a promise": {
    async run({ client, start, end }) {
      await start((p) => shownPromise(p).then(seen));
      await client.resolve((await client.run<{ id: string }>(main).vars()).id, date);
      return end();
    },
  },
  "a date in an input": {
    run({ sdk, run }) {
      const look = sdk.workflow("look", { version: 1 }, (_, value: Date) => Promise.resolve(seen(value)));
      return run((p) => p.call(look, date), { workflows: [look] });
    },
  },

  "random numbers and IDs": {
    run: ({ run }) =>
      run(async (p) => [
        p.random(),
        p.uuid(),
        await p.sleep("1s"),
        p.uuid(),
        await p.go((p) => Promise.resolve(p.uuid())),
      ]),
  },
  "the time, and the name of the run": {
    run: ({ run }) =>
      run(async (p) => [p.now(), await p.select({ late: p.after("5m") }), p.now(), p.info.id, p.info.key]),
  },
  "idempotency keys of steps, branches, scopes and loops": {
    run: ({ run }) =>
      run(async (p) => [
        await p.step("a", keyOf),
        await Promise.all([p.step("a", keyOf), p.go((p) => p.step("b", keyOf))]),
        await p.loop<string[], string[]>([], async (keys, p) =>
          keys.length === 2 ? p.done(keys) : [...keys, await p.step("c", keyOf), ...(await p.sleep("1s"), [])],
        ),
        await p.step("d", keyOf),
      ]),
  },
  "idempotency keys in a scope": {
    run: ({ run }) => run(async (p) => [await p.scope((p) => p.step("a", keyOf)), await p.step("b", keyOf)]),
  },
  "IDs, keys and random numbers of children and activities": {
    run({ sdk, run }) {
      const child = sdk.workflow("child", { version: 1 }, async (p) => [p.info.id, p.uuid(), await p.step("a", keyOf)]);
      const task = sdk.activity<null, string>("queue", "task");
      const more = { workflows: [child], activities: [sdk.implement(task, (_, a) => a.idempotencyKey)] };
      return run(
        async (p) => [
          await p.call(child, null),
          await p.call(child, null, { id: "own" }),
          p.spawn(child, null).id,
          await p.call(task, null),
          p.promise().id,
        ],
        more,
      );
    },
  },
  "attempts of a step, with their key and the last heartbeat": {
    async run({ run }) {
      const attempts: unknown[] = [];
      const busy = (step: StepContext) => {
        const { attempt, idempotencyKey, lastDetails } = step;
        attempts.push([attempt, idempotencyKey, lastDetails]);
        step.heartbeat({ attempt });
        throw new Error("busy");
      };
      await run((p) => p.step("busy", busy));
      return attempts;
    },
  },
  "the order in which branches, steps and calls end": {
    run(stage) {
      const echo = echoOf(stage);
      const code = async (p: RunContext) => {
        const order: unknown[] = [];
        const late = (name: string, time: "1s" | "2s") => p.go((p) => p.sleep(time).then(() => name));
        const all = [
          late("2s", "2s"),
          late("1s", "1s"),
          p.call(echo, "call"),
          p.step("a", () => "a"),
          p.step("b", () => "b"),
        ];
        return [await Promise.all(all.map((one) => one.then((name) => (order.push(name), name)))), order];
      };
      return stage.run(code, { workflows: [echo] });
    },
  },
  "results of selects": {
    run: ({ sdk, run }) =>
      run(async (p) => {
        const chan = p.chan<string>(1);
        return [
          await p.select({ got: p.recv(chan), none: sdk.otherwise() }),
          await p.select({ sent: p.send(chan, "a") }),
          await p.select({ got: p.recv(chan), late: p.after(0) }, { choice: "order" }),
        ];
      }),
  },
  "values of a stream": {
    async run({ client, run }) {
      await run((p) =>
        p.step("talk", async ({ publish }) => void (await Promise.all(samples.map((one) => publish("out", one))))),
      );
      return (await listOf(client.subscribe(main, "out"))).map(({ offset, value }) => [offset, value]);
    },
  },
  "the members of a value of a stream": {
    async run({ client, run }) {
      await run((p) => p.step("talk", ({ publish }) => publish("out", 1)));
      return (await listOf(client.subscribe(main, "out"))).flatMap((one) => Object.keys(one));
    },
  },

  "a schema of a channel that transforms": {
    async run({ sdk, client, start, end }) {
      const prices = sdk.channel("prices", cents);
      await start((p) => p.recv(prices));
      await client.send(prices, 3);
      return end();
    },
  },
  "a schema of an input that tidies or refuses": {
    run({ sdk, run }) {
      const order = sdk.activity<{ n: number }, unknown>("shop", "order", { accepts: z.object({ n: z.number() }) });
      const activities = [sdk.implement(order, (input) => input)];
      const inputs = [{ n: 1 }, { n: 1, more: 2 }, { n: "1" as never }];
      return run((p) => Promise.all(inputs.map((input) => p.call(order, input).catch(codeOf))), { activities });
    },
  },
  "a schema of a result that tidies or refuses": {
    run({ sdk, run }) {
      const order = sdk.activity<{ n: number }, { n: number }>("shop", "order", {
        result: z.object({ n: z.number() }),
      });
      const activities = [sdk.implement(order, (input: { n: number }) => input)];
      const inputs = [{ n: 1 }, { n: 1, more: 2 }, { n: "1" as never }];
      return run((p) => Promise.all(inputs.map((input) => p.call(order, input).catch(codeOf))), { activities });
    },
  },
  "a schema of a result that transforms": {
    run({ sdk, run }) {
      const price = sdk.activity("shop", "price", { result: cents });
      return run((p) => p.call(price, null), { activities: [sdk.implement(price, () => 3)] });
    },
  },

  "an object keeps its state, but not that of a handler that throws": {
    run({ sdk, run }) {
      const add = (o: ObjectContext<number[]>, n: number) => {
        o.state.push(n);
        if (n < 0) throw new sdk.Failure("negative", { code: "negative" });
        return o.state;
      };
      const list = sdk.object("list", { version: 1 }, { initial: (): number[] => [], handlers: { add } });
      const code = async (p: RunContext) => {
        const all: unknown[] = [];
        for (const n of [1, -1, 2]) all.push(await p.call(list.of("a").add, n).then(null, codeOf));
        return [...all, await p.call(list.of("b").add, 3)];
      };
      return run(code, { workflows: list.workflows });
    },
  },
  "messages with one id to two keys of an object": {
    async run({ sdk, client, worker }) {
      const counter = sdk.object(
        "counter",
        { version: 1 },
        { initial: () => 0, handlers: { add: (o, n: number) => (o.state += n) } },
      );
      worker({ workflows: counter.workflows });
      const add = async (key: string, n: number) =>
        client.run(await client.start(counter.of(key).add, n, { id: "same" })).result();
      return [await add("a", 1), await add("a", 2), await add("b", 4)];
    },
  },
  "a state machine": {
    run({ sdk, run }) {
      const { machine, goto, act, wait, after, end } = sdk;
      const steps = machine<number, number, number>(
        "steps",
        { version: 1 },
        {
          start: (n) => goto("first", n),
          states: {
            first: act({ step: (n) => n + 1, done: (_, n) => goto("second", n) }),
            second: wait({ select: () => ({ late: after("1s") }), on: { late: (n) => end(n * 2) } }),
          },
        },
      );
      return run((p) => p.call(steps, 1), { workflows: [steps] });
    },
  },
};
