/** Runs whose code has seen a behaviour that has changed since, and runs that lack notes which a repair needs. */
import { expect } from "vitest";
import type { RunContext } from "../../../sdk/sdk.ts";
import { failureOf } from "../../sdk/cluster-fixture.ts";
import { firsts, gives, id } from "../../sdk/takeover/stories.ts";
import type { RecordedStory } from "./fixtures.ts";

const minute: string = "1M";

export const quirkStories: Readonly<Record<string, RecordedStory>> = {
  "dates stay strings": {
    until: "0.2.0",
    keeps: "last",
    code: () => ({
      async main(p) {
        const load = async () => typeof (await p.step("load", () => new Date(5)));
        return [await load(), await p.sleep("1h").then(load), await p.sleep("1h").then(load)];
      },
    }),
    check: gives(["string", "string", "string"]),
  },

  "an object gets dates from its next version on": {
    until: "0.2.0",
    keeps: "last",
    code({ sdk, world }) {
      const look = async (o: RunContext) => typeof (await o.step("load", () => new Date(5)));
      // Only the recording begins before the act.
      const box = sdk.object("box", { version: world.acts + 1 }, { initial: () => 0, handlers: { look } });
      const ask = (p: RunContext) => p.call({ ...box.of("a").look, version: "1" }, null);
      return { workflows: box.workflows, main: async (p) => [await ask(p), await p.sleep("1h").then(() => ask(p))] };
    },
    acts: [() => Promise.resolve()],
    check: gives(["string", "object"]),
  },

  "values that JSON has changed pass": {
    until: "0.1.0",
    keeps: "last",
    code({ sdk }) {
      const value = { order: 17, tags: new Set(["new"]), share: NaN };
      const echo = sdk.workflow("echo", { version: 1 }, (_, input: unknown) => Promise.resolve(input));
      return {
        workflows: [echo],
        async main(p) {
          const chan = p.chan<unknown>(1);
          Object.assign(p.vars, value);
          await p.send(chan, value);
          p.close("out", value);
          const echoed = await p.call(echo, value);
          for (const time of ["1h", "1h"]) await p.sleep(time);
          return echoed;
        },
      };
    },
    check: gives({ order: 17, tags: {}, share: null }),
  },

  "branches continue during a compensation": {
    until: "0.1.0",
    lasts: "70m",
    keeps: "steps",
    code: ({ sdk, step }) => ({
      async main(p) {
        const later = (p: RunContext, time: string, name: string) => p.sleep(time).then(() => step(p, name));
        p.defer(() => later(p, "1h", "compensate").then(() => later(p, "1h", "compensated")));
        void p.go((p) => later(p, "20m", "charge").then(() => p.sleep("1 day")));
        const shipping = later(p, "30m", "ship").then(() => later(p, "20m", "bill"));
        const reserve = () => Promise.reject(new sdk.Failure("no stock", { code: "sold_out" }));
        await Promise.all([shipping, p.step("reserve", reserve)]);
      },
    }),
    async check({ client, world }) {
      expect((await failureOf(client.run(id).result())).code).toBe("sold_out");
      expect(firsts(world)).toEqual(["charge", "ship", "bill", "compensate", "compensated"]);
    },
  },

  "a cleanup after a cancellation continues": {
    until: "0.1.0",
    keeps: "last",
    code: ({ step }) => ({
      async main(p) {
        p.defer(() => step(p, "compensate"));
        const branch = p.go((p) => p.loop(0, async (n, p) => (await p.sleep("1m").catch(() => p.sleep("3m")), n + 1)));
        try {
          await Promise.race([branch, p.recv("never")]);
        } finally {
          await p.sleep("1h");
          await step(p, "clean up");
        }
      },
    }),
    acts: [({ client, pass }) => pass(150_000).then(() => client.run(id).cancel("enough"))],
    async check({ client, world }) {
      expect((await failureOf(client.run(id).result())).code).toBe("cancelled");
      expect(firsts(world)).toEqual(["clean up", "compensate"]);
    },
  },

  "an overdue timer stays the winner": {
    since: "0.4.0",
    until: "0.4.0",
    keeps: "steps",
    relay: { exit: "crashes after a commit", exitsMax: 1, outageMs: 60_000 },
    code: ({ step }) => ({
      async main(p) {
        const { tag } = await p.select({ early: p.go((p) => p.sleep("10s")), late: p.after("20s") });
        return step(p, tag);
      },
    }),
    async check(scene) {
      await gives("late done")(scene);
      expect(firsts(scene.world)).toEqual(["late"]);
    },
  },

  "a receive that has lost a race stays open": {
    since: "0.2.0",
    until: "0.4.0",
    keeps: "last",
    code: () => ({
      async main(p) {
        const note = p.inbox("notes");
        await Promise.race([note, p.sleep("1s")]);
        await p.sleep("1h");
        return note;
      },
    }),
    async check(scene) {
      await scene.client.run(id).tell("notes", "late");
      await gives("late")(scene);
    },
  },

  '"1M" stays a minute': {
    until: "0.4.0",
    lasts: "90s",
    keeps: "last",
    code: ({ step }) => ({
      async main(p) {
        await step(p, "first");
        const beganMs = await p.sleep("1s").then(() => p.now());
        await p.loop(0, async (n, p) => (n === 4 ? p.done(null) : p.sleep(minute).then(() => n + 1)));
        await p.sleep("1s");
        return Math.round((p.now() - beganMs) / 60_000);
      },
    }),
    check: gives(4),
  },

  "a reset does not silently lose the signals of finished iterations": {
    since: "0.3.0",
    until: "0.4.0",
    keeps: "last",
    code: ({ step }) => ({
      async main(p) {
        await step(p, "first");
        await p.loop(0, async (n, p) => (n === 2 ? p.done(null) : p.inbox("notes").then(() => n + 1)));
        await p.sleep("1h");
      },
    }),
    acts: [({ client }) => client.run(id).tell("notes", 1)],
    async check({ client, pass }) {
      const run = client.run(id);
      // The loop is first as its worker has left it, and then today's worker has ended it.
      for (const note of [2, 3]) {
        await expect(run.reset("first")).rejects.toThrow(/signal|value/);
        await run.tell("notes", note);
        await pass(10_000);
      }
    },
  },

  "a dry run says that an aborted step may be missing": {
    since: "0.4.0",
    until: "0.4.0",
    keeps: "last",
    code: ({ sdk, step }) => ({
      async main(p) {
        await step(p, "first");
        const decline = () => Promise.reject(new sdk.Failure("declined"));
        await p.map(["a", "b"], (name, p) => (name === "a" ? p.step("decline", decline) : step(p, name)));
      },
    }),
    async check({ client }) {
      expect(await client.run(id).reset("first", { dryRun: true, force: true })).toMatchObject({ Complete: false });
    },
  },
};
