/** What a long chat and a long prompt cost. The tests print the figures of docs/internals/benchmarks.md. */
import type { ModelMessage } from "ai";
import { expect, onTestFinished, test } from "vitest";
import type { PatchBody } from "../../../protocol/http/requests.ts";
import { runAgent } from "../../../sdk/ai.ts";
import { typed, workflow } from "../../../sdk/sdk.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";
import { say, scripted } from "./script.ts";

const turns = 200;

test("a late turn writes about as much as an early one", async () => {
  const model = scripted(say(...Array.from({ length: 50 }, (_, n) => `word${n} `)));
  const chat = workflow("chat", { version: 1, signals: { user: typed<string>() } }, (p) =>
    p.loop([] as ModelMessage[], async (history, p) => {
      const messages: ModelMessage[] = [...history, { role: "user", content: await p.inbox("user") }];
      return [...messages, ...(await runAgent(p, { model, messages })).messages];
    }),
  );
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  cluster.worker({ workflows: [chat] });
  const { id } = await cluster.client.start(chat);
  await cluster.untilQuiescent();
  const written: number[] = [];
  const tokens: number[] = [];
  let [bytes, forTokens] = [0, 0];
  cluster.onRequest = ({ worker, body = "" }) => {
    if (worker) bytes += body.length;
    if (worker && body.includes("text-delta"))
      forTokens += JSON.stringify((JSON.parse(body) as PatchBody).Close).length;
    return undefined;
  };
  while (written.length < turns) {
    bytes = forTokens = 0;
    await cluster.client.run(id).tell("user", "A question. ".repeat(20));
    await cluster.advance("2s");
    written.push(bytes);
    tokens.push(forTokens);
  }
  expect(model.doStreamCalls.at(-1)?.prompt).toHaveLength(2 * turns - 1);
  for (const n of [0, 20, turns - 1]) console.log(`turn ${n + 1}: ${written[n]} bytes, ${tokens[n]} for the words`);
  expect((tokens.at(-1) ?? 0) / (tokens[0] ?? 0)).toBeLessThan(1.1);
  // In its first turns a run gathers the 2 KiB of records that a loop keeps. Every commit has them from then on.
  expect(Math.max(...written.slice(20)) / (written[20] ?? 0)).toBeLessThan(1.1);
  expect((written.at(-1) ?? 0) / (written[0] ?? 0)).toBeLessThan(2);
});

test("a worker writes a long prompt once, however many words follow", async () => {
  const answer = workflow("answer", { version: 1 }, (p, prompt: string) =>
    p.step("ask", async (step) => {
      for (let n = 0; n < 200; n++) await step.publish("words", prompt.slice(0, 5));
    }),
  );
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  cluster.worker({ workflows: [answer] });
  async function bytesFor(length: number): Promise<number> {
    let bytes = 0;
    cluster.onRequest = ({ worker, body = "" }) => void (bytes += worker ? body.length : 0);
    await cluster.complete((await cluster.client.start(answer, "x".repeat(length))).result());
    console.log(`200 words after a prompt of ${length} bytes: ${bytes} bytes`);
    return bytes;
  }
  const [short, long] = [await bytesFor(10), await bytesFor(100_000)];
  expect(short).toBeLessThan(200 * 300);
  expect(long - short).toBeLessThan(105_000);
});
