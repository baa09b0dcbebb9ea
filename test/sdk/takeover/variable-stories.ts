/** Workflows that store changes of variables, bugs and interruptions. */
import { expect } from "vitest";
import type { Client } from "../../../sdk/client.ts";
import type { RunContext } from "../../../sdk/sdk.ts";
import { failureOf } from "../cluster-fixture.ts";
import type { Story } from "./relay.ts";
import { gives, id } from "./stories.ts";

const paidOf = (p: RunContext) => p.vars.paid as string[];

async function untilPaused(client: Client): Promise<void> {
  let state = await client.getState(id);
  while (state.Status !== "paused") state = await client.getState(id, { after: state.Version, wait: "1m" });
}

/** A loop with two iterations. Each sleeps for the given seconds, and then adds its number to the variable with its name. */
function payTwice(p: RunContext, name: string, seconds: number, after?: (p: RunContext) => PromiseLike<unknown>) {
  return p.loop(0, async (round, p) => {
    await p.sleep(`${seconds}s`);
    (p.vars[name] as string[]).push(`${name}${round}`);
    await after?.(p);
    return round === 0 ? 1 : p.done(null);
  });
}

export const variableStories: Readonly<Record<string, Story>> = {
  "the retry of a loop that has failed next to another loop": {
    code: ({ sdk, world }) => ({
      async main(p) {
        Object.assign(p.vars, { a: [], b: [] });
        const confirm = () => (world.isMended ? null : Promise.reject(new sdk.Failure("down", { code: "down" })));
        const confirmLater = (p: RunContext) => p.sleep("3s").then(() => p.step("confirm", confirm));
        const loops = [p.go((p) => payTwice(p, "a", 2, confirmLater)), p.go((p) => payTwice(p, "b", 3))];
        await Promise.all([...loops, p.sleep("4s")]);
        return [p.vars.a, p.vars.b].flat() as string[];
      },
    }),
    async check({ client, world }) {
      expect((await failureOf(client.run(id).result())).code).toBe("down");
      world.isMended = true;
      await client.run(id).retry();
      await gives(["a0", "a1", "b0", "b1"])({ client });
    },
  },

  "the resume after a bug that has passed a catch with a child": {
    code({ sdk, step, world }) {
      const child = sdk.workflow("child", { version: 1 }, (p, name: string) => step(p, name));
      return {
        workflows: [child],
        async main(p) {
          try {
            if (!world.isMended) throw new TypeError("a bug");
            await step(p, "charge");
            return await p.call(child, "confirm");
          } catch (error) {
            await step(p, "log");
            await p.call(child, "apologize");
            throw error;
          }
        },
      };
    },
    async check({ client, world }) {
      await untilPaused(client);
      world.isMended = true;
      await client.run(id).resume();
      await untilPaused(client);
      await client.run(id).resume({ force: true });
      await gives("confirm done")({ client });
      expect(world.begun).toEqual(["log", "apologize", "charge", "confirm"]);
    },
  },

  "the resume after a bug between two parallel steps": {
    code: ({ work, world }) => ({
      async main(p) {
        p.vars.paid = [];
        const pay = async (name: string) => {
          await p.step(name, () => work(name));
          paidOf(p).push(name);
          if (!world.isMended) throw new TypeError("a bug");
        };
        await p.sleep("1s");
        await Promise.all([pay("a"), pay("b")]);
        return paidOf(p);
      },
    }),
    async check({ client, world }) {
      await untilPaused(client);
      world.isMended = true;
      await client.run(id).resume();
      await gives(["a", "b"])({ client });
      expect(world.begun).toEqual(["a", "b"]);
    },
  },

  "a timeout that arrives together with the results of two branches": {
    code: ({ step }) => ({
      async main(p) {
        const both = p.chan<number>();
        const meet = (p: RunContext) =>
          Promise.all([
            p.go((p) => p.recv(both).then(() => step(p, "a"))),
            p.go((p) => p.send(both, 1).then(() => step(p, "b"))),
          ]);
        const { code } = await failureOf(p.scope(meet, { timeout: 0 }));
        await p.sleep("1s");
        return code;
      },
    }),
    check: gives("timeout"),
  },
};
