/** The stories of the fixtures. Their journals are recorded, so the operations of their code must stay as they are. */
import { tool, type UIMessage } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { expect } from "vitest";
import { z } from "zod";
import type { Json, RunContext, StepContext, StepInput } from "../../../sdk/sdk.ts";
import { openPage, partsOf } from "../../e2e/chat/open-page.ts";
import { call, finish, say, scripted, streamOf } from "../../sdk/ai/script.ts";
import { failureOf, listOf } from "../../sdk/cluster-fixture.ts";
import type { Scene } from "../../sdk/takeover/relay.ts";
import { done, firsts, gives, id, mendAndRetry, stories } from "../../sdk/takeover/stories.ts";
import type { RecordedStory, Release } from "./fixtures.ts";
import { quirkStories } from "./quirks.ts";

const firstReleases: Readonly<Record<string, Release>> = {
  "signals and promises": "0.2.0",
  selects: "0.2.0",
  cancellation: "0.2.0",
  limits: "0.2.0",
  streams: "0.2.0",
  scopes: "0.2.0",
  "a failure and its retry": "0.2.0",
};

const idle = () => Promise.resolve(null);

async function chatPage({ sdk, client }: Scene) {
  const handler = sdk.chatHandler(client, { name: "chat", version: "1" });
  const fetch = (url: string, init: RequestInit) => handler(new Request(`http://shop${url}`, init), "ada");
  return openPage("ada", { fetch }, { Transport: sdk.DurableChatTransport });
}

const says = (text: string) => async (scene: Scene) => (await chatPage(scene)).sendMessage({ text });

const features: Readonly<Record<string, RecordedStory>> = {
  "an encrypted run": {
    isEncrypted: true,
    isHandedOver: true,
    code: ({ step }) => ({
      main: async (p) => [await step(p, "a"), await p.sleep("5s").then(() => step(p, "b"))],
    }),
    check: gives(done("a", "b")),
  },

  "an encrypted failure and its retry": {
    since: "0.2.0",
    isEncrypted: true,
    code: ({ sdk, step, work, world }) => ({
      main: async (p) => [
        await step(p, "a"),
        await p.step("pay", () => (world.isMended ? work("pay") : Promise.reject(new sdk.Failure("down")))),
      ],
    }),
    acts: [mendAndRetry],
    check: gives(done("a", "pay")),
  },

  "a failed compensation": {
    since: "0.2.0",
    code: ({ sdk, step, work, world }) => ({
      async main(p) {
        await step(p, "charge");
        p.defer(() => step(p, "release"));
        const refund = () => (world.isMended ? work("refund") : Promise.reject(new sdk.Failure("the bank is down")));
        p.defer(() => p.step("refund", refund));
        throw new sdk.Failure("sold out");
      },
    }),
    async check(scene) {
      const run = scene.client.run(id);
      await failureOf(run.result());
      expect((await run.get()).Problem).toMatchObject({ Code: "owed" });
      await mendAndRetry(scene);
      expect((await failureOf(run.result())).message).toBe("sold out");
      expect([firsts(scene.world), (await run.get()).Problem]).toEqual([["charge", "release", "refund"], undefined]);
    },
  },

  "a rate": {
    since: "0.2.0",
    isHandedOver: true,
    code({ sdk, step }) {
      const job = sdk.workflow("job", { version: 1, concurrency: 2, rate: "1/20s" }, async (p, name: string) => {
        const beganMs = p.now();
        await step(p, name);
        return beganMs;
      });
      return { workflows: [job], main: (p) => Promise.all(["a", "b", "c"].map((id) => p.call(job, id, { id }))) };
    },
    async check({ client }) {
      const [a = 0, b = 0, c = 0] = ((await client.run(id).result()) as number[]).toSorted((x, y) => x - y);
      expect(Math.min(b - a, c - b)).toBeGreaterThan(19_000);
    },
  },

  "attempts behind a take": {
    since: "0.4.0",
    isHandedOver: true,
    code: ({ work }) => ({
      async main(p) {
        await p.sleep("5s");
        await p.take("api");
        return p.step("a", ({ attempt }) => (attempt < 3 ? Promise.reject(new Error("busy")) : work("a")));
      },
    }),
    acts: [({ client }) => client.putLimit("api", "1/10s")],
    check: gives("a done"),
  },

  "a run that is stuck after two failures behind a take": {
    since: "0.5.0",
    until: "0.5.0",
    keeps: "last",
    code({ work }) {
      let endLongStep = (): void => undefined;
      const succeeded = new Promise<void>((resolve) => (endLongStep = resolve));
      const flaky = ({ attempt }: StepContext) =>
        attempt < 3 ? Promise.reject(new Error("busy")) : work("a").finally(endLongStep);
      const behindTake = (p: RunContext) => p.take("api").then(() => p.step("a", flaky));
      return {
        async main(p) {
          await p.sleep("5s");
          const [result] = await Promise.all([p.go(behindTake), p.step("long", () => succeeded)]);
          return result;
        },
      };
    },
    acts: [({ client }) => client.putLimit("api", "1000/s")],
    async check(scene) {
      const run = scene.client.run(id);
      expect((await run.get()).PausedReason).toContain("is there already");
      await run.resume();
      await gives("a done")(scene);
    },
  },

  "a map": {
    since: "0.4.0",
    isHandedOver: true,
    code: ({ step }) => ({ main: (p) => p.map(["a", "b", "c"], (name, p) => step(p, name), { concurrency: 2 }) }),
    check: gives(done("a", "b", "c")),
  },

  "a schedule with queued runs": {
    since: "0.2.0",
    lasts: "65s",
    isHandedOver: true,
    code: ({ sdk }) => ({
      workflows: [sdk.workflow("job", { version: 1 }, (p) => p.sleep("50s")), ...sdk.scheduler.workflows],
      main: idle,
    }),
    acts: [
      ({ sdk, client }) =>
        sdk.schedules(client).set("s", { name: "job", version: "1" }, null, { every: "20s", overlap: "queue" }),
    ],
    async check({ client, pass }) {
      while ((await listOf(client.states({ type: "job" }))).length < 3) await pass(10_000);
      const runs = await listOf(client.states({ type: "job" }));
      // Each run has its time in its ID, and begins when the one before it has ended.
      const times = runs.map(
        ({ ID, CreatedAt }) => `${ID.slice(20, 25)} ${new Date(CreatedAt).toISOString().slice(14, 18)}0`,
      );
      expect(times.sort()).toEqual(["00:20 00:20", "00:40 01:10", "01:20 02:00"]);
    },
  },

  "a window": {
    since: "0.3.0",
    lasts: "1m",
    code({ sdk }) {
      const job = sdk.workflow("job", { version: 1 }, (p, rows: number[]) => p.send("rows", rows));
      return { workflows: [job, sdk.batch("batch", job, { maxSize: 3, maxWait: "1h" })], main: idle };
    },
    acts: [0, 1].map((row) => (scene) => addRow(scene, row)),
    async check(scene) {
      await addRow(scene, 2);
      expect(await scene.client.recv("rows", { wait: "1m" })).toMatchObject({ value: [0, 1, 2] });
    },
  },

  "a flow that compensates": {
    code({ sdk, work }) {
      const act = sdk.activity<StepInput, Json>("shop", "act");
      const undo = sdk.activity<StepInput, Json>("shop", "undo");
      const refusal = () => Promise.reject(new sdk.Failure("sold out"));
      const activities = [
        sdk.implement(act, ({ step }) => (step === "c" ? refusal() : work(step))),
        sdk.implement(undo, ({ step }) => work(`undo ${step}`)),
      ];
      return { workflows: sdk.flowWorkflows(), activities, main: idle };
    },
    acts: [
      ({ sdk, client }) => {
        const options = { endpoint: sdk.activity("shop", "act"), compensate: sdk.activity("shop", "undo") } as never;
        const after = (name: string, ...requires: string[]) => sdk.step(name, Object.assign({ requires }, options));
        return sdk
          .flows(client)
          .execute(sdk.flow("order", [after("a"), after("b", "a"), after("c", "b")]), null, { id: "1" });
      },
    ],
    async check({ sdk, client, world }) {
      const [flow] = await listOf(client.states({ type: "flow" }));
      expect((await failureOf(sdk.flows(client).result(flow?.ID ?? ""))).message).toBe("step c: sold out");
      expect(firsts(world).filter((name) => name !== "undo c")).toEqual(["a", "b", "undo b", "undo a"]);
    },
  },

  "an agent that waits for an approval": {
    since: "0.3.0",
    needsAi: true,
    code({ sdk, work }) {
      const model = scripted([...say("I pay."), call("c", "pay")], say("Paid."));
      const tools = { pay: tool({ inputSchema: z.object({}), execute: () => work("pay") }) };
      const options = { model, tools, prompt: "Pay", toolApproval: { pay: "user-approval" } } as const;
      return { main: async (p) => (await sdk.runAgent(p, options)).text };
    },
    acts: [
      async ({ client, pass }) => {
        await pass(10_000);
        const [name = ""] = /approve-[\w-]+/.exec(JSON.stringify((await client.getState(id)).Selects)) ?? [];
        await client.run(id).tell(name, true);
      },
    ],
    async check(scene) {
      await gives("Paid.")(scene);
      const { Records } = await scene.client.getTimeline(id, { values: "full" });
      expect(Records.filter(({ Kind }) => Kind === "step").map(({ Output }) => Output)).toEqual([
        { text: "I pay.", calls: [{ tool: "pay", input: {} }] },
        ...Records.filter(({ Name }) => Name?.startsWith("ask to")).map(({ Output }) => Output),
        "pay done",
        { text: "Paid." },
      ]);
    },
  },

  "a chat": {
    since: "0.3.0",
    needsAi: true,
    code({ sdk }) {
      const model = new MockLanguageModelV4({
        doStream({ prompt }) {
          const lengths = prompt.flatMap(({ role, content }) =>
            role === "user" ? JSON.stringify(content).length : [],
          );
          return Promise.resolve({ stream: streamOf([...say(lengths.join()), finish("stop")]) });
        },
      });
      const turn = (p: RunContext, messages: UIMessage[]) => sdk.runAgent(p, { model, messages }).then(idle);
      return { workflows: [sdk.workflow("chat", { version: 1 }, turn)], main: idle };
    },
    // The long message lets later turns store the chat as a history.
    acts: ["a", "b".repeat(5000), "ccc"].map(says),
    async check(scene) {
      await says("dddd")(scene);
      const answers = partsOf(await chatPage(scene)).filter((_, at) => at % 2 === 1);
      expect(answers).toEqual(["28", "28,5027", "28,5027,30", "28,5027,30,31"]);
    },
  },
};

function addRow({ sdk, client }: Scene, row: number): Promise<unknown> {
  const rows = sdk.batch<number>("batch", { name: "job", version: "1" }, { maxSize: 3, maxWait: "1h" });
  return rows.add(client, "k", row);
}

export const recordedStories: Readonly<Record<string, RecordedStory>> = {
  ...Object.fromEntries(
    Object.entries(stories).map(([name, story]) => [name, { ...story, since: firstReleases[name] ?? "0.1.0" }]),
  ),
  ...features,
  ...quirkStories,
};
