/** The page, the model and the journal of a chat agree, whatever has stopped, failed or repaired a turn. */
import { APICallError, isToolUIPart, tool, type UIMessage } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { activityTool, chatHandler, runAgent, type ChatHandlerOptions } from "../../../sdk/ai.ts";
import type { Client } from "../../../sdk/client.ts";
import { activity, Failure, implement, workflow } from "../../../sdk/sdk.ts";
import type { MemoryNode } from "../../../src/testing/memory-node.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";
import { openPage, type Chat } from "../../e2e/chat/open-page.ts";
import { call, finish, say, scripted, streamOf } from "./script.ts";

const logger = { debug() {}, info() {}, warn() {}, error() {} };
const first = "chat/ada/0001";

/** The model calls the tools that a message names after a `!`. */
function shop(options?: ChatHandlerOptions) {
  const world = { requests: [] as string[], executed: [] as string[], refuses: /poison/ };
  const model = new MockLanguageModelV4({
    doStream({ prompt }) {
      const request = JSON.stringify(prompt);
      world.requests.push(request);
      if (world.refuses.test(request))
        throw new APICallError({ message: "no", url: "", requestBodyValues: {}, statusCode: 400 });
      const last = prompt.at(-1);
      const names = last?.role === "user" ? (JSON.stringify(last.content).match(/(?<=!)\w+/g) ?? []) : [];
      const calls = names.map((name, n) => call(`call_${n}`, name));
      const parts = calls.length > 0 ? [...calls, finish("tool-calls")] : [...say("Done."), finish("stop")];
      return Promise.resolve({ stream: streamOf(parts) });
    },
  });
  /** It returns its receipt only after the cancellation. */
  const pay = (signal: AbortSignal | undefined) => {
    world.executed.push("pay");
    return new Promise<string>((resolve) => signal?.addEventListener("abort", () => resolve("receipt R-7")));
  };
  const decline = () => Promise.reject(new Failure("password hunter2"));
  const remotePay = activity<object, string>("bank", "pay");
  const remoteDecline = activity<object, string>("bank", "decline");
  const activities = [implement(remotePay, (_, { signal }) => pay(signal)), implement(remoteDecline, decline)];
  const inputSchema = z.object({});
  const tools = {
    mail: tool({ inputSchema, execute: () => world.executed.push("mail") }),
    pay: tool({ inputSchema, execute: (_, { abortSignal }) => pay(abortSignal) }),
    decline: tool({ inputSchema, execute: (): Promise<string> => decline() }),
    remotePay: activityTool(remotePay, { inputSchema }),
    remoteDecline: activityTool(remoteDecline, { inputSchema }),
  };
  const chat = workflow("chat", { version: 1 }, async (p, messages: UIMessage[]) => {
    await runAgent(p, { model, tools, messages });
  });
  const job = workflow("job", { version: 1 }, (p) => p.step("work", decline));
  const cluster = createTestCluster({ alwaysReplay: true });
  onTestFinished(() => cluster.close());
  cluster.worker({ workflows: [chat, job], activities, logger });
  /** The next write to this run that comes from no worker waits for `other`. */
  let crossing: { readonly id: string; readonly other: () => Promise<unknown> } | undefined;
  const node = cluster.node as MemoryNode;
  const submit = node.submit.bind(node);
  node.submit = async (command) => {
    if ((command.kind === "put" || command.kind === "patch") && command.id === crossing?.id && !command.lock) {
      const { other } = crossing;
      crossing = undefined;
      await other();
    }
    return submit(command);
  };
  const { client } = cluster;
  const beforeWrite = (id: string, other: () => Promise<unknown>) => (crossing = { id, other });
  const handler = chatHandler(client, "chat", options);
  const fetch = (url: string, init: RequestInit) => handler(new Request(`http://shop${url}`, init), "ada");
  /** A worker that executes a step looks for a cancellation after a while. */
  async function whileTimePasses(work: Promise<unknown>) {
    let isDone = false;
    const done = work.finally(() => (isDone = true));
    while (!isDone) {
      cluster.time.step(cluster.time.now() + 20);
      await new Promise(setImmediate);
    }
    await done;
  }
  return { cluster, client, world, job, beforeWrite, whileTimePasses, open: () => openPage("ada", { fetch }) };
}

const endsOn = ({ messages }: Chat) =>
  messages.flatMap(({ parts }) => parts.filter(isToolUIPart).map((part) => part.errorText ?? part.output));
const marksOn = ({ messages }: Chat) =>
  messages.flatMap(({ parts }) => parts.flatMap((part) => (part.type === "data-slct-left-out" ? [part.data] : [])));

test("no repair revives a turn that has a successor, and the last turn can be retried", async () => {
  const { cluster, client, world, open } = shop();
  world.refuses = /./;
  const page = await open();
  await page.sendMessage({ text: "!mail" });
  const fork = await client.fork(first);
  await cluster.untilQuiescent();
  await page.regenerate();
  world.refuses = /poison/;

  const force = { force: true };
  const repairs: ((client: Client) => Promise<unknown>)[] = [
    (client) => client.run(first).retry(force),
    (client) => client.run(first).reset("start", force),
    (client) => client.fork(first, force),
    (client) => client.previewFork(first),
    (client) => client.run(first).settle("model", { value: null }),
    (client) => client.run(fork.id).retry(),
  ];
  for (const repair of repairs) await expect(repair(client)).rejects.toThrow(/chat (that )?has continued/);
  expect((await client.changeRuns("retry", { type: "chat" })).Changed).toEqual(["chat/ada/0002"]);
  await cluster.untilQuiescent();
  expect(world.executed).toEqual(["mail"]);
});

test.for(["retry", "message"])(
  "if a retry and a message cross, and the %s writes last, the old turn stops",
  async (last) => {
    const { cluster, client, world, open, beforeWrite, whileTimePasses } = shop();
    world.refuses = /./;
    const page = await open();
    await page.sendMessage({ text: "!pay" });
    world.refuses = /poison/;
    const retry = () => client.run(first).retry();
    const send = () => page.sendMessage({ text: "Forget it" });
    if (last === "retry") beforeWrite(first, send);
    else beforeWrite("chat/ada/0002", retry);
    await whileTimePasses(last === "retry" ? retry() : send());
    await whileTimePasses(cluster.client.run(first).get({ until: "ended", wait: "1m" }));
    expect((await client.run(first).get()).Status).toBe("cancelled");
  },
);

test("the activity of an old turn is retried only by force, and numbered runs are no chat", async () => {
  const { cluster, client, job, open } = shop();
  const page = await open();
  for (const text of ["!remoteDecline", "Thanks"]) await page.sendMessage({ text });
  const [task] = (await client.listRuns({ status: "failed" })).Runs;
  await expect(client.run(task!.ID).retry()).rejects.toThrow(/chat has continued/);
  expect(await client.run(task!.ID).retry({ force: true })).toBe(true);

  for (const id of ["game/0001", "game/0002"]) await client.start(job, null, { id, labels: { turn: "white" } });
  await cluster.untilQuiescent();
  expect(await client.run("job/game/0001").retry()).toBe(true);
});

test.for([
  ["pay", "stop"],
  ["pay", "new message"],
  ["remotePay", "stop"],
  ["remotePay", "new message"],
])("the late result of %s reaches the page and the model after a %s", async ([name, event]) => {
  const { world, open, whileTimePasses } = shop();
  const page = await open();
  const sent = page.sendMessage({ text: `!mail !${name}` });
  await vi.waitFor(() => expect([world.executed, endsOn(page)[0]]).toEqual([["mail", "pay"], 1]), 30_000);
  if (event === "stop") {
    await whileTimePasses(Promise.all([page.durable.stop("ada"), sent]));
    expect(endsOn(page)).toEqual([1, "receipt R-7"]);
  } else await page.stop();
  await whileTimePasses(page.sendMessage({ text: "Has it worked?" }));
  for (const one of [page, await open()]) expect(endsOn(one)).toEqual([1, "receipt R-7"]);
  expect(world.requests.at(-1)).toContain("receipt R-7");
});

test("the model gets all messages again when a wrong setting is corrected", async () => {
  const { world, open } = shop();
  const page = await open();
  await page.sendMessage({ text: "Hello" });
  world.refuses = /./;
  for (const text of ["No nuts", "Hello?"]) await page.sendMessage({ text });
  world.refuses = /poison/;
  await page.sendMessage({ text: "Order" });
  expect(world.requests.at(-1)).toMatch(/Hello.*Done.*No nuts.*Hello\?.*Order/);
  expect(marksOn(await open())).toEqual([]);
});

test("an answer marks the message without which it has succeeded, and is refused only once", async () => {
  const { world, open } = shop();
  const page = await open();
  for (const text of ["poison", "!mail"]) await page.sendMessage({ text });
  expect(world.requests.map((request) => request.includes("poison"))).toEqual([true, true, false, false]);
  const mark = { messageIds: [page.messages[0]?.id], toolCallIds: [] };
  for (const one of [page, await open()]) expect(marksOn(one)).toEqual([mark]);
});

test.for([
  [{}, "The tool has failed."],
  [{ onError: ({ message }: Error) => message.toUpperCase() }, "PASSWORD HUNTER2"],
] as const)("with the options %o, the page gets a tool's error as %s", async ([options, text]) => {
  const { world, open } = shop(options);
  const page = await open();
  for (const text of ["!decline", "Why?"]) await page.sendMessage({ text });
  for (const one of [page, await open()]) expect(endsOn(one)).toEqual([text]);
  expect(world.requests.at(-1)).toContain("password hunter2");
});

test.for([
  ["a step", "refunded", undefined],
  ["the workflow", "", "owed"],
] as const)("a new message cancels a turn that a bug in %s has paused", async ([place, done, problem]) => {
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  const did: string[] = [];
  const broken = () => Promise.reject(new TypeError("a bug"));
  const tools = { pay: tool({ inputSchema: z.object({}), execute: (): Promise<string> => broken() }) };
  const chat = workflow("chat", { version: 1 }, async (p, messages: UIMessage[]) => {
    if (messages.length > 1) return void (await runAgent(p, { model: scripted(say("Hello.")), messages }));
    await p.step("reserve", () => null);
    p.defer(() => p.step("refund", () => void did.push("refunded")));
    if (place === "the workflow") await broken();
    await runAgent(p, { model: scripted([call("a", "pay")]), tools, messages });
  });
  cluster.worker({ workflows: [chat], logger });
  const handler = chatHandler(cluster.client, "chat");
  const page = await openPage("ada", { fetch: (url, init) => handler(new Request(`http://shop${url}`, init), "ada") });
  await cluster.complete(page.sendMessage({ text: "Pay" }));
  expect((await cluster.client.run(first).get()).Status).toBe("paused");
  await cluster.complete(page.sendMessage({ text: "Hello?" }));
  const { Status, Problem } = await cluster.client.run(first).get();
  expect([Status, did.join(), Problem?.Code, page.status]).toEqual(["cancelled", done, problem, "ready"]);
});
