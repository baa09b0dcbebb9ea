/** What a page shows of an answer whose stream has void values. */
import type { UIMessage } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { expect, onTestFinished, test } from "vitest";
import { chatHandler, runAgent } from "../../../sdk/ai.ts";
import { workflow } from "../../../sdk/sdk.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";
import { openPage, partsOf } from "../../e2e/chat/open-page.ts";
import { finish, say, streamOf } from "./script.ts";

const logger = { debug() {}, info() {}, warn() {}, error() {} };

/** The first stream of the model has broken. The page shows its words while the step waits for its next attempt. */
async function inBackoff() {
  const answers = [say("Half"), [...say("Whole"), finish("stop")]];
  const model = new MockLanguageModelV4({
    doStream: () => Promise.resolve({ stream: streamOf(answers.shift() ?? []) }),
  });
  const chat = workflow("chat", { version: 1 }, async (p, messages: UIMessage[]) => {
    await runAgent(p, { model, messages });
  });
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  cluster.worker({ workflows: [chat], logger });
  const handler = chatHandler(cluster.client, "chat");
  const fetch = (url: string, init: RequestInit) => handler(new Request(`http://shop${url}`, init), "ada");
  const open = () => openPage("ada", { fetch });
  const page = await open();
  const answered = page.sendMessage({ text: "Hi" });
  await cluster.untilQuiescent();
  expect(partsOf(page)).toEqual(["Hi", "Half"]);
  return { client: cluster.client, page, answered, open };
}

test("after a stop between two attempts, a reload has the same words as the page", async () => {
  const { page, answered, open } = await inBackoff();
  await page.cancel();
  await answered;
  expect(partsOf(page)).toEqual(["Hi", "Half"]);
  expect(partsOf(await open())).toEqual(["Hi", "Half"]);
});

test("a reset makes the values of an unfinished step void, before that step begins again", async () => {
  const { client } = await inBackoff();
  await client.run("chat/ada/0001").reset("start");
  const values = [];
  for await (const value of client.subscribe("chat/ada/0001", "ui")) values.push(value);
  const words = values.find(({ stepName }) => stepName === "model");
  expect(values.find(({ attempt }) => attempt > 1)?.voids).toContain(words?.step);
});

test("a reset ends the reading of a page that shows void words, and a reload has the new answer", async () => {
  const { client, page, answered, open } = await inBackoff();
  await client.run("chat/ada/0001").reset("model");
  await answered;
  expect(page.error?.message).toMatch(/Load the chat again/);
  expect(partsOf(await open())).toEqual(["Hi", "Whole"]);
});
