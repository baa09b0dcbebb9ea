/**
 * Workflows that use each feature of the SDK, with what a client does to them and what must come of it.
 *
 * The fixtures in test/migrations/runs have journals of this code. So add stories, and keep the operations of these.
 */
import { expect } from "vitest";
import type { Failure, ObjectContext, StepContext } from "../../../sdk/sdk.ts";
import { failureOf, listOf } from "../cluster-fixture.ts";
import type { Scene, Story, World } from "./relay.ts";

export const id = "main/1";

export const gives =
  (value: unknown) =>
  async ({ client }: Pick<Scene, "client">) =>
    expect(await client.run(id).result()).toEqual(value);
export const done = (...names: string[]) => names.map((name) => `${name} done`);
const codeOf = (error: unknown) => (error as Failure).code;
/** The distinct names, in the order of their first beginning. */
export const firsts = ({ begun }: World) => [...new Set(begun)];

async function untilShown({ client, pass }: Scene, name: string): Promise<string> {
  for (; ; await pass(1000)) {
    const shown = (await client.getState(id)).Vars?.[name];
    if (typeof shown === "string") return shown;
  }
}

export async function mendAndRetry({ client, world }: Scene): Promise<void> {
  await failureOf(client.run(id).result());
  world.isMended = true;
  await client.run(id).retry();
}

export const stories: Readonly<Record<string, Story>> = {
  "steps with retries": {
    code: ({ step, work }) => ({
      async main(p) {
        const busy = ({ attempt }: StepContext) => (attempt < 3 ? Promise.reject(new Error("busy")) : work("b"));
        const results = [await step(p, "a"), await p.step("b", busy)];
        return [...results, new Date(await p.step("date", () => new Date(5))).getTime()];
      },
    }),
    check: gives([...done("a", "b"), 5]),
  },

  "a step with one attempt": {
    code: ({ step }) => ({
      async main(p) {
        await step(p, "a");
        const charged = await step(p, "charge", { retry: { attempts: 1 } }).catch(() => "unknown");
        return [charged, await step(p, "b")];
      },
    }),
    async check({ client, world }) {
      expect(await client.run(id).result()).toEqual([expect.stringMatching(/^(charge done|unknown)$/), "b done"]);
      expect(world.begun.filter((name) => name === "charge").length).toBeLessThan(2);
    },
  },

  threads: {
    code: ({ step }) => ({
      async main(p) {
        const chan = p.chan<string>(1);
        const sender = p.go(async (p) => (await p.send(chan, await step(p, "a")), step(p, "b")));
        const receiver = p.go(async (p) => [await p.recv(chan), await step(p, "c")]);
        return [await sender, ...(await receiver)];
      },
    }),
    check: gives(done("b", "a", "c")),
  },

  "a loop": {
    code: ({ step }) => ({
      main: (p) =>
        p.loop<string[], string[]>([], async (all, p) => {
          if (all.length === 2) return p.done(all);
          await p.sleep("1s");
          return [...all, await step(p, `round ${all.length}`)];
        }),
    }),
    check: gives(done("round 0", "round 1")),
  },

  scopes: {
    code: ({ step }) => ({
      main: async (p) => [
        await p.scope((p) => step(p, "a")),
        await p.scope((p) => p.recv("nobody"), { timeout: "10s" }).then(null, codeOf),
      ],
    }),
    check: gives(["a done", "timeout"]),
  },

  selects: {
    code: ({ step }) => ({
      async main(p) {
        const first = await p.select({ order: p.recv("orders"), late: p.after("1h") });
        const second = await p.select({ order: p.recv("orders"), late: p.after("20s") });
        const third = await p.select({ work: p.go((p) => step(p, "a")), late: p.after("1h") });
        return [first, second.tag, third.tag];
      },
    }),
    acts: [({ client, pass }) => pass(10_000).then(() => client.send("orders", "tea", { wait: "1h" }))],
    check: (scene) => gives([expect.objectContaining({ tag: "order", value: "tea" }), "late", "work"])(scene),
  },

  "signals and promises": {
    code: () => ({
      async main(p) {
        const approval = p.promise();
        p.vars["approval"] = approval.id;
        return [await p.inbox("notes"), await approval, await p.inbox("notes")];
      },
    }),
    acts: [
      ({ client }) => client.run(id).tell("notes", "first"),
      async (scene) => scene.client.resolve(await untilShown(scene, "approval"), "yes"),
      ({ client, pass }) => pass(10_000).then(() => client.run(id).tell("notes", "second")),
    ],
    check: gives(["first", "yes", "second"]),
  },

  calls: {
    code({ sdk, step }) {
      const child = sdk.workflow("child", { version: 1 }, (p, name: string) =>
        name === "bad" ? Promise.reject(new sdk.Failure("no", { code: "refused" })) : step(p, name),
      );
      return {
        workflows: [child],
        async main(p) {
          const { result } = p.spawn(child, "a", { id: "a" });
          return [await p.call(child, "bad").then(null, codeOf), await result];
        },
      };
    },
    check: gives(["refused", "a done"]),
  },

  activities: {
    code({ sdk, work }) {
      const send = sdk.activity<string, string>("mail", "send");
      const busy = new Error("busy");
      return {
        activities: [sdk.implement(send, (name, { attempt }) => (attempt < 2 ? Promise.reject(busy) : work(name)))],
        main: (p) => p.call(send, "a"),
      };
    },
    check: gives("a done"),
  },

  objects: {
    code({ sdk, step }) {
      const add = async (o: ObjectContext<string[]>, name: string) => o.state.push(await step(o, name));
      const list = sdk.object("list", { version: 1 }, { initial: (): string[] => [], handlers: { add } });
      return {
        workflows: list.workflows,
        main: async (p) => [await p.call(list.of("k").add, "a"), await p.call(list.of("k").add, "b")],
      };
    },
    check: gives([1, 2]),
  },

  "a large carry": {
    code: ({ step }) => ({
      main: (p) =>
        p.loop<string[], number>(["x".repeat(5000)], async (all, p) =>
          all.length === 3 ? p.done(all.join("").length) : [...all, await step(p, `a${all.length}`)],
        ),
    }),
    check: gives(5014),
  },

  limits: {
    code({ sdk, step }) {
      const job = sdk.workflow("job", { version: 1, concurrency: 1 }, async (p, name: string) => {
        await step(p, name);
        return step(p, name.toUpperCase());
      });
      return { workflows: [job], main: (p) => Promise.all(["a", "b"].map((id) => p.call(job, id, { id }))) };
    },
    async check({ client, world }) {
      await gives(done("A", "B"))({ client });
      expect(firsts(world).join("")).toMatch(/^(aAbB|bBaA)$/);
    },
  },

  streams: {
    code: ({ work }) => ({
      main: (p) =>
        p.step("talk", async ({ publish }) => {
          // An attempt that is cut off after each word would never end.
          await Promise.all(["x", "y"].map((word) => publish("words", word)));
          return work("talk");
        }),
    }),
    async check({ client }) {
      const read = await listOf(client.subscribe(id, "words"));
      expect(read.map(({ offset }) => offset)).toEqual([...read.keys()]);
      expect(read.slice(-2).map(({ value }) => value)).toEqual(["x", "y"]);
      await gives("talk done")({ client });
    },
  },

  cancellation: {
    code({ sdk, step }) {
      const child = sdk.workflow("child", { version: 1 }, (p) => p.sleep("1 day"));
      return {
        workflows: [child],
        async main(p) {
          p.defer(() => step(p, "clean up"));
          p.vars["shown"] = await step(p, "a");
          await p.scope((p) => p.call(child, null, { id: "1" }));
        },
      };
    },
    acts: [(scene) => untilShown(scene, "shown").then(() => scene.client.run(id).cancel("enough"))],
    async check({ client, world }) {
      for (const one of [id, "child/1"]) expect((await failureOf(client.run(one).result())).code).toBe("cancelled");
      expect(firsts(world)).toEqual(["a", "clean up"]);
    },
  },

  undo: {
    code: ({ sdk, step }) => ({
      async main(p) {
        for (const name of ["a", "b"]) {
          await step(p, name);
          p.defer(() => step(p, `undo ${name}`));
        }
        throw new sdk.Failure("sold out", { code: "sold_out" });
      },
    }),
    async check({ client, world }) {
      expect((await failureOf(client.run(id).result())).code).toBe("sold_out");
      expect(firsts(world)).toEqual(["a", "b", "undo b", "undo a"]);
    },
  },

  "a long journal": {
    code: ({ work }) => ({
      async main(p) {
        const lengths = [];
        for (const name of "abcde") lengths.push((await p.step(name, () => work(name, 20_000))).length);
        return lengths;
      },
    }),
    check: gives(Array(5).fill(20_006)),
  },

  "a failure and its retry": {
    code({ sdk, step, work, world }) {
      const pay = () => (world.isMended ? work("pay") : Promise.reject(new sdk.Failure("down", { code: "down" })));
      const child = sdk.workflow("child", { version: 1 }, async (p) => [await step(p, "b"), await p.step("pay", pay)]);
      return {
        workflows: [child],
        main: async (p) => [await step(p, "a"), ...(await p.call(child, null, { id: "1" }))],
      };
    },
    acts: [mendAndRetry],
    check: gives(done("a", "b", "pay")),
  },
};
