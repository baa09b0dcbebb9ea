/**
 * Messages to objects while workers die: their IDs, their order, those that cannot be stored, and calls that deadlock.
 */
import { expect, test } from "vitest";
import { object, workflow, type ObjectContext } from "../../../../sdk/sdk.ts";
import { explore, type TestCluster } from "../../../../src/testing/testing.ts";

const handlers = {
  add: (o: ObjectContext<string[]>, text: string) => o.state.push(text),
  prepend: (o: ObjectContext<string[]>, text: string) => o.state.unshift(text),
  read: (o: ObjectContext<string[]>) => o.state,
};
const list = object("list", { version: 1 }, { initial: () => [] as string[], handlers });

test("an idempotency key counts for one object and handler", async () => {
  const long = "x".repeat(150);
  const caller = workflow("caller", { version: 1 }, async (p) => {
    const lengths = [];
    for (const key of ["a", "b", "a/add", "a%2Fadd", long]) {
      lengths.push(await p.call(list.of(key).add, "called", { id: "1" }));
      lengths.push(await p.call(list.of(key).add, "called", { id: "1" }));
      p.spawn(list.of(key).prepend, "spawned", { id: "1" });
      lengths.push(await p.call(list.of(key).add, "long", { id: long }));
    }
    return lengths;
  });
  await explore([caller, ...list.workflows], {
    plan: "0",
    scenario: async ({ client }) => {
      expect(await (await client.start(caller)).result()).toEqual(Array(5).fill([1, 1, 3]).flat());
      const [one, other] = [list.of("a/add"), list.of("a")];
      expect(await (await client.start(one.add, "started", { id: "r" })).result()).toBe(4);
      expect(await (await client.start(other.add, "started", { id: "add/r" })).result()).toBe(4);
      await expect(client.start(other.prepend, "started", { id: "1" })).rejects.toMatchObject({ code: "exists" });
      expect(await (await client.start(other.read, null)).result()).toEqual(["spawned", "called", "long", "started"]);
    },
  });
});

test("messages are handled in the order in which they were sent", async () => {
  const sender = workflow("sender", { version: 1 }, async (p) => {
    p.spawn(list.of("a").add, "1");
    p.spawn(list.of("a").add, "2");
    return p.call(list.of("a").read, null);
  });
  await explore([sender, ...list.workflows], {
    runs: 10,
    scenario: async ({ client }) => {
      await client.start(list.of("b").add, "1");
      await client.start(list.of("b").add, "2");
      const read = await client.start(list.of("b").read, null);
      const sent = await client.start(sender);
      expect([await read.result(), await sent.result()]).toEqual([
        ["1", "2"],
        ["1", "2"],
      ]);
    },
  });
});

test("a process can send more messages at once than the service creates states", async () => {
  const sender = workflow("sender", { version: 1 }, (p) => {
    for (let n = 0; n < 600; n++) p.spawn(list.of(`${n}`).add, "sent");
    return Promise.resolve("done");
  });
  const scenario = async ({ client }: TestCluster) => (await client.start(sender)).result();
  await explore(sender, { plan: "0", scenario });
});

test("a message fails if what it changes cannot be stored, and the object goes on", async () => {
  const large = "x".repeat(1_500_000);
  const room = object(
    "room",
    { version: 1 },
    {
      initial: () => [] as string[],
      handlers: {
        say: (o, text: string) => o.state.push(text),
        note: async (o, text: string) => {
          await o.sleep("1s");
          o.vars["note"] = text + text + text;
          o.spawn(list.of("a").add, "noted");
          await o.sleep("1s");
          return 0;
        },
        count: () => Array(60_000).fill(1) as number[],
        clear: (o) => (o.state = []),
      },
    },
  );
  await explore([...room.workflows, ...list.workflows], {
    plan: "0",
    scenario: async ({ client }) => {
      const { say, note, count, clear } = room.of("lobby");
      expect(await (await client.start(say, large)).result()).toBe(1);
      expect(await (await client.start(say, large)).result()).toBe(2);
      for (const handler of [say, note]) {
        const refused = (await client.start(handler, large)).result();
        await expect(refused).rejects.toMatchObject({ name: "Failure", code: "too_large" });
      }
      await expect((await client.start(count, null)).result()).rejects.toMatchObject({ code: "not_durable" });
      expect(await (await client.start(say, "short")).result()).toBe(3);
      expect(await (await client.start(clear, null)).result()).toEqual([]);
      expect(await (await client.start(list.of("a").read, null)).result()).toEqual([]);
    },
  });
});

test("a call fails that would wait for its caller", async () => {
  type Go = (o: ObjectContext<number>, ids: string[]) => Promise<number>;
  const go: Go = async (o, [next, ...others]) => {
    o.state += 1;
    if (next === undefined) return o.state;
    return next === "between" ? o.call(between, others) : o.go((p) => p.call(chain.of(next).go, others));
  };
  const chain = object("chain", { version: 1 }, { initial: () => 0, handlers: { go } });
  const between = workflow("between", { version: 1 }, (p, [next, ...others]: string[]) =>
    p.call(chain.of(next as string).go, others),
  );
  await explore([between, ...chain.workflows], {
    runs: 5,
    scenario: async ({ client }) => {
      const send = async (to: string, ...ids: string[]) => (await client.start(chain.of(to).go, ids)).result();
      const deadlock = { code: "deadlock", message: "a circle of calls: chain/b → chain/c → chain/b" };
      await expect(send("a", "b", "between", "c", "b")).rejects.toMatchObject(deadlock);
      await expect(send("c", "c")).rejects.toMatchObject({ message: "a circle of calls: chain/c → chain/c" });
      expect(await send("b")).toBe(1);
    },
  });
});

test("a spawned message may go to its caller, and so may its response", async () => {
  type Hear = (o: ObjectContext<string[]>, what: string) => Promise<string[]>;
  const hear: Hear = async (o, what) => {
    o.state.push(what);
    if (what === "call yourself") o.spawn(ear.of("a").hear, "yourself");
    if (what === "call b") o.spawn(ear.of("b").hear, "reply to a");
    if (what === "reply to a") await o.call(ear.of("a").hear, "reply of b");
    return Promise.resolve(o.state);
  };
  const ear = object("ear", { version: 1 }, { initial: (): string[] => [], handlers: { hear } });
  await explore([...ear.workflows], {
    runs: 5,
    scenario: async ({ client }) => {
      const say = async (what: string) => (await client.start(ear.of("a").hear, what)).result();
      await say("call yourself");
      await say("call b");
      await (await client.start(ear.of("b").hear, "last")).result();
      const [first, ...heard] = await say("last");
      expect([first, ...heard.sort()]).toEqual(["call yourself", "call b", "last", "reply of b", "yourself"]);
    },
  });
});
