/** What a value of a stream costs, where the next worker goes on, and which values are void. */
import { expect, test } from "vitest";
import { encrypted, supersedes, type Published } from "../../../sdk/client.ts";
import { activity, Failure, implement, workflow, type StepContext } from "../../../sdk/sdk.ts";
import { startWorker, work } from "../../runs/fixture.ts";
import { cluster, failureOf, listOf, quietWorker, start, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

const numbers = (length: number) => Array.from({ length }, (_, n) => n);

function valid<T>(values: readonly Published<T>[]): T[] {
  return values
    .filter((one, at) => !values.slice(at).some((later) => supersedes(later, one)))
    .map(({ value }) => value);
}

/** @returns the bodies of the writes with values from now on */
function writes(): string[] {
  const bodies: string[] = [];
  cluster.onRequest = ({ body }) => void (body?.includes("~out") && bodies.push(body));
  return bodies;
}

/** Its first attempt publishes 0 to `count` - 1 and then hangs. The next ones publish -1 and -2. */
function hanging(count: number) {
  const talker = {
    hangs: false,
    talk: async ({ publish }: Pick<StepContext, "publish">) => {
      const isFirst = !talker.hangs;
      for (const n of isFirst ? numbers(count) : [-1, -2]) await publish("n", n, { buffered: n > 2 && n < 95 });
      talker.hangs = true;
      if (isFirst) await new Promise(() => undefined);
    },
  };
  const definition = () => workflow("talk", { version: 1 }, (p) => p.step("talk", talker.talk));
  return Object.assign(talker, { definition });
}

test("only the first two values of an attempt are stored with Data", async () => {
  const bodies = writes();
  const { result } = await start((p) =>
    p.step("talk", async ({ publish }) => {
      for (const word of "abcd") await publish("words", word);
    }),
  );
  await result();
  const members = bodies.map((body) => Object.keys(JSON.parse(body) as object).sort());
  expect(members).toEqual([
    ...numbers(2).map(() => expect.arrayContaining(["Data"]) as unknown),
    ...numbers(2).map(() => ["Close", "CommitID", "Hold", "Lock", "Own"]),
  ]);
});

test("values that nobody awaits are collected, and an awaited one does not wait for the timer", async () => {
  const bodies = writes();
  const talk = workflow("talk", { version: 1 }, (p) =>
    p.step("talk", async ({ publish }) => {
      for (const n of numbers(30)) await work(7, void publish("n", n));
      const before = cluster.time.now();
      for (const n of [30, 31]) await work(1).then(() => publish("n", n));
      return cluster.time.now() - before;
    }),
  );
  startWorker({ workflows: [talk] });
  expect(await cluster.complete((await cluster.client.start(talk)).result())).toBe(2);
  expect(bodies.length).toBeLessThanOrEqual(7);
});

test("a buffered source waits instead of failing, and other steps go on meanwhile", async () => {
  const bodies = writes();
  let count = 0;
  const { id, result } = await start(async (p) => {
    const talk = p.go((p) =>
      p.step("talk", async ({ publish }) => {
        for (; count < 12_000; count++) await publish("n", count, { buffered: true });
      }),
    );
    await p.step("first", () => 0);
    const seen = await p.step("second", () => count);
    await talk;
    return seen;
  });
  expect(await result()).toBeLessThan(5000);
  expect([bodies.length <= 30, (await cluster.client.run(id).get()).Streams]).toEqual([true, { n: 12_000 }]);
});

test.for([
  ["a crash", []],
  ["a crash with a codec", [encrypted(new Uint8Array(16))]],
  ["a resume, which forgets the crash", []],
] as const)("after %s the stream goes on at its end, with a higher attempt", async ([how, codec]) => {
  const [talker, client] = [hanging(103), cluster.newClient({ codec })];
  const first = quietWorker({ workflows: [talker.definition()], codec });
  const { id } = await client.start(talker.definition());
  await until(() => talker.hangs);
  first.kill();
  expect((await client.run(id).get()).Streams).toEqual({ n: 103 });
  await cluster.advance("1m");
  if (how.startsWith("a resume")) await client.pauseState(id).then(() => client.resumeState(id));
  quietWorker({ workflows: [talker.definition()], codec });
  const values = await cluster.complete(listOf(client.subscribe(id, "n")));
  expect([values.map(({ offset }) => offset), valid(values)]).toEqual([numbers(105), [-1, -2]]);
  expect((await client.run(id).get()).Streams).toEqual({ n: 105 });
});

test("so it does for a task", async () => {
  const [talker, say] = [hanging(3), activity<null, void>("queue", "say")];
  const activities = [implement(say, (_, context) => talker.talk(context))];
  const first = quietWorker({ activities });
  const { result } = await start((p) => p.call(say, null));
  await until(() => talker.hangs);
  first.kill();
  quietWorker({ activities });
  await cluster.complete(result());
  const id = (await cluster.client.listRuns({ type: "queue" })).Runs[0]?.ID ?? "";
  const values = await listOf(cluster.client.subscribe(id, "n", { from: 2 }));
  expect(values.map(({ value, attempt }) => `${JSON.stringify(value)}@${attempt}`)).toEqual(["2@1", "-1@2", "-2@2"]);
  const resumed = listOf(cluster.client.subscribe(id, "n", { from: 2, run: "1" }));
  await expect(resumed).rejects.toMatchObject({ code: "not_found" });
});

test.each([".", ".."])("the stream %s can be read, although no URL can name it", async (name) => {
  const talk = workflow("talk", { version: 1 }, (p) => p.step("say", (step) => step.publish(name, "hello")));
  quietWorker({ workflows: [talk] });
  const { id } = await cluster.client.start(talk);
  const values = await cluster.complete(listOf(cluster.client.subscribe(id, name)));
  expect(values.map(({ value }) => value)).toEqual(["hello"]);
});

test("a worker that takes its lost lease again goes on with the same attempt", async () => {
  const { id } = await start((p) =>
    p.step("talk", async ({ publish }) => {
      for (const n of numbers(4)) {
        await publish("n", n);
        const laterMs = cluster.time.now() + 60_000;
        // As if the step blocked its program: all timers are overdue at once.
        if (n === 2) while (cluster.time.step(laterMs));
      }
    }),
  );
  const values = await cluster.complete(listOf(cluster.client.subscribe(id, "n")));
  expect(values.map(({ value, attempt }) => [value, attempt])).toEqual(numbers(4).map((n) => [n, 1]));
});

test("a terminated run tells the true length of its stream", async () => {
  const talker = hanging(3);
  quietWorker({ workflows: [talker.definition()] });
  const { id } = await cluster.client.start(talker.definition());
  await until(() => talker.hangs);
  await cluster.client.run(id).terminate();
  expect((await cluster.client.run(id).get()).Streams).toEqual({ n: 3 });
  expect(await listOf(cluster.client.subscribe(id, "n"))).toHaveLength(3);
});

test("a retry voids the values of its step alone, also if the next attempt publishes nothing", async () => {
  const say = (first: string, second?: string) => async (step: StepContext) => {
    const word = step.attempt === 1 ? first : second;
    if (word !== undefined) await step.publish("words", word);
    if (word?.startsWith("void")) throw new Error("cut off");
  };
  const { id } = await start(
    async (p) => {
      await Promise.all([p.step("say", say("a")), p.step("say", say("void b", "b"))]);
      await p.step("say", say("void silence"));
      await p.step("say", say("c"));
    },
    { warn: () => undefined },
  );
  expect(valid(await cluster.complete(listOf(cluster.client.subscribe(id, "words"))))).toEqual(["a", "b", "c"]);
});

test("a retry of the run voids the steps and loops that it goes back before", async () => {
  let isMended = false;
  const { id, result } = await start(
    async (p) => {
      await p.step("greet", ({ publish }) => publish("words", "hello"));
      if (await p.step("choose", () => isMended)) return p.step("short", ({ publish }) => publish("words", "bye"));
      await p.step("long", ({ publish }) => publish("words", "well"));
      await p.loop(0, async (n, p) => {
        await p.step("count", ({ publish }) => publish("words", n));
        return n === 1 ? p.done(null) : n + 1;
      });
      throw new Failure("too long");
    },
    { warn: () => undefined },
  );
  await failureOf(result());
  isMended = true;
  await cluster.client.run(id).retry({ from: "choose" });
  expect(valid(await listOf(cluster.client.subscribe(id, "words")))).toEqual(["hello", "bye"]);
});
