/** A decision counts only for the call that the person saw, and reaches the run whatever else executes. */
import { isToolUIPart, tool, type UIMessage } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { chatHandler, runAgent, type AgentOptions } from "../../../sdk/ai.ts";
import { withoutCode } from "../../../sdk/ai/chat/progress.ts";
import type { Client } from "../../../sdk/client.ts";
import { workflow } from "../../../sdk/sdk.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";
import { openPage, partsOf, type Chat } from "../../e2e/chat/open-page.ts";
import { inboxFor } from "./fixture.ts";
import { call, finish, say, streamOf, type Part } from "./script.ts";

const toolApproval = { refund: "user-approval" } as const;
/** The page reads in real time, and the default of one second is too short for a busy machine. */
const until = <T>(check: () => T) => vi.waitFor(check, { timeout: 30_000 });
const logger = { debug() {}, info() {}, warn() {}, error() {} };

/** Each message of the user gets the next of `answers`. Results of tools get a text. */
function shop(...answers: Part[][]) {
  const executed: string[] = [];
  const model = new MockLanguageModelV4({
    doStream({ prompt }) {
      const parts = prompt.at(-1)?.role === "user" ? answers.shift() : undefined;
      return Promise.resolve({
        stream: streamOf(parts ? [...parts, finish("tool-calls")] : [...say("Done."), finish("stop")]),
      });
    },
  });
  let endSlow = () => {};
  const slowEnded = new Promise<void>((resolve) => (endSlow = resolve));
  const inputSchema = z.object({ amount: z.number().optional() });
  const tools = {
    refund: tool({ inputSchema, execute: ({ amount }) => executed.push(`refund ${amount}`) }),
    look: tool({ inputSchema, execute: () => executed.push("look") }),
    pick: tool({ inputSchema }),
    slow: tool({ inputSchema, execute: () => slowEnded.then(() => executed.push("slow")) }),
  };
  const cluster = createTestCluster({ alwaysReplay: true });
  onTestFinished(() => (endSlow(), cluster.close()));
  const options: Partial<AgentOptions> = {};
  const given = () => ({ model, tools, toolApproval, ...options }) as AgentOptions;
  const chat = workflow("chat", { version: 1 }, async (p, messages: UIMessage[]) => {
    await runAgent(p, { ...given(), messages });
  });
  const two = workflow("two", { version: 1 }, (p) =>
    p.map(["a", "b"], (prompt, own) => runAgent(own, { ...given(), prompt }).then(() => null)),
  );
  cluster.worker({ workflows: [chat, two], logger });
  const handler = chatHandler(cluster.client, "chat");
  const fetch = (url: string, init: RequestInit) => handler(new Request(`http://shop${url}`, init), "ada");
  const open = () => openPage("ada", { fetch });
  return { cluster, client: cluster.client, executed, options, open, endSlow, two };
}

const refund = (amount: number, id = "call_0") => call(id, "refund", { amount });
const turn = "chat/ada/0001";

function questionOn(page: Chat) {
  return until(() => {
    const part = page.lastMessage?.parts.filter(isToolUIPart).find(({ state }) => state === "approval-requested");
    return { id: part!.approval!.id, approved: true };
  });
}

async function inboxesOf(client: Client, id: string): Promise<string[]> {
  const chans = (await client.run(id).get()).Now.flatMap(({ Cases = [] }) => Cases.map(({ Chan }) => Chan ?? ""));
  return chans.flatMap((chan) => /approve-.*/.exec(chan)?.[0] ?? []);
}

test.for([
  [
    "a reset to the model call",
    (client: Client) =>
      client
        .run(turn)
        .reset("model")
        .then(() => turn),
  ],
  ["a fork", (client: Client) => client.fork(turn, { id: "copy" }).then(() => "chat/copy")],
] as const)("after %s, neither the old decision nor the old ID approves another input", async ([, repair]) => {
  const { cluster, client, executed, open } = shop([refund(5)], [refund(5000)]);
  const page = await open();
  await page.sendMessage({ text: "Refund" });
  const old = await inboxFor(client, turn, "call_0");
  await client.run(turn).tell(old, true);
  await cluster.untilQuiescent();

  const id = await repair(client);
  await client.run(id).tell(old, true);
  await cluster.untilQuiescent();
  expect(executed).toEqual(["refund 5"]);
  if (id === turn) await expect(page.durable.decide(page, await questionOn(page))).rejects.toThrow(/has not asked/);
  const [inbox = ""] = await inboxesOf(client, id);
  await client.run(id).tell(inbox, true);
  await cluster.untilQuiescent();
  expect(executed).toEqual(["refund 5", "refund 5000"]);
});

test("a reset to the question asks again, and takes a second decision of the page", async () => {
  const { cluster, client, executed, open } = shop([refund(5)]);
  const first = await open();
  await first.sendMessage({ text: "Refund" });
  await first.durable.decide(first, await questionOn(first));
  await cluster.untilQuiescent();
  await client.run(turn).reset("ask to run refund");
  await cluster.untilQuiescent();
  expect(executed).toEqual(["refund 5"]);

  const second = await open();
  await second.addToolApprovalResponse(await questionOn(second));
  await until(() => expect(executed).toEqual(["refund 5", "refund 5"]));
});

test.for([false, true])(
  "a reset before the decision asks again under a new ID, with dropSignals %s",
  async (dropSignals) => {
    const { cluster, client, executed, open } = shop([call("a", "look"), refund(5)]);
    const first = await open();
    await first.sendMessage({ text: "Refund" });
    const inbox = await inboxFor(client, turn, "call_0");
    await Promise.all([1, 2].map(() => client.run(turn).tell(inbox, true)));
    await cluster.untilQuiescent();
    await client.run(turn).reset("tool look", { dropSignals });
    await cluster.untilQuiescent();
    expect(executed).toEqual(["look", "refund 5", "look"]);

    const second = await open();
    await second.durable.decide(second, await questionOn(second));
    await until(() => expect([second.status, partsOf(second).at(-1)]).toEqual(["ready", "Done."]));
    expect(executed).toEqual(["look", "refund 5", "look", "refund 5"]);
  },
);

test("a run that takes the ID of an earlier one does not ask under the same ID", async () => {
  const { cluster, client, executed } = shop([refund(5)], [refund(5000)]);
  const messages = [{ id: "m", role: "user", parts: [{ type: "text", text: "Refund" }] }];
  const { id } = await client.start("chat", messages, { id: "1" });
  const old = await inboxFor(client, id, "call_0");
  await client.run(id).terminate();
  await client.start("chat", messages, { id: "1", ifEnded: "restart" });
  for (const guess of [old, "approve-call_0"]) await client.run(id).tell(guess, true);
  await cluster.untilQuiescent();
  expect([executed, await inboxesOf(client, id)]).toEqual([[], [expect.stringMatching(/^approve-call_0-/)]]);
});

test("a page that shows the call of a deleted turn is refused", async () => {
  const { client, cluster, executed, open } = shop([refund(5)], [refund(5000)]);
  const [old, other] = [await open(), await open()];
  const message: UIMessage = { id: "m1", role: "user", parts: [{ type: "text", text: "Refund" }] };
  await old.sendMessage(message);
  await client.run(turn).terminate();
  await client.deleteState(turn, { force: true });
  await other.sendMessage(message);

  await expect(old.durable.decide(old, await questionOn(old))).rejects.toThrow(/has not asked/);
  await cluster.untilQuiescent();
  expect(executed).toEqual([]);
});

test("two agents of one run wait at different inboxes", async () => {
  const { cluster, client, executed, two } = shop([refund(5)], [refund(5000)]);
  const { id } = await client.start(two, null);
  await cluster.untilQuiescent();
  expect(new Set(await inboxesOf(client, id)).size).toBe(2);
  const inbox = await inboxFor(client, id, "call_0");
  for (let times = 0; times < 2; times++) await client.run(id).tell(inbox, true);
  await cluster.untilQuiescent();
  expect(executed).toHaveLength(1);
});

test("each of two decisions counts at its click, while a slow tool executes", async () => {
  const { cluster, executed, open, endSlow } = shop([refund(5, "a"), refund(7, "b"), call("c", "slow")]);
  const page = await open();
  void page.sendMessage({ text: "Refund" });
  await page.durable.decide(page, await questionOn(page));
  // A worker that executes a step looks for signals after a while.
  await until(
    () => (
      cluster.time.step(cluster.time.now() + 100),
      expect(partsOf(page)).toContain("tool-refund output-available")
    ),
  );
  expect(executed).toEqual(["refund 5"]);

  endSlow();
  await until(() => expect(page.status).toBe("ready"));
  await page.durable.decide(page, { ...(await questionOn(page)), approved: false });
  await until(() => expect([page.status, partsOf(page).at(-1)]).toEqual(["ready", "Done."]));
  expect(partsOf(page).slice(1, -1)).toEqual([
    "tool-refund output-available",
    "tool-refund output-denied",
    "tool-slow output-available",
  ]);
});

test("a decision that `addToolApprovalResponse` holds back beside a slow tool does not expire", async () => {
  const { cluster, executed, open, endSlow, options } = shop([refund(5), call("c", "slow")]);
  Object.assign(options, { approvalTimeout: "2s" });
  const page = await open();
  void page.sendMessage({ text: "Refund" });
  await page.addToolApprovalResponse(await questionOn(page));
  for (let ms = 0; ms < 7000; ms += 100) {
    cluster.time.step(cluster.time.now() + 100);
    await new Promise(setImmediate);
  }
  endSlow();
  await until(() => expect(executed).toEqual(["slow", "refund 5"]));
});

test("no call waits behind a question, and a deployment may change the options meanwhile", async () => {
  const { executed, open, options } = shop([refund(5), call("b", "look"), call("c", "look")]);
  Object.assign(options, { toolCallConcurrency: 1 });
  const page = await open();
  await page.sendMessage({ text: "Refund" });
  expect(executed).toEqual(["look", "look"]);

  Object.assign(options, { toolCallConcurrency: 2, approvalTimeout: Infinity, stepsMax: 1 });
  await page.addToolApprovalResponse(await questionOn(page));
  await until(() => expect([page.status, partsOf(page).at(-1)]).toEqual(["ready", "Done."]));
  expect(executed).toEqual(["look", "look", "refund 5"]);
});

test.for([
  ["addToolApprovalResponse", "no approval"],
  ["decide", "no approval"],
  ["addToolApprovalResponse", "its own approval"],
  ["decide", "its own approval"],
] as const)("with %s, a call of a tool without execute and with %s does not hold the page", async ([way, kind]) => {
  const { cluster, executed, options, open } = shop([call("call_1", "pick", {}), refund(5)]);
  if (kind === "its own approval") options.toolApproval = { ...toolApproval, pick: "user-approval" };
  const page = await open();
  await page.sendMessage({ text: "Refund" });
  for (let left = kind === "no approval" ? 1 : 2; left > 0; left--) {
    const decision = await questionOn(page);
    await (way === "decide" ? page.durable.decide(page, decision) : page.addToolApprovalResponse(decision));
    await until(() => {
      const part = page.lastMessage?.parts.filter(isToolUIPart).find(({ approval }) => approval?.id === decision.id);
      expect([part?.state === "approval-requested", page.status]).toEqual([false, "ready"]);
    });
  }
  const ends = () => page.lastMessage?.parts.filter(isToolUIPart).map(({ state, errorText }) => errorText ?? state);
  await until(() => expect(ends()).toEqual([withoutCode, "output-available"]));
  await until(() => expect(page.status).toBe("ready"));

  await page.sendMessage({ text: "Thanks" });
  await cluster.untilQuiescent();
  expect([executed, page.error]).toEqual([["refund 5"], undefined]);
});
