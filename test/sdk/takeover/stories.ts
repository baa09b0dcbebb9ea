/**
 * Workflows that use each feature of the SDK, with what a client does to them and what must come of it. They are
 * written against any release, so that workers of two releases can run them.
 */
import { expect } from "vitest";
import type { Client, createClient } from "../../../sdk/client.js";
import type * as sdk from "../../../sdk/sdk.js";
import type { RunContext, StepContext, StepOptions, WorkerOptions } from "../../../sdk/sdk.js";
import { failureOf, listOf } from "../cluster-fixture.js";

export type Release = typeof sdk & { readonly createClient: typeof createClient };

/** What the code of a story is made of. */
export interface Parts {
  readonly sdk: Release;
  /** Does the work called `name`, which takes a moment. Gives `<name> done` and then `padding` characters. */
  readonly work: (name: string, padding?: number) => Promise<string>;
  /** The same as a step. */
  readonly step: (p: RunContext, name: string, options?: StepOptions) => Promise<string>;
  readonly world: World;
}

/** What lies outside of the workflows. */
export interface World {
  /** Names of the work that has begun, in order. */
  readonly begun: string[];
  isMended: boolean;
  /** A worker of 0.2.0 has stopped without grace. It releases a step that it cut off as if it had not begun. */
  hasOldStopped: boolean;
}

export interface Story {
  readonly code: (parts: Parts) => Pick<WorkerOptions, "processes" | "activities"> & {
    readonly main: (p: RunContext) => PromiseLike<unknown>;
  };
  /** A worker of 0.2.0 leaves a part of it to others, once a newer one has had it. */
  readonly needsNewer?: true;
  /** Talks to the run `main/1`, which has started, and checks its end. */
  readonly check: (client: Client, world: World) => Promise<unknown>;
}

export const id = "main/1";

export const gives = (value: unknown) => async (client: Client) => expect(await client.result(id)).toEqual(value);
const done = (...names: string[]) => names.map((name) => `${name} done`);
const codeOf = (error: unknown) => (error as sdk.Failure).code;
/** The distinct names, in the order of their first beginning. */
const firsts = ({ begun }: World) => [...new Set(begun)];

async function untilShown(client: Client, name: string): Promise<string> {
  const vars = await client.vars<Record<string, string>>(id, { until: (shown) => shown[name] });
  return vars[name] ?? "";
}

export const stories: Readonly<Record<string, Story>> = {
  "steps with retries": {
    code: ({ step, work }) => ({
      async main(p) {
        const busy = ({ attempt }: StepContext) => (attempt < 3 ? Promise.reject(new Error("busy")) : work("b"));
        const results = [await step(p, "a"), await p.step("b", busy)];
        // 0.2.0 gives the date as a text.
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
    async check(client, world) {
      expect(await client.result(id)).toEqual([expect.stringMatching(/^(charge done|unknown)$/), "b done"]);
      if (!world.hasOldStopped) expect(world.begun.filter((name) => name === "charge").length).toBeLessThan(2);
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
        await p.scope((p) => p.recv("nobody"), { timeout: "1m" }).then(null, codeOf),
      ],
    }),
    check: gives(["a done", "timeout"]),
  },

  selects: {
    code: ({ step }) => ({
      async main(p) {
        const first = await p.select({ order: p.recv("orders"), late: p.after("1h") });
        const second = await p.select({ order: p.recv("orders"), late: p.after("1m") });
        const third = await p.select({ work: p.go((p) => step(p, "a")), late: p.after("1h") });
        return [first, second.tag, third.tag];
      },
    }),
    async check(client) {
      await client.send("orders", "tea", { wait: "1h" });
      await gives([expect.objectContaining({ tag: "order", value: "tea" }), "late", "work"])(client);
    },
  },

  "signals and promises": {
    code: () => ({
      async main(p) {
        const approval = p.promise();
        p.vars["approval"] = approval.id;
        return [await p.inbox("notes"), await approval, await p.inbox("notes")];
      },
    }),
    async check(client) {
      await client.tell(id, "notes", "first");
      await client.resolve(await untilShown(client, "approval"), "yes");
      await client.tell(id, "notes", "second");
      await gives(["first", "yes", "second"])(client);
    },
  },

  calls: {
    code({ sdk, step }) {
      const child = sdk.process("child", { version: 1 }, (p, name: string) =>
        name === "bad" ? Promise.reject(new sdk.Failure("no", { code: "refused" })) : step(p, name),
      );
      return {
        processes: [child],
        async main(p) {
          const { result } = p.spawn(child, "a", { id: "a" });
          return [await p.call(child, "bad").catch(codeOf), await result];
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
      const add = async (o: sdk.ObjectContext<string[]>, name: string) => o.state.push(await step(o, name));
      const list = sdk.object("list", { version: 1 }, { initial: (): string[] => [], handlers: { add } });
      return {
        processes: list.processes,
        main: async (p) => [await p.call(list.of("k").add, "a"), await p.call(list.of("k").add, "b")],
      };
    },
    check: gives([1, 2]),
  },

  "a large carry": {
    needsNewer: true,
    code: ({ step }) => ({
      main: (p) =>
        p.loop<string[], number>(["x".repeat(5000)], async (all, p) =>
          all.length === 3 ? p.done(all.join("").length) : [...all, await step(p, `a${all.length}`)],
        ),
    }),
    check: gives(5014),
  },

  limits: {
    needsNewer: true,
    code({ sdk, step }) {
      const job = sdk.process("job", { version: 1, concurrency: 1 }, async (p, name: string) => {
        await step(p, name);
        return step(p, name.toUpperCase());
      });
      return { processes: [job], main: (p) => Promise.all(["a", "b"].map((id) => p.call(job, id, { id }))) };
    },
    async check(client, world) {
      await gives(done("A", "B"))(client);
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
    async check(client) {
      const read = await listOf(client.subscribe(id, "words"));
      expect(read.map(({ offset }) => offset)).toEqual([...read.keys()]);
      expect(read.slice(-2).map(({ value }) => value)).toEqual(["x", "y"]);
      await gives("talk done")(client);
    },
  },

  cancellation: {
    code({ sdk, step }) {
      const child = sdk.process("child", { version: 1 }, (p) => p.sleep("1 day"));
      return {
        processes: [child],
        async main(p) {
          p.defer(() => step(p, "clean up"));
          p.vars["shown"] = await step(p, "a");
          await p.scope((p) => p.call(child, null, { id: "1" }));
        },
      };
    },
    async check(client, world) {
      await untilShown(client, "shown");
      await client.cancel(id, "enough");
      for (const one of [id, "child/1"]) expect((await failureOf(client.result(one))).code).toBe("cancelled");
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
    async check(client, world) {
      expect((await failureOf(client.result(id))).code).toBe("sold_out");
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
      const child = sdk.process("child", { version: 1 }, async (p) => [await step(p, "b"), await p.step("pay", pay)]);
      return {
        processes: [child],
        main: async (p) => [await step(p, "a"), ...(await p.call(child, null, { id: "1" }))],
      };
    },
    async check(client, world) {
      expect((await failureOf(client.result(id))).code).toBe("down");
      world.isMended = true;
      expect(await client.retry(id)).toBe(true);
      await gives(done("a", "b", "pay"))(client);
    },
  },
};
