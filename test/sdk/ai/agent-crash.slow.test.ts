/** An agent with a tool, an activity and an approval, while its worker dies at every write. */
import { setImmediate } from "node:timers/promises";
import { tool, type UIMessageChunk } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { expect, test } from "vitest";
import { z } from "zod";
import { activityTool, runAgent, stepOf } from "../../../sdk/ai.ts";
import { activity, implement, workflow, type Interceptor } from "../../../sdk/sdk.ts";
import { explore, type TestCluster } from "../../../src/testing/testing.ts";
import { chunksOf, partsOf } from "./fixture.ts";
import { call, say, scripted } from "./script.ts";

const script = scripted(
  [...say("Let me ", "look."), call("a", "lookup"), call("b", "scan")],
  [call("c", "refund")],
  say("It is ", "refunded."),
);
const scan = activity<object, string>("ocr", "scan");
const inputSchema = z.object({});

test("no finished call is repeated, and the chunks give the right message", async () => {
  let now: { cluster: TestCluster; lookups: string[]; keys: Set<string>; repeated: string[] };
  /** The answer pauses, so that a part of it is stored before its step ends. */
  const model = new MockLanguageModelV4({
    doStream: async (options) => {
      const { stream } = await script.doStream(options);
      const pause = async () => {
        for (let turn = 0; turn < 20; turn++) await setImmediate();
      };
      const slow = new TransformStream({
        transform: async (part: { type: string }, out) =>
          void (part.type === "text-end" && (await pause()), out.enqueue(part)),
      });
      return { stream: stream.pipeThrough(slow) as typeof stream };
    },
  });
  const tools = {
    lookup: tool({ inputSchema, execute: () => `look ${now.lookups.push("")}` }),
    scan: activityTool(scan, { inputSchema }),
    refund: tool({ inputSchema, execute: (_, options) => (now.keys.add(stepOf(options).idempotencyKey), "paid") }),
  };
  const support = workflow("support", { version: 1 }, (p) =>
    runAgent(p, { model, prompt: "Refund 17", tools, toolApproval: { refund: "user-approval" } }),
  );
  const watcher: Interceptor = {
    step: async ({ id, name }, next) => {
      if (!/^(model|tool )/.test(name)) return next();
      const { Records } = await now.cluster.client.getTimeline(id);
      const done = Records.filter((one) => one.Name === name && one.Status === "completed");
      if (done.length >= (name === "model" ? 3 : 1)) now.repeated.push(name);
      return next();
    },
  };
  const { runs } = await explore(support, {
    runs: 4,
    activities: [implement(scan, () => "scanned")],
    interceptors: [watcher],
    scenario: async (cluster) => {
      now = { cluster, lookups: [], keys: new Set(), repeated: [] };
      const { client } = cluster;
      const run = await client.start(support, null, { id: "1" });
      for await (const { value } of client.subscribe<UIMessageChunk>("support/1", "ui"))
        if (value.type === "tool-approval-request")
          await client.run("support/1").tell(`approve-${value.approvalId}`, true);
      const { text, messages, usage } = await run.result();
      const chunks = await chunksOf(client, "support/1");
      const looked = `look ${now.lookups.length}`;
      expect([text, usage.totalTokens, now.keys.size, now.repeated]).toEqual(["It is refunded.", 39, 1, []]);
      expect(JSON.stringify(messages)).toContain(looked);
      expect(await partsOf(chunks)).toEqual([
        ...["step-start", "text Let me look.", `a output-available "${looked}"`, 'b output-available "scanned"'],
        ...["step-start", 'c output-available "paid"', "step-start", "text It is refunded."],
      ]);
      const count = (type: string) => chunks.filter((chunk) => chunk.type === type).length;
      expect(["start", "finish", "tool-approval-request"].map(count)).toEqual([1, 1, 1]);
    },
  });
  expect(runs).toBeGreaterThan(30);
});

test("a cancellation at any write ends the message once", async () => {
  const model = scripted([call("a", "lookup")], say("Booked."));
  const tools = { lookup: tool({ inputSchema, execute: () => "found" }) };
  const support = workflow("support", { version: 1 }, (p) => runAgent(p, { model, prompt: "Book", tools }));
  await explore(support, {
    ...{ runs: 4, cancel: true },
    scenario: async ({ client }) => {
      const { id } = await client.start(support);
      const end = await client
        .run(id)
        .result()
        .then(
          () => "finish",
          () => "abort",
        );
      const types = (await chunksOf(client, id)).map(({ type }) => type);
      const frame = types.filter((type) => ["start", "finish", "abort", "error"].includes(type));
      if (types.length > 0 || end === "finish") expect([frame, types.at(-1)]).toEqual([["start", end], end]);
    },
  });
});
