/** A chat of 200 turns in one run, with its history in the carry of a loop. */
import type { ModelMessage } from "ai";
import { expect, onTestFinished, test } from "vitest";
import type { PatchBody } from "../../../protocol/requests.js";
import { runAgent } from "../../../sdk/ai.js";
import { process } from "../../../sdk/sdk.js";
import { createTestCluster } from "../../../testkit/testing.js";
import { say, scripted } from "./script.js";

const turns = 200;

test("a late turn writes about as much as an early one", async () => {
  const model = scripted(say(...Array.from({ length: 50 }, (_, n) => `word${n} `)));
  const chat = process("chat", { version: 1 }, (p) =>
    p.loop([] as ModelMessage[], async (history, p) => {
      const messages: ModelMessage[] = [...history, { role: "user", content: await p.inbox<string>("user") }];
      return [...messages, ...(await runAgent(p, { model, messages })).messages];
    }),
  );
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  cluster.worker({ processes: [chat] });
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
    await cluster.client.tell(id, "user", "A question. ".repeat(20));
    await cluster.advance("2s");
    written.push(bytes);
    tokens.push(forTokens);
  }
  expect(model.doStreamCalls.at(-1)?.prompt).toHaveLength(2 * turns - 1);
  console.log([0, 20, 199].map((n) => [written[n], tokens[n]]));
  expect((tokens.at(-1) ?? 0) / (tokens[0] ?? 0)).toBeLessThan(1.1);
  // In its first turns a run gathers the 2 KiB of records that a loop keeps. Every commit has them from then on.
  expect(Math.max(...written.slice(20)) / (written[20] ?? 0)).toBeLessThan(1.1);
  expect((written.at(-1) ?? 0) / (written[0] ?? 0)).toBeLessThan(2);
});
