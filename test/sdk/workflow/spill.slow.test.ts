/** A large input or carry is stored once, and a carry that changes is stored as its changes. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Json } from "../../../protocol/http/responses.ts";
import { changed, changesOf } from "../../../runs/format/values/spill.ts";
import { encrypted } from "../../../sdk/client.ts";
import { Failure, replay, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { explore } from "../../../src/testing/testing.ts";
import { startWorker } from "../../runs/fixture.ts";
import { cluster, dataOf, failureOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

const large = (storedSignal: string, length = 20_000) => storedSignal.repeat(length);

/** @returns the lengths of the commits from now on */
function commits(): number[] {
  const lengths: number[] = [];
  cluster.onRequest = ({ method, body = "" }) => void (method === "PATCH" && lengths.push(body.length));
  return lengths;
}

test("changes make the new value of the old one, with the order of its members", async () => {
  const name = fc.constantFrom("a", "b", "1", "__proto__", "constructor");
  const { value } = fc.letrec<{ value: Json }>((tie) => ({
    value: fc.oneof(
      { depthSize: "small" },
      fc.constantFrom(null, 0, 1, "", "a", "ab", "\ud83d", "😀"),
      fc.array(tie("value"), { maxLength: 4 }),
      fc.array(fc.tuple(name, tie("value")), { maxLength: 3 }).map(Object.fromEntries<Json>),
    ),
  }));
  const holds = (before: Json, after: Json) =>
    JSON.stringify(changesOf(before, after).reduce(changed, before)) === JSON.stringify(after);
  await fc.assert(fc.property(value, value, holds), { seed: 1, numRuns: 3000 });
});

type Chat = { turn: number; talk: string[]; last: string };

test.for<[string, (chat: Chat, said: string) => Chat]>([
  ["a list that grows", ({ turn, talk }, said) => ({ turn: turn + 1, talk: [...talk, said], last: said })],
  ["a window that moves", ({ turn, talk }, said) => ({ turn: turn + 1, talk: [...talk.slice(1), said], last: "" })],
  ["a text that grows", ({ turn, talk, last }, said) => ({ turn: turn + 1, talk, last: last + said })],
])("a step costs its own result beside a large input and %s", async ([, next]) => {
  const first = { turn: 0, talk: Array.from({ length: 500 }, (_, n) => `message ${n} `.repeat(5)), last: "" };
  const chat = workflow("chat", { version: 1 }, (p, input: string) =>
    p.loop<Chat, string>(first, async (chat, p) => {
      if (chat.turn === 20) return p.done(`${input.length} ${JSON.stringify(chat).length}`);
      await p.sleep("1s");
      return next(chat, await p.step("say", () => `answer ${chat.turn}`));
    }),
  );
  const lengths = commits();
  quietWorker({ workflows: [chat] });
  const started = await cluster.client.start(chat, large("x", 100_000));
  const last = Array.from({ length: 20 }, (_, n) => `answer ${n}`).reduce(next, first);
  expect(await cluster.complete(started.result())).toBe(`100000 ${JSON.stringify(last).length}`);
  expect(Math.max(...lengths.slice(1))).toBeLessThan(4000);
});

test("a carry that is replaced each time does not make the journal grow", async () => {
  const run = workflow("run", { version: 1 }, (p) =>
    p.loop(
      [0, ""] as [number, string],
      async ([n], p) => (await p.sleep("1s"), [n + 1, large(`${n % 10}`)] as [number, string]),
    ),
  );
  quietWorker({ workflows: [run] });
  const { id } = await cluster.client.start(run);
  await cluster.advance("30s");
  expect((await cluster.client.getState(id)).JournalLength).toBeLessThan(6);
});

test("loops in branches and in loops keep their carries, with a crash at any write", async () => {
  const grow = (p: RunContext, storedSignal: string, inner?: (p: RunContext) => Promise<number>): Promise<number> =>
    p.loop<string[], number>([large(storedSignal, 5000)], async (all, p) => {
      if (all.length === 3) return p.done(all.join("").length);
      await p.sleep(inner ? 700 : 1000);
      return [
        ...all,
        await p.step("more", () => storedSignal),
        ...(inner && all.length === 1 ? [large("y", await inner(p))] : []),
      ];
    });
  const run = workflow("run", { version: 1 }, async (p, input: { at: Date; text: string }) => {
    const lengths = await Promise.all([p.go((p) => grow(p, "a")), p.go((p) => grow(p, "b", (p) => grow(p, "c")))]);
    return [...lengths, input.at.getTime(), input.text.length];
  });
  await explore(run, {
    runs: 3,
    scenario: async ({ client }) =>
      expect(await (await client.start(run, { at: new Date(7), text: large("x", 5000) })).result()).toEqual([
        5002, 10_003, 7, 5000,
      ]),
  });
});

/** Fails in its second iteration until it is mended. */
function flaky(world: { isMended: boolean; steps: string[] }) {
  return workflow("flaky", { version: 1 }, (p, input: string) =>
    p.loop<string[], number>([large("c")], async (all, p) => {
      if (all.length === 3) return p.done(input.length + all.join("").length);
      await p.sleep("1s");
      const step = () => {
        if (all.length === 2 && !world.isMended) throw new Failure("broken");
        world.steps.push(`${all.length}`);
        return "s";
      };
      return [...all, await p.step("step", step)];
    }),
  );
}

test("such a run can be retried", async () => {
  const world = { isMended: false, steps: [] };
  const { client } = cluster;
  const first = quietWorker({ workflows: [flaky(world)] });
  const { id } = await client.start(flaky(world), large("i"));
  expect(await failureOf(cluster.complete(cluster.client.run(id).result()))).toMatchObject({ message: "broken" });
  first.kill();
  world.isMended = true;
  await client.run(id).retry();
  startWorker({ workflows: [flaky(world)] });
  await cluster.advance("1m");
  expect([await client.run(id).result(), world.steps]).toEqual([40_002, ["1", "2"]]);
});

test.for([[], [encrypted(new Uint8Array(16))]])(
  "the run, its timeline, a fork and a replay have the input: %#",
  async (codec) => {
    const definition = flaky({ isMended: true, steps: [] });
    const [client, input] = [cluster.newClient({ codec }), large("i")];
    quietWorker({ workflows: [definition], codec });
    const { id } = await client.start(definition, input);
    const inputs = async () => [
      (await client.run(id).get()).Input,
      (await client.getTimeline(id, { values: "full" })).Records[0]?.Output,
    ];
    await cluster.advance("1s");
    if (codec.length === 0) expect(await dataOf(id)).toMatchObject({ slct: 11, input: null });
    expect(await inputs()).toEqual([input, input]);
    await cluster.advance("1m");
    expect(await inputs()).toEqual([input, input]);
    expect((await replay(definition, await client.getState(id), { codec })).outcome).toEqual({ value: 40_002 });
    expect(await cluster.complete((await client.fork(id)).result())).toBe(40_002);
  },
);
